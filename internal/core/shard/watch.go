package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Watch contains the data for deciding about notices, in addition to the last
// results and the unfinished runs. Jobs without notices have none. Like the
// rest of the state, it can be derived from the events, except for the notices
// that were sent; it is written together with these.
type Watch struct {
	// Since is when the job got its notices, or when its last pause ended.
	Since time.Time `json:"since"`

	// Success is when the job last succeeded. SuccessDue is the newest due time
	// that succeeded.
	Success    time.Time `json:"success,omitzero"`
	SuccessDue time.Time `json:"success_due,omitzero"`

	// Failures is the number of runs that were given up since the last success.
	// Skips is the number of due times that were skipped because of earlier
	// runs since the last run began, and SkipsFrom the first of them.
	Failures  int       `json:"failures,omitzero"`
	Skips     int       `json:"skips,omitzero"`
	SkipsFrom time.Time `json:"skips_from,omitzero"`

	// Open contains the incidents that have had a notice and are not over. Held
	// contains the notices that were held back recently, at most maxHeldBack.
	// NotDone is the latest done_by with a notice. NoSuccess is the latest time
	// of a notice about a missing success.
	Open    []Incident `json:"open,omitempty"`
	Held    []HeldBack `json:"held,omitempty"`
	NotDone time.Time  `json:"not_done,omitzero"`

	NoSuccess time.Time `json:"no_success,omitzero"`
}

// Incident is the time from the first notice until the job succeeds.
type Incident struct {
	ID    string    `json:"id"`
	When  job.When  `json:"when"`
	Since time.Time `json:"since"`
	// To contains the targets that got a notice.
	To []string `json:"to"`
}

// HeldBack is when a rule of the job's notify last sent a notice for an
// occasion, and how many it has held back since.
type HeldBack struct {
	Rule  int       `json:"rule"`
	When  job.When  `json:"when"`
	At    time.Time `json:"at"`
	Count int       `json:"count,omitzero"`
}

// maxHeldBack limits their number. There is one for each occasion of each rule.
const maxHeldBack = job.MaxNotify * 9

// ended handles the end of a run that belongs to no backfill.
func (w *Watch) ended(sum Summary) {
	switch sum.State {
	case run.StateSucceeded:
		w.Success, w.SuccessDue = latest(w.Success, sum.EndedAt), latest(w.SuccessDue, sum.Due)
		w.Failures, w.Skips, w.SkipsFrom, w.Open = 0, 0, time.Time{}, nil
	case run.StateDead:
		w.Failures++
	case run.StateQueued, run.StateClaimed, run.StateStarted, run.StateWaiting, run.StateFailed, run.StateTimedOut,
		run.StateCancelled, run.StateLost, run.StateSkipped:
	}
}

// begun handles the beginning of a run.
func (w *Watch) begun(trigger run.Trigger) {
	if w != nil && !trigger.Manual() {
		w.Skips, w.SkipsFrom = 0, time.Time{}
	}
}

// passedOver handles an event about skipped due times.
func (w *Watch) passedOver(ev *run.Event) {
	if w == nil || ev.State != run.StateSkipped || ev.Trigger.Manual() || whySkipped(ev.Reason) != job.WhenSkipped {
		return
	}
	if w.Skips == 0 {
		w.SkipsFrom = ev.Due
	}
	w.Skips += max(ev.Count, 1)
}

// whySkipped returns the occasion for a notice about a due time that was
// skipped for this reason, or "" if the skip was intended.
func whySkipped(reason string) job.When {
	switch run.BareReason(reason) {
	case run.ReasonOverlap, run.ReasonQueueFull, run.ReasonReplaced:
		return job.WhenSkipped
	case run.ReasonPaused, run.ReasonEdited, run.ReasonDeleted, run.ReasonCancelled, run.ReasonUpstreamSkipped, run.ReasonUpstreamSucceeded:
		return ""
	}
	if excluded(reason) {
		return ""
	}
	return job.WhenMissed
}

// watched reports whether the definition of j has notices.
func (j *shardJob) watched() bool { return j.def != nil && len(j.def.Notify) > 0 }

// watch starts or ends the Watch of j according to its definition. After a
// pause, it starts again.
func (s *Shard) watch(j *shardJob, wasPaused bool, now time.Time) {
	switch {
	case !j.watched():
		if j.st.Watch != nil {
			s.closeIncidents(j, now)
			j.st.Watch = nil
			s.write(j)
		}
	case j.st.Watch == nil:
		j.st.Watch = &Watch{Since: now.UTC()}
		s.write(j)
	case wasPaused && !j.paused():
		j.st.Watch.Since = now.UTC()
		s.write(j)
	}
}

// clone copies the parts that later Steps change.
func (w *Watch) clone() *Watch {
	if w == nil {
		return nil
	}
	c := *w
	c.Open = append([]Incident(nil), w.Open...)
	c.Held = append([]HeldBack(nil), w.Held...)
	return &c
}

// incident returns the open incident of that kind, or nil.
func (w *Watch) incident(kind job.When) *Incident {
	for i := range w.Open {
		if w.Open[i].When == kind {
			return &w.Open[i]
		}
	}
	return nil
}
