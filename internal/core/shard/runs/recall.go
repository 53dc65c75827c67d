package runs

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// A run is dispatched before it starts, so the rules may have changed their answer by then. The shard
// takes such a run back, and admit decides about it like about any other waiting run.

// Recall takes a back from its queue or its worker.
func (rs *Runs) Recall(j *store.Job, a *jobstate.Active, reason string, now time.Time) {
	a.MarkRecalled(reason, false)
	rs.store.TellWorkers(run.Control{
		Type: run.ControlRecall, At: now.UTC(), Cluster: a.Cluster, Run: a.ID, Fence: a.Fence, Reason: reason,
	})
	ev := rs.EventOn(j, a, run.EventRecalling)
	ev.Reason = reason
	rs.store.Event(ev, now)
}

// Recallable reports whether a is dispatched, has not started, and is not being taken back.
func Recallable(a *jobstate.Active) bool {
	return !a.Phase.InShard() && !a.HasStarted() && !a.Recalled()
}

// DispatchesAgain reports whether a run that was recalled for that reason is dispatched again.
func DispatchesAgain(reason string) bool {
	return reason == run.ReasonUnclaimed || reason == run.ReasonNoWorker || reason == run.ReasonHeld
}

// RecallAll recalls the runs of j that a change of the job affects.
func (rs *Runs) RecallAll(j *store.Job, reason string, now time.Time) {
	for _, id := range store.Unfinished(j.State, func(a *jobstate.Active) bool { return Affects(j, reason, a, now) }) {
		a := j.State.Find(id)
		dueAfterPause := reason == run.ReasonPaused && !j.PausedAt(a.Due)
		if !a.Phase.InShard() && !dueAfterPause {
			rs.Recall(j, a, reason, now)
		}
	}
}

// Affects reports whether a change of the job takes a back. An edit does so to runs that are not due
// yet, a pause to those that it skips, and a deletion or a hold to all that have not started.
func Affects(j *store.Job, change string, a *jobstate.Active, now time.Time) bool {
	switch {
	case a.HasStarted() || a.Cancel != "":
		return false
	case change == run.ReasonDeleted:
		return true
	case change == run.ReasonHeld:
		return !a.Recalled()
	case change == run.ReasonPaused:
		return a.Attempt == 1 && j.State.OriginOf(a).Rights().Pause == admission.Skip && (a.Recall == "" || DispatchesAgain(a.Recall))
	}
	return a.Attempt == 1 && a.Trigger == run.TriggerSchedule && a.Due.After(now) && !a.IsChild()
}

// TakeBack lets an attempt wait that no worker can start any more. startableUntil is up to when its
// worker was able to start it, or zero if that is not known.
func (rs *Runs) TakeBack(j *store.Job, a *jobstate.Active, startableUntil, now time.Time) {
	if !j.Defines(a) {
		rs.EndUnstarted(j, a, whyUndefined(j), now)
		return
	}
	a.TakeBack(rs.whyUnstarted(a, startableUntil, now))
	rs.store.Touch(j)
}

// whyUnstarted returns what has kept the dispatched run a from starting, for Active.TakeBack.
func (rs *Runs) whyUnstarted(a *jobstate.Active, startableUntil, now time.Time) run.Reason {
	claimed := a.Phase == phase.Claimed
	switch {
	case claimed && startableUntil.After(a.NotBefore), rs.placer.IsMoving(a.ID):
		return run.ReasonNoSlot
	case rs.store.Outage.Covers(a, now):
		return run.ReasonMissed
	// A worker that stops may get back what it has returned, before the shard knows that it has gone.
	case claimed && startableUntil.IsZero() && now.After(a.NotBefore), a.Staged.Sub(a.NotBefore) > placement.MoveAfter:
		return run.ReasonNoSlot
	}
	return ""
}

// RecallOutdated recalls the runs of an edited job that RecallAll leaves, so that they start as the job is now: retries, runs
// that wait for their jitter, and those that are late. After an outage, that is every run whose time has passed.
func (rs *Runs) RecallOutdated(j *store.Job, now time.Time) {
	rs.RecallUnstarted(j, func(a *jobstate.Active) bool {
		aboutToStart := !a.NotBefore.After(now) && now.Before(OverdueAt(a))
		return !rs.store.Loaded || a.IsRetry() || !aboutToStart
	}, now)
}

// RecallUnstarted recalls the dispatched runs of j that fit, to ask the rules about them again.
func (rs *Runs) RecallUnstarted(j *store.Job, fits func(*jobstate.Active) bool, now time.Time) {
	for _, id := range store.Unfinished(j.State, func(a *jobstate.Active) bool { return Recallable(a) && fits(a) }) {
		rs.store.Touch(j)
		rs.Recall(j, j.State.Find(id), run.ReasonUnclaimed, now)
	}
}
