package ledger

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Mark says that a run counts as a success for the jobs that need it. The run keeps its state.
type Mark struct {
	At time.Time `json:"at"`
	By string    `json:"by,omitempty"`
	// Outputs stand for those that the run did not write.
	Outputs map[string]string `json:"outputs,omitempty"`
}

// maxNeeds bounds Run.Needs. Edits can give a waiting run more needs than a job has at a time.
const maxNeeds = 2 * job.MaxNeeds

// AwaitsNeeds reports whether r waits for the results of other jobs.
func (r *Run) AwaitsNeeds() bool { return r.State == run.StateWaiting && r.Reason == run.ReasonNeeds }

// AwaitsTurn reports whether the needs of r are met, and it waits for other runs, for its paused
// backfill or for the end of a blackout.
func (r *Run) AwaitsTurn() bool {
	heldBack := r.Reason == run.ReasonOverlap || r.Reason == run.ReasonBackfillPaused || run.Reason(r.Reason).Is(run.ReasonBlackout, run.ReasonHeld)
	return r.State == run.StateWaiting && !r.NeedsUntil.IsZero() && heldBack
}

// Blocked reports whether r waits for a need that is not met unless somebody acts.
func (r *Run) Blocked() bool {
	return r.AwaitsNeeds() && slices.ContainsFunc(r.Needs, func(s run.NeedStatus) bool { return s.Blocked })
}

// LostToNeeds reports whether r was skipped, and should have run had its needs been in order.
func (r *Run) LostToNeeds() bool {
	if r.State != run.StateSkipped {
		return false
	}
	if unmet := r.Unmet(); len(unmet) > 0 {
		return run.LostToNeeds(r.Reason, &unmet[0])
	}
	return run.LostToNeeds(r.Reason, nil)
}

// StoppedByNeeds reports whether r waits for its needs, or was skipped because one was not met.
func (r *Run) StoppedByNeeds() bool {
	_, about := NeedIn(r.Reason)
	return r.AwaitsNeeds() || r.State == run.StateSkipped && (about || run.LostToNeeds(r.Reason, nil))
}

// SkippedForPause reports whether r was skipped because a job that it needs, or one further upstream, was paused.
func (r *Run) SkippedForPause() bool {
	if r.State != run.StateSkipped || !run.Reason(r.Reason).Is(run.ReasonUpstreamSkipped) {
		return false
	}
	need := r.Unmet()[0] // the reason names one
	return run.Reason(cmp.Or(need.Cause, need.Reason)).Is(run.ReasonPaused)
}

// NeedIn reports whether a run with this reason was skipped because of one need, and returns its job.
func NeedIn(reason string) (upstream string, ok bool) {
	switch bare, detail := run.Reason(reason).Word(), run.Reason(reason).Detail(); bare {
	case run.ReasonNeedsTimeout, run.ReasonUpstreamFailed, run.ReasonUpstreamSkipped, run.ReasonUpstreamSucceeded,
		run.ReasonUpstreamNotDue, run.ReasonDependantsFull:
		return detail, true
	}
	return "", false
}

// Unmet returns the needs of r that are not met. The first is the one that r was skipped for, or
// else one that leads to a failure, or else one that blocks it, if there is any.
func (r *Run) Unmet() []run.NeedStatus {
	unmet := slices.DeleteFunc(slices.Clone(r.Needs), func(s run.NeedStatus) bool {
		return s.Verdict == run.VerdictMet || s.Verdict == run.VerdictNever && s.Failure == nil && r.AwaitsNeeds() // on: any_failure waits for the others
	})
	named, skipped := NeedIn(r.Reason)
	if skipped && !slices.ContainsFunc(unmet, func(s run.NeedStatus) bool { return s.Job == named }) {
		unmet = append(unmet, run.NeedStatus{Job: named, Verdict: run.VerdictWait}) // it never answered
	}
	rank := func(s run.NeedStatus) int {
		return slices.Index([]bool{skipped && s.Job == named, s.Failure != nil, s.Blocked, true}, true)
	}
	slices.SortStableFunc(unmet, func(a, b run.NeedStatus) int { return cmp.Compare(rank(a), rank(b)) })
	return unmet
}

// Outputs returns the values that r passes to the jobs that need it.
func (r *Run) Outputs() map[string]string {
	if r.Marked != nil {
		return r.Marked.Outputs
	}
	if a, _ := r.Last(); a.Outcome != nil {
		return a.Outcome.Outputs
	}
	return nil
}

// await applies a deferred event with the reason needs. Only the first one of a run is a note.
func (r *Run) await(e *run.Event) {
	if e.Need == nil {
		if r.Ended() { // an edit can make a run due again; an adopted one keeps its news
			r.Needs = nil
		}
		r.note(e)
	}
	if len(r.Attempts) == 0 || e.Need == nil && (r.takenAway() || !r.Ended()) {
		r.State, r.Reason, r.EndedAt = run.StateWaiting, e.Reason, time.Time{}
	}
	r.NeedsUntil, r.Backfill = e.Until, e.Backfill
	r.takeNeed(e)
}

// takeNeed records the news about a need that an event may have. The Needs are in the order of
// their jobs.
func (r *Run) takeNeed(e *run.Event) {
	if e.Need == nil {
		return
	}
	status := *e.Need
	i, known := slices.BinarySearchFunc(r.Needs, status.Job, func(s run.NeedStatus, name string) int { return cmp.Compare(s.Job, name) })
	switch {
	case known:
		if e.Type == run.EventSkipped && status.Due.IsZero() { // a timeout does not repeat them
			status.Due, status.Run = r.Needs[i].Due, r.Needs[i].Run
		}
		r.Needs[i] = status
	case len(r.Needs) < maxNeeds:
		r.Needs = slices.Insert(r.Needs, i, status)
	}
}

// mark applies a marked event.
func (r *Run) mark(e *run.Event) {
	r.Marked = &Mark{At: e.At, By: e.AskedBy}
	if e.Outcome != nil {
		r.Marked.Outputs = e.Outcome.Outputs
	}
	if !r.Ended() && len(r.Attempts) == 0 {
		r.State, r.EndedAt = run.StateDead, e.At // the log no longer contains its end
	}
	asked := *e
	asked.By = e.AskedBy
	r.note(&asked)
}
