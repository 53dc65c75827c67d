package runs

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// Finished handles the end of an attempt.
func (rs *Runs) Finished(j *store.Job, a *jobstate.Active, ev run.Event, now time.Time) {
	outcome := ev.Outcome
	if outcome == nil {
		outcome = &run.Outcome{State: run.StateFailed, Reason: "reported without an outcome"}
	}
	rs.store.Notify(j, rs.store.Notices(j).Printed(a, outcome, now))
	switch {
	case rs.handOverUnfinished(j, a, outcome, now):
	case outcome.State == run.StateSucceeded:
		rs.store.Out.Succeeded = append(rs.store.Out.Succeeded, ev)
		ev.Due, ev.Trigger, ev.Backfill, ev.Parent = a.Due, a.Trigger, a.Backfill, a.Parent // workers need not repeat them
		root := j.State.Root(a)
		ev.OtherParams = j.HasOtherParams(root.Backfill, root.Override)
		if ev.OtherParams {
			rs.store.Write(j) // a new owner could not tell that from the worker's report
		}
		if !a.Silent.IsZero() { // its host has just woken up
			rs.store.Write(j)
			a.NoteSuspended(a.Silent, now)
		}
		rs.store.UpdateResults(&ev, now)
		rs.placer.Forget(a.ID)
		before, succeeded := j.State.Watch.Clone(), *a
		rs.recoverByBackfill(j, a, ev.At)
		j.State.Succeed(a, &ev)
		rs.store.Notify(j, rs.store.Notices(j).Succeeded(&succeeded, &ev, before, now))
	case a.Cancel != "":
		rs.End(j, a, run.Event{State: run.StateCancelled, Reason: a.Cancel, Outcome: outcome}, now)
	case outcome.State == run.StateCancelled:
		rs.End(j, a, run.Event{State: run.StateCancelled, Reason: outcome.Reason, Outcome: outcome}, now)
	case outcome.State == run.StateLost:
		rs.RetryLost(j, a, outcome, now)
	default:
		rs.retryFailed(j, a, outcome, now)
	}
}

// EndUnstarted ends a, whose latest attempt has never started.
func (rs *Runs) EndUnstarted(j *store.Job, a *jobstate.Active, reason string, now time.Time) {
	switch {
	case a.Cancel != "":
		rs.End(j, a, run.Event{State: run.StateCancelled, Reason: a.Cancel}, now)
	case run.ReasonLabel(reason) == run.ReasonRefused:
		// Another attempt would be refused, too. The worker has written the dead letter.
		rs.noteCause(j, a, nil, reason)
		rs.End(j, a, run.Event{State: run.StateDead, Reason: reason}, now)
	case a.Attempt == 1 && a.Takeovers == 0 && a.Override.Timer() == "": // no later due time makes up for a timer
		rs.End(j, a, run.Event{State: run.StateSkipped, Reason: reason}, now)
	case reason == run.ReasonDeleted:
		if !a.HasStarted() {
			rs.keepDeletedTimer(j, a.Override, a.Due, now)
		}
		rs.End(j, a, run.Event{State: run.StateCancelled, Reason: reason}, now)
	default:
		rs.giveUp(j, a, nil, reason, now)
	}
}

// whyUndefined returns the reason why j has no definition.
func whyUndefined(j *store.Job) string {
	if j.Unreadable {
		return run.ReasonInvalidJob
	}
	return run.ReasonDeleted
}

// giveUp ends a as dead and writes a dead letter to its cluster. A child leaves that to its parent.
func (rs *Runs) giveUp(j *store.Job, a *jobstate.Active, outcome *run.Outcome, reason string, now time.Time) {
	if a.IsChild() {
		rs.noteCause(j, a, outcome, reason)
		rs.End(j, a, run.Event{State: run.StateDead, Reason: reason, Outcome: outcome}, now)
		return
	}
	letter := run.DeadLetter{
		At: now.UTC(), By: rs.store.Config.By, Reason: reason, Outcome: outcome,
		Run: &run.Run{
			ID: a.ID, Job: j.State.Job, Cluster: a.Cluster, Due: a.Due.UTC(), NotBefore: a.NotBefore.UTC(),
			Attempt: a.Attempt, Fence: a.Fence, Trigger: a.Trigger, Shard: rs.store.Config.Shard,
			Values: run.Values{ParamValues: j.State.RequestedParams(a), TimerKey: a.Override.Timer()},
		},
	}
	if j.Defines(a) {
		action, _ := actionFor(j, a)
		letter.Run.Action = action.Outline()
	}
	rs.store.DeadLetter(store.Dead{Cluster: a.Cluster, Letter: letter})
	rs.End(j, a, run.Event{State: run.StateDead, Reason: reason, Outcome: outcome}, now)
}

// GiveUpTimer ends the run of a timer that has not begun, with a dead letter.
func (rs *Runs) GiveUpTimer(j *store.Job, d jobstate.Deferred, reason string, now time.Time) {
	a := jobstate.Active{ID: d.ID, Due: d.Due, NotBefore: d.Due, Trigger: d.Trigger, Cluster: j.Def.Cluster, Attempt: 1, Override: d.Override}
	rs.giveUp(j, j.State.Insert(a), nil, reason, now)
}

// keepDeletedTimer writes a dead letter for a timer that has fired, but whose run the deletion of its job
// has ended before its attempt. Like a pending timer, it can then be given to a renamed job.
func (rs *Runs) keepDeletedTimer(j *store.Job, own *jobstate.Override, due, now time.Time) {
	if own.Timer() == "" {
		return
	}
	set := run.TimerRequest{Job: j.Name, Type: run.TimerSet, Key: own.TimerKey, At: due.UTC(), Params: own.Params}
	rs.store.DeadLetter(store.Dead{Letter: timer.DeletedLetter(set, rs.store.Config.By, now)})
}

