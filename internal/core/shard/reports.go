package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// reports is the layer that follows a run after its dispatch, by the events and heartbeats of workers.
// The names of its files begin with "reports".
type reports struct {
	store   *store.Store
	runs    *runs.Runs
	due     *dueTimes
	tracker *dispatch.Tracker
	placer  *placement.Placer

	// late has the runs that should have left their queue.
	late map[run.Key]*store.Job
	// recalled has the jobs with runs that were recalled from a queue.
	recalled         store.Index
	withLostCommands store.Index
	// unplayed has the replayed reports that the last owner had not handled yet when it wrote the previous event.
	unplayed []run.Logged
}

func (rp *reports) index(j *store.Job) {
	rp.recalled.Set(j, j.Count(recalledFromQueue) > 0)
	rp.withLostCommands.Set(j, len(j.State.LostCommands) > 0)
}

func recalledFromQueue(a *jobstate.Active) bool { return a.Phase == phase.Dispatched && a.Recalled() }

// take handles a worker's report. A report about an old dispatch changes
// nothing.
func (rp *reports) take(in Reported, now time.Time) {
	ev := in.Event
	rp.store.NoteRead(in.Offset + 1)
	j := rp.store.Job(ev.Job)
	if j == nil {
		rp.stray(ev, now)
		return
	}
	if in.Offset < j.State.Read {
		return // the state contains it already
	}
	if rp.store.IsAside(j.Name) {
		rp.play(j, &ev)
		rp.store.Close(j)
		return
	}
	a := j.State.Concerns(&ev)
	if a == nil {
		rp.noteRefused(j, &ev)
		rp.stray(ev, now)
		rp.noteEndOfLost(j, &ev)
		rp.takeLateSuccess(j, &ev, now)
		return
	}
	if a.Phase == phase.Dispatched {
		rp.notePolled(j, a, &ev, now)
	}
	rp.store.Touch(j)
	rp.correctTime(j, a, &ev, now)
	if ev.Type == run.EventStarting {
		rp.followStart(j, a, &ev, now)
	}
	a.Note(&ev)
	switch ev.Type {
	case run.EventClaimed:
		rp.placer.NoteClaimed(ev.By)
		rp.answerClaim(j, a, &ev, now)
	case run.EventStarting:
		rp.runs.NoteStart(j, a)
	case run.EventFinished:
		rp.runs.Finished(j, a, ev, now)
	case run.EventReturned:
		rp.returned(j, a, ev, now)
	case run.EventDropped:
		if rp.unproven(a, &ev) {
			rp.runs.Recall(j, a, run.ReasonUnclaimed, now)
			break
		}
		rp.dropped(j, a, ev.Reason, now)
	case run.EventEnqueued, run.EventSkipped, run.EventRecalling, run.EventRetrying,
		run.EventLost, run.EventEnded, run.EventLate, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventClockSetBack, run.EventSignal, run.EventBackfill, run.EventDeferred:
	}
}

// correctTime gives a report the shard's time if its own cannot be right. A result from the future would hide the
// job's problems until then. A new owner would replay the report as it is, so the state is written.
func (rp *reports) correctTime(j *store.Job, a *jobstate.Active, ev *run.Event, now time.Time) {
	beforeDispatch := a.Staged.After(wallclock.Horizon(ev.At)) && !a.Staged.After(now)
	if ev.At.After(wallclock.Horizon(now)) || beforeDispatch {
		ev.At = now.UTC()
		rp.store.Write(j)
	}
}

// refused handles a run that the shell could not enqueue.
func (rp *reports) refused(in Refused, now time.Time) {
	j := rp.store.Job(in.Run.Job)
	if j == nil {
		return
	}
	if a := j.State.Find(in.Run.ID); a != nil && a.Key() == in.Run.Key() && a.Phase == phase.Dispatched {
		rp.store.Touch(j)
		rp.dropped(j, a, in.Reason, now)
	}
}

// stray answers a report about an old dispatch, or from a member that does
// not hold the run. If it is a claim, stray recalls the run from this member
// only, because another one may hold it. If it is a start or an end, the ledger
// gets a late event, and another one if the member gives the run back after all
// and so has not started it. A command that a worker adopts in vain must end.
func (rp *reports) stray(ev run.Event, now time.Time) {
	if rp.tracker.IsLate(&ev) {
		ev.Type, ev.Reason, ev.Unknown = run.EventLate, string(ev.Type)+" by "+ev.By, nil
		rp.tracker.NoteLate(&ev, now)
		rp.store.Event(ev, now)
	}
	if ev.Type != run.EventClaimed {
		return
	}
	c := run.Control{
		Type: run.ControlRecall, At: now.UTC(), Cluster: ev.Cluster, Member: ev.By,
		Run: ev.Run, Fence: ev.Fence, Reason: run.ReasonNotHeld,
	}
	if ev.Adopts {
		c.Type, c.Reason = run.ControlCancel, run.ReasonWorkerLost
	}
	rp.store.TellWorkers(c)
}

