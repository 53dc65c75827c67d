package jobstate

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// These are all the ways in which an active run changes its phase. The shard calls them when it
// decides, and Replay when a new owner reads those decisions.

// Wait takes a off its queue and its worker, and lets it wait in the shard. An empty reason means that it waits for its
// start time. Unless it waits for its lock or is being taken over, it gives up its ticket, so that it does not keep
// other runs from the lock.
func (a *Active) Wait(reason run.Reason) {
	if a.Takeovers == 0 && !reason.Is(run.ReasonLock) {
		a.Permit = nil
	}
	a.Phase, a.Reason = a.phaseOfWait(reason), reason
	a.release()
}

// phaseOfWait returns the phase in which a waits for a reason.
func (a *Active) phaseOfWait(reason run.Reason) phase.Phase {
	switch {
	case reason == "" && a.IsRetry():
		return phase.Backoff
	case reason == "", reason.Is(run.ReasonLock):
		return phase.Admitted
	}
	return phase.Waiting
}

// Displace lets a, which was staged ahead of its time, give its place under overlap or max_parallel to another run. It
// competes for a place again when it is due.
func (a *Active) Displace() {
	a.Wait("")
	a.Phase = phase.Displaced
}

// Dispatch records that a is on a queue, and that no worker holds it.
func (a *Active) Dispatch(at time.Time) {
	a.Phase, a.Reason = phase.Dispatched, ""
	a.Staged = at.UTC()
	a.Started, a.Long = time.Time{}, false
	a.Suspended, a.SuspendedUntil = 0, time.Time{}
	if a.Trigger.Manual() && a.FanOut == nil { // it only gave the run its turn
		a.Ready = time.Time{}
	}
	a.release()
}

// BecomeParent records that a has been split into one child for each of so many hosts. It counts as running from now
// on. It gives up its ticket, because each child takes the lock for itself.
func (a *Active) BecomeParent(hosts int, at time.Time) {
	a.FanOut = &FanOut{Left: hosts}
	a.Dispatch(at)
	a.Phase, a.Started, a.Permit = phase.Running, at.UTC(), nil
}

// TakeBack records that no worker can start the dispatch of a any more. why says what has kept it
// from starting: run.ReasonNoSlot, run.ReasonMissed for an outage, or nothing.
func (a *Active) TakeBack(why run.Reason) {
	a.Phase, a.Reason, a.Recall = phase.Undecided, why, ""
}

// AwaitRetry lets a wait for its next attempt.
func (a *Active) AwaitRetry(attempt int, at time.Time) {
	a.Phase, a.Reason = phase.Backoff, ""
	a.Attempt, a.NotBefore = attempt, at.UTC()
	a.Hops, a.Takeovers, a.Waited = 0, 0, 0
	a.Permit, a.Silent = nil, time.Time{}
	a.Recall = ""
}

// Note handles a worker's report that it has claimed a, or is starting it. It reports whether
// this changed a. For all other reports, the shard decides what follows.
func (a *Active) Note(ev *run.Event) bool {
	if ev.Type == run.EventStarting {
		a.start(ev)
		return true
	}
	return ev.Type == run.EventClaimed && a.claim(ev)
}

// claim records that a worker has claimed a, or has adopted its running command. It returns false and changes nothing
// if a has started, or if another worker's claim came first.
func (a *Active) claim(ev *run.Event) bool {
	switch {
	case ev.Adopts:
		a.Phase, a.Recall = phase.Running, ""
	case a.Phase == phase.Dispatched:
		a.Phase = phase.Claimed
	case a.Phase == phase.Claimed && a.claimedBy(ev):
		// The holder took its first claim for failed. Its heartbeats only list the new number.
	default:
		return false
	}
	a.AssignTo(ev)
	return true
}

// AssignTo records that the worker that has reported the claim holds a.
func (a *Active) AssignTo(claimed *run.Event) {
	a.Holder, a.Incarnation = claimed.By, claimed.Incarnation
	a.Heartbeat, a.Claim = claimed.Heartbeat, claimed.Claim
}

// start records that a worker has announced the start of a. That counts even if another worker holds the run, because
// the command may be running and must not start again. A recall stays in effect, because the worker still obeys it
// until the command starts.
func (a *Active) start(ev *run.Event) {
	if a.Phase == phase.Dispatched {
		a.Holder, a.Incarnation = ev.By, ev.Incarnation
	}
	a.Phase = phase.Running
	if a.Started.IsZero() {
		a.Started = ev.At.UTC()
	}
}

// MarkRecalled records that a is recalled or, with cancel, that it must end even if it has started.
// Its phase changes only with the worker's answer.
func (a *Active) MarkRecalled(reason string, cancel bool) {
	if cancel {
		a.Cancel = reason
	} else {
		a.Recall = reason
	}
}

// release records that no worker holds a, and that it is not recalled.
func (a *Active) release() {
	a.Holder, a.Incarnation = "", 0
	a.Heartbeat, a.Claim = 0, 0
	a.Recall = ""
	a.BlackoutEnd, a.Silent = time.Time{}, time.Time{}
}
