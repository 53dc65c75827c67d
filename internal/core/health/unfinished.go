package health

import (
	"cmp"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Unfinished returns the unfinished runs in the state of a job as the ledger has them, so that the same
// rules judge both. Each has at most its next or current attempt.
func Unfinished(st *jobstate.JobState) []ledger.Run {
	var runs []ledger.Run
	for _, a := range st.ActiveByDue() {
		runs = append(runs, activeRun(st, &a))
	}
	for i := range st.Deferred {
		runs = append(runs, deferredRun(st, &st.Deferred[i]))
	}
	for i := 0; st.Links != nil && i < len(st.Links.Waiting); i++ {
		runs = append(runs, runWithNeeds(st, &st.Links.Waiting[i]))
	}
	return runs
}

func activeRun(st *jobstate.JobState, a *jobstate.Active) ledger.Run {
	r := ledger.Run{
		ID: a.ID, Job: st.Job, Due: a.Due, Cluster: a.Cluster,
		State: a.State(), Reason: string(a.Reason),
		NotBefore: cmp.Or(a.BlackoutEnd, a.NotBefore),
		Trigger:   a.Trigger, TimerKey: st.Root(a).Override.Timer(),
		Parent: a.Parent, Host: a.Host,
		Attempts: []ledger.Attempt{{Number: a.Attempt, State: a.State(), Worker: a.Holder, StartedAt: a.Started}},
	}
	if a.Phase == phase.Displaced {
		r.Reason = run.ReasonOverlap
	}
	queues := a.Attempt == 1 && a.Reason.Info().Wait == run.WaitEarlierRun
	if queues && !repeats(a.Trigger) { // like a deferred run
		r.NotBefore = a.Due
	}
	return r
}

func deferredRun(st *jobstate.JobState, d *jobstate.Deferred) ledger.Run {
	r := ledger.Run{ID: d.ID, Job: st.Job, Due: d.Due, Trigger: d.Trigger, State: run.StateWaiting, Reason: run.ReasonOverlap}
	if repeats(d.Trigger) {
		r.NotBefore = d.Ready
	}
	return r
}

func runWithNeeds(st *jobstate.JobState, w *jobstate.Waiting) ledger.Run {
	r := deferredRun(st, new(w.Released()))
	r.NeedsUntil, r.Backfill = w.Until, w.Backfill
	switch {
	case w.Met.IsZero():
		r.Reason = run.ReasonNeeds
	case w.Held != "":
		r.Reason = string(w.Held)
	case !w.NotBefore.IsZero():
		r.Reason, r.NotBefore = job.ReasonBlackout, w.NotBefore
	case st.FindBackfill(w.Backfill).Paused():
		r.Reason = run.ReasonBackfillPaused
	}
	for _, need := range w.Unmet {
		r.Needs = append(r.Needs, run.NeedStatus{Job: need.Job, Verdict: run.VerdictWait, Failure: w.Failure, Blocked: need.Blockage.Depth > 0})
	}
	return r
}

// repeats reports whether a run with the trigger stands for a due time that is long past. It is late
// from when it was requested.
func repeats(t run.Trigger) bool { return t == run.TriggerRequeue || t == run.TriggerReplay }