// answerClaim repeats a recall for the worker that claimed the run, because the
// worker may have started after the first recall. It also confirms an old run
// if the worker asks whether it still counts.
func (rp *reports) answerClaim(j *store.Job, a *jobstate.Active, ev *run.Event, now time.Time) {
	c := run.Control{At: now.UTC(), Cluster: a.Cluster, Run: a.ID, Fence: a.Fence}
	switch {
	case a.Cancel != "":
		c.Type, c.Reason = run.ControlCancel, a.Cancel
	case a.Recall != "":
		c.Type, c.Reason = run.ControlRecall, a.Recall
	case ev.Confirm && rp.outdated(j, a, now):
		rp.runs.Recall(j, a, run.ReasonUnclaimed, now)
		return
	case ev.Confirm && a.Phase == phase.Claimed: // one that has started must not start again
		c.Type, c.Member, c.Incarnation = run.ControlConfirm, ev.By, ev.Incarnation
	default:
		return
	}
	rp.store.TellWorkers(c)
}

// returned places a claimed run that has not started again. A worker that was
// out of touch may also return a run whose start it had announced, because it
// did not start it.
func (rp *reports) returned(j *store.Job, a *jobstate.Active, ev run.Event, now time.Time) {
	if a.Recalled() {
		// The worker had not seen the recall yet. Without the hop, workers would return the run once too often.
		if ev.Reason == run.ReasonNoSlot {
			a.Hops++
		}
		rp.dropped(j, a, a.Recall, now)
		return
	}
	if rp.unproven(a, &ev) {
		rp.runs.Recall(j, a, run.ReasonUnclaimed, now)
		return
	}
	// A worker that had claimed the run was only short of room at that time.
	if ev.Reason == run.ReasonNoRoom && a.Phase == phase.Dispatched {
		rp.placer.NoteTooLarge(a.ID, ev.By)
	}
	if ev.Reason == run.ReasonNoSlot || ev.Reason == run.ReasonNoRoom {
		a.Hops++
		a.Holder = ev.By // may be new, if the worker claimed and returned the run in one transaction
	}
	// The run is too large only if it is so for every worker.
	if rp.placer.MayFitElsewhere(a.ID, rp.runs.QueueOf(j, a)) {
		a.Hops = min(a.Hops, run.MaxHops-1)
	}
	rp.runs.TakeBack(j, a, startableUntil(&ev), now)
}

// unproven reports whether no heartbeat shows the member that claimed and returned a
// in one transaction. The record of the run may then still be on its queue.
func (rp *reports) unproven(a *jobstate.Active, ev *run.Event) bool {
	return a.Phase == phase.Dispatched && !a.Recalled() && rp.tracker.MayBeQueued(ev)
}

// dropped decides about a, which its worker will not start.
func (rp *reports) dropped(j *store.Job, a *jobstate.Active, reason string, now time.Time) {
	if reason == run.ReasonCancelled && a.Cancel == "" { // the worker was told during a wait for the clock, ahead of the request
		a.MarkRecalled(reason, true)
	}
	if a.Takeovers > 0 && a.Cancel != "" && rp.runs.HandOver(j, a, now) {
		return
	}
	// The worker got a recall for itself alone, while its claim did not count. Nothing speaks against the run.
	claimWasRefused := a.Recall == "" && reason == run.ReasonNotHeld
	stillWanted := runs.DispatchesAgain(a.Recall) || claimWasRefused
	if a.Cancel == "" && stillWanted {
		rp.runs.TakeBack(j, a, time.Time{}, now)
		return
	}
	if a.Recall != "" && a.Cancel == "" && a.Attempt == 1 {
		rp.due.reconsider(j, a, a.Recall, now)
		return
	}
	rp.runs.EndUnstarted(j, a, reason, now)
}

// startableUntil returns up to when the sender of a report could have started the run that it gives back, or zero.
func startableUntil(ev *run.Event) time.Time {
	if ev.Type != run.EventReturned || ev.Reason == run.ReasonOutOfTouch || ev.Reason == run.ReasonUnconfirmed {
		return time.Time{}
	}
	return ev.At
}

// takeLateSuccess handles the success of an attempt that was given up as lost, so that nobody does its work again.
func (rp *reports) takeLateSuccess(j *store.Job, ev *run.Event, now time.Time) {
	if ev.Type != run.EventFinished || ev.Outcome == nil || ev.Outcome.State != run.StateSucceeded || j.Def == nil {
		return
	}
	if a := j.State.FindDispatch(ev.Key()); a != nil && a.Host == ev.By && a.Attempt == ev.Attempt+1 { // its retry waits for the host
		rp.store.Write(j)
		a.Attempt--
		rp.runs.End(j, a, run.Event{State: run.StateSucceeded, Outcome: ev.Outcome}, now)
		return
	}
	for _, r := range j.State.Recent {
		if lost := r.Failed() && r.Took == 0; lost && r.ID == ev.Run && r.Attempts == ev.Attempt {
			rp.store.Write(j)
			rp.runs.MarkSucceeded(j, run.Request{Job: j.Name, Run: r.ID, Due: r.Due, By: ev.By, Outputs: ev.Outcome.Outputs}, now)
		}
	}
}
