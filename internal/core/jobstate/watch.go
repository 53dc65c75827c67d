package jobstate

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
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

	// FailuresBeforeResume is how many of Failures do not count for pause_after_failures any more.
	FailuresBeforeResume int `json:"failures_before_resume,omitzero"`

	// Open contains the incidents that have had a notice and are not over. Held
	// contains the notices that were held back recently, at most maxThrottles.
	// NotDone is the latest done_by with a notice. NoSuccess is the latest time
	// of a notice about a missing success.
	Open    []Incident `json:"open,omitempty"`
	Held    []Throttle `json:"held,omitempty"`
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

// Throttle is when a rule of the job's notify last sent a notice for an
// occasion, and how many it has held back since.
type Throttle struct {
	Rule  int       `json:"rule"`
	When  job.When  `json:"when"`
	At    time.Time `json:"at"`
	Count int       `json:"count,omitzero"`
}

// maxThrottles limits their number. There is one for each occasion of each rule.
const maxThrottles = job.MaxNotify * 10

// HoldBack reports whether a rule may send a notice for an occasion now. If so,
// it also returns the number of notices held back since the last one.
func (w *Watch) HoldBack(rule int, when job.When, every time.Duration, now time.Time) (held int, ok bool) {
	if every == 0 {
		return 0, true
	}
	i := slices.IndexFunc(w.Held, func(h Throttle) bool { return h.Rule == rule && h.When == when })
	if i < 0 {
		w.Held = append(w.Held, Throttle{Rule: rule, When: when, At: now.UTC()})
		if over := len(w.Held) - maxThrottles; over > 0 {
			w.Held = slices.Delete(w.Held, 0, over)
		}
		return 0, true
	}
	h := &w.Held[i]
	if now.Sub(h.At) < every && !now.Before(h.At) {
		h.Count++
		return 0, false
	}
	held = h.Count
	h.At, h.Count = now.UTC(), 0
	return held, true
}

// Owes reports whether a rule held back its latest notice for an occasion. If the
// occasion lasts, the notice must follow as soon as the rule may send again.
func (w *Watch) Owes(rule int, when job.When) bool {
	return slices.ContainsFunc(w.Held, func(h Throttle) bool { return h.Rule == rule && h.When == when && h.Count > 0 })
}

// SendsFailing reports whether a rule sends job.WhenFailing for a run that is the last of so many
// failures in a row. newHost says that the run has failed on a host that was fine before.
func (w *Watch) SendsFailing(rules []job.Notify, rule, failures int, newHost bool) bool {
	wanted := rules[rule].FailuresInARow()
	if failures < wanted {
		return false
	}
	return failures == wanted || newHost || w.Owes(rule, job.WhenFailing)
}

// OpenIncident returns the ID of the open incident for the occasion, and opens one if
// there is none. Failed runs and failing jobs belong to the same incident.
func (w *Watch) OpenIncident(jobName string, when job.When, to []string, now time.Time) string {
	if when == job.WhenFailed {
		when = job.WhenFailing
	}
	if o := w.FindIncident(when); o != nil {
		o.To = Union(slices.Clone(o.To), to)
		o.To = o.To[max(0, len(o.To)-job.MaxNotify*job.MaxTargets):] // edits can add more than a record holds
		return o.ID
	}
	id := run.NoticeID("incident", jobName, string(when), strconv.FormatInt(now.UnixNano(), 10))
	w.Open = append(w.Open, Incident{ID: id, When: when, Since: now.UTC(), To: slices.Clone(to)})
	return id
}

// Untold returns the targets that should have had a notice of a lasting condition and have not.
// It leaves out the rules that hold one back, or that wait for more skips or failures.
func (w *Watch) Untold(rules []job.Notify, when job.When) (targets []string) {
	for i, rule := range rules {
		fewSkips := when == job.WhenSkipped && w.Skips < cmp.Or(rule.InARow, job.DefaultInARow)
		// A run on several hosts may be notified before it is counted.
		fewFailures := when == job.WhenFailing && max(w.Failures, 1) < rule.FailuresInARow()
		early := fewSkips || fewFailures
		if slices.Contains(rule.When, when) && !w.Owes(i, when) && !early {
			targets = Union(targets, rule.To)
		}
	}
	o := w.FindIncident(when)
	return slices.DeleteFunc(targets, func(name string) bool { return o != nil && slices.Contains(o.To, name) })
}

// NotInTime reports whether the job has missed expect_success_within or done_by, and not succeeded since. w may be nil.
func (w *Watch) NotInTime() bool {
	return w != nil && (w.FindIncident(job.WhenNoSuccess) != nil || w.FindIncident(job.WhenNotDone) != nil)
}

// Union returns a, followed by the elements of b that a does not contain.
func Union(a, b []string) []string {
	for _, name := range b {
		if !slices.Contains(a, name) {
			a = append(a, name)
		}
	}
	return a
}

// FailsBy reports whether the job is failing, and the run of this due time is one of the failures.
func (st *JobState) FailsBy(due time.Time) bool {
	failing := st.Watch != nil && st.Watch.Failures > 0
	if !failing || due.Before(st.Watch.SuccessDue) {
		return false
	}
	return slices.ContainsFunc(st.Recent, func(r Summary) bool { return r.State == run.StateDead && r.Due.Equal(due) })
}

// ended handles the end of a run that belongs to no backfill.
func (w *Watch) ended(sum Summary) {
	switch sum.State {
	case run.StateSucceeded:
		w.NoteSuccess(sum.Due, sum.EndedAt)
	case run.StateDead:
		w.Failures++
	case run.StateQueued, run.StateClaimed, run.StateStarted, run.StateWaiting, run.StateFailed, run.StateTimedOut,
		run.StateCancelled, run.StateLost, run.StateSkipped:
	}
}

// NoteSuccess handles a success that ends the job's failures and incidents.
func (w *Watch) NoteSuccess(due, endedAt time.Time) {
	w.Success, w.SuccessDue = instant.Latest(w.Success, endedAt), instant.Latest(w.SuccessDue, due)
	w.Failures, w.Skips, w.SkipsFrom, w.Open = 0, 0, time.Time{}, nil
	w.FailuresBeforeResume = 0
}

// NoteBegun handles the beginning of a run.
func (w *Watch) NoteBegun(trigger run.Trigger) {
	if w != nil && !trigger.Manual() {
		w.Skips, w.SkipsFrom = 0, time.Time{}
	}
}

// NoteSkipped handles an event about skipped due times.
func (w *Watch) NoteSkipped(ev *run.Event) {
	if w == nil || ev.State != run.StateSkipped || ev.Trigger.Manual() || OccasionOfSkip(ev.Reason) != job.WhenSkipped {
		return
	}
	if w.Skips == 0 {
		w.SkipsFrom = ev.Due
	}
	w.Skips += max(ev.Count, 1)
}

// Clone copies the parts that later Steps change.
func (w *Watch) Clone() *Watch {
	if w == nil {
		return nil
	}
	c := *w
	c.Open = append([]Incident(nil), w.Open...)
	c.Held = append([]Throttle(nil), w.Held...)
	return &c
}

// FindIncident returns the open incident of that kind, or nil.
func (w *Watch) FindIncident(kind job.When) *Incident {
	for i := range w.Open {
		if w.Open[i].When == kind {
			return &w.Open[i]
		}
	}
	return nil
}