// End gives a its final state, which fin holds with the reason and the outcome.
func (rs *Runs) End(j *store.Job, a *jobstate.Active, fin run.Event, now time.Time) {
	ev := rs.EventOn(j, a, run.EventEnded)
	ev.Trigger, ev.State, ev.Reason, ev.Outcome = a.Trigger, fin.State, fin.Reason, fin.Outcome
	ev.Repairs, ev.Orphaned = makesUpForDueTime(j, a), a.Orphaned
	if a.FanOut != nil {
		ev.HostResults = &a.FanOut.Results
	}
	rs.store.ApplyResult(ev, now)
	rs.placer.Forget(a.ID)
	var before *jobstate.Watch
	if fin.State == run.StateSucceeded {
		before = j.State.Watch.Clone()
		rs.recoverByBackfill(j, a, now)
	}
	j.State.Remember(jobstate.Summary{
		ID: a.ID, Due: a.Due, State: fin.State, Attempts: a.Attempt, EndedAt: now.UTC(), Took: jobstate.Took(fin.Outcome, now), OtherParams: ev.OtherParams,
		Repeat: a.Trigger.Repeats(),
	}, ev.Reason)
	standsForJob := j.State.Watches(a) && !a.IsChild()
	failed := standsForJob && fin.State == run.StateDead
	switch {
	case fin.State == run.StateSucceeded:
		rs.store.Notify(j, rs.store.Notices(j).Succeeded(a, &ev, before, now))
	case failed:
		rs.store.Notify(j, rs.store.Notices(j).Failed(a, &ev, now))
	case standsForJob && fin.State == run.StateSkipped:
		if ev.Reason == run.ReasonMissed && a.Reason.Is(run.ReasonDrained) {
			ev.Reason = run.Detailed(run.ReasonMissed, "its worker was drained")
		}
		rs.store.NotifySkipped(j, &ev, now)
	}
	j.State.Remove(a.ID)
	if failed {
		rs.pauseAfterFailures(j, ev.Outcome, now)
	}
}

// makesUpForDueTime reports whether a is the run of a backfill that stands for the dead runs of its due time.
func makesUpForDueTime(j *store.Job, a *jobstate.Active) bool {
	b := j.State.FindBackfill(a.Backfill)
	return b != nil && a.Trigger == run.TriggerBackfill && j.Counts(b)
}

// recoverByBackfill ends the failures of j if a, which has just succeeded, is a backfill that makes up for one. A dry
// run with other parameters does not. A new owner replays without the job's defaults, so the state is written.
func (rs *Runs) recoverByBackfill(j *store.Job, a *jobstate.Active, endedAt time.Time) {
	if !a.IsChild() && !a.Orphaned && makesUpForDueTime(j, a) && rs.store.Health(j).RecoversBy(a.Due) {
		j.State.Watch.NoteSuccess(a.Due, endedAt.UTC())
		rs.store.Write(j)
	}
}

// pauseAfterFailures pauses j if its latest failure is one too many.
func (rs *Runs) pauseAfterFailures(j *store.Job, outcome *run.Outcome, now time.Time) {
	if j.Def == nil || j.State.Watch == nil {
		return
	}
	limit, failures := j.Def.PauseAfterFailures, j.State.Watch.FailuresSinceResume()
	staysPaused := j.Paused() && j.PausedUntil().IsZero()
	if limit == 0 || staysPaused || failures < limit {
		return
	}
	rs.store.Write(j)
	was := rs.store.Health(j).Pause()
	j.State.SetPaused(true)
	j.State.Adjustments.PausedAfterFailures, j.State.Adjustments.PausedAt = failures, now.UTC()
	rs.store.Health(j).Changed(j.Def, was, now)
	rs.RecallAll(j, run.ReasonPaused, now)
	paused := rs.store.Health(j).FailurePause()
	paused.Outcome = outcome // it may be the only notice that a target gets
	rs.store.Notify(j, rs.store.Notices(j).Began(paused, now))
}

// MarkSucceeded lets a run that has ended without success count as a success.
func (rs *Runs) MarkSucceeded(j *store.Job, r run.Request, now time.Time) {
	unfinished := j.State.Find(r.Run) != nil || j.State.Links.FindWaiting(r.Run) != nil || j.State.Defers(r.Run)
	if r.Run == "" || r.Due.IsZero() || unfinished {
		rs.store.RefuseRequest(r, run.ReasonInvalidRequest, now)
		return
	}
	for _, name := range j.State.Roster.Expected() {
		j.State.ChangeHost(name, func(h *jobstate.Host) { h.Failed = false })
	}
	for i := range j.State.Recent {
		if j.State.Recent[i].ID == r.Run {
			j.State.Recent[i].State, j.State.Recent[i].Took, j.State.Recent[i].OtherParams = run.StateSucceeded, 0, false
		}
	}
	ev := run.Event{
		Type: run.EventMarked, Job: j.Name, Run: r.Run, Cluster: j.Def.Cluster, Due: r.Due.UTC(), State: run.StateSucceeded, AskedBy: r.By,
	}
	if outputs := j.DeclaredOutputs(r.Outputs); outputs != nil {
		ev.Outcome = &run.Outcome{State: run.StateSucceeded, ExitCode: run.NoExitCode, Outputs: outputs}
	}
	rs.store.ApplyResult(ev, now)
}
