package jobstate

import (
	"slices"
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

	// NothingOwed is up to when the job owed no run for done_by when its due times last changed.
	NothingOwed time.Time `json:"nothing_owed,omitzero"`

	// Failures is the number of runs that were given up since the last success.
	// Skips is the number of due times that were skipped because of earlier
	// runs since the last run began, and SkipsFrom the first of them.
	Failures  int       `json:"failures,omitzero"`
	Skips     int       `json:"skips,omitzero"`
	SkipsFrom time.Time `json:"skips_from,omitzero"`

	// FailingSince is when the first of Failures ended. It is zero if a release up to 0.7 has counted that.
	FailingSince time.Time `json:"failing_since,omitzero"`

	// FailuresBeforeResume is how many of Failures do not count for pause_after_failures any more.
	FailuresBeforeResume int `json:"failures_before_resume,omitzero"`

	// Open contains the incidents that have had a notice and are not over. Held
	// contains the notices that were held back recently.
	// NotDone is the latest done_by with a notice. NoSuccess is the latest time
	// of a notice about a missing success.
	Open    []Incident `json:"open,omitempty"`
	Held    []Throttle `json:"held,omitempty"`
	NotDone time.Time  `json:"not_done,omitzero"`

	NoSuccess time.Time `json:"no_success,omitzero"`

	// MutedFailure is nil unless the job is muted, and has failed since. It is never changed in place.
	MutedFailure *MutedFailure `json:"muted_failure,omitzero"`
}

// MutedFailure is the cause for the notice at the end of a mute. It quotes no output, which could not be deleted here.
type MutedFailure struct {
	Run     run.ID       `json:"run"`
	Reason  string       `json:"reason,omitempty"`
	Outcome *run.Outcome `json:"outcome,omitzero"`
}

// Incident is the time from the first notice until the job succeeds.
type Incident struct {
	ID    string    `json:"id"`
	When  job.When  `json:"when"`
	Since time.Time `json:"since"`
	// To contains the targets that got a notice.
	To []string `json:"to"`
	// Sent has the latest notices, oldest first. It is never changed in place. Releases up to 0.7 drop it.
	Sent []SentNotice `json:"sent,omitempty"`
}

// MaxSent limits Incident.Sent. A notice that is forgotten may be repeated after a mute or an edit.
const MaxSent = 10

// SentNotice says what a notice was about, and who got it. One incident can cover many runs or deadlines.
type SentNotice struct {
	// About names the run or the deadline. LateAfter is the limit that a late run has exceeded.
	About     string        `json:"about"`
	LateAfter time.Duration `json:"late_after_ms,omitzero"`
	To        []string      `json:"to"`
}

// Throttle is when a rule of the job's notify last sent a notice for an
// occasion, and how many it has held back since.
type Throttle struct {
	Rule  int       `json:"rule"`
	When  job.When  `json:"when"`
	At    time.Time `json:"at"`
	Count int       `json:"count,omitzero"`
}

// NotInTime reports whether the job has missed expect_success_within or done_by, and not succeeded since. w may be nil.
func (w *Watch) NotInTime() bool {
	if w == nil {
		return false
	}
	missedSuccess := w.NoSuccess.After(w.Success) // even if every has held its notice back
	return missedSuccess || w.FindIncident(job.WhenNoSuccess) != nil || w.FindIncident(job.WhenNotDone) != nil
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

// Watches reports whether a counts for notices. The runs of backfills do not, nor their requeues with other parameters.
func (st *JobState) Watches(a *Active) bool {
	return a.Trigger != run.TriggerBackfill && !st.Root(a).Override.HasOtherParams()
}

// FailsBy reports whether the job is failing, and the run of this due time is one of the failures.
func (st *JobState) FailsBy(due time.Time) bool {
	failing := st.Watch != nil && st.Watch.Failures > 0
	if !failing || due.Before(st.Watch.SuccessDue) {
		return false
	}
	scheduled := run.NewID(st.Job, due, "") // an earlier backfill that has failed does not count
	since := instant.Latest(st.Watch.Success, st.Watch.FailingSince)
	return slices.ContainsFunc(st.Recent, func(r Summary) bool {
		return r.ID == scheduled && r.State == run.StateDead && !r.EndedAt.Before(since)
	})
}

// ended handles the end of a run that belongs to no backfill.
func (w *Watch) ended(sum Summary) {
	switch sum.State {
	case run.StateSucceeded:
		w.NoteSuccess(sum.Due, sum.EndedAt)
	case run.StateDead:
		if w.Failures == 0 || sum.EndedAt.Before(w.FailingSince) {
			w.FailingSince = sum.EndedAt
		}
		w.Failures++
	case run.StateQueued, run.StateClaimed, run.StateStarted, run.StateWaiting, run.StateFailed, run.StateTimedOut,
		run.StateCancelled, run.StateLost, run.StateSkipped:
	}
}

// NoteSuccess handles a success that ends the job's failures and incidents.
func (w *Watch) NoteSuccess(due, endedAt time.Time) {
	w.Success, w.SuccessDue = instant.Latest(w.Success, endedAt), instant.Latest(w.SuccessDue, due)
	w.Failures, w.Skips, w.SkipsFrom, w.Open = 0, 0, time.Time{}, nil
	w.FailuresBeforeResume, w.FailingSince = 0, time.Time{}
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
