package jobstate

import (
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Replay changes st in the same way as the shard did when it wrote ev. A new owner calls it for each event that is
// newer than the stored state.
func (st *JobState) Replay(ev *run.Event) {
	st.NoteOwed(ev)
	switch ev.Type {
	case run.EventEnqueued:
		a := st.activate(ev)
		a.NotBefore, a.Attempt, a.Fence, a.Hops, a.Cluster = ev.NotBefore, ev.Attempt, ev.Fence, ev.Hops, ev.Cluster
		a.Dispatch(ev.At)
		st.Fence = max(st.Fence, ev.Fence)
	case run.EventDeferred:
		if reason := run.Reason(ev.Reason); reason.IsObstacle() || reason.AwaitsTurn() {
			a := st.activate(ev)
			a.NotBefore, a.Attempt, a.Cluster, a.Hops = ev.NotBefore, ev.Attempt, ev.Cluster, ev.Hops
			a.Wait(reason)
			break
		}
		st.advanceThrough(ev)
		st.Deferred = append(st.Deferred, Deferred{ID: ev.Run, Due: ev.Due, Ready: ReadyAt(ev.Trigger, ev.At), Trigger: ev.Trigger})
	case run.EventSkipped:
		st.Watch.NoteSkipped(ev)
		if _, deferred := st.Undefer(ev.Run); !deferred {
			st.advanceThrough(ev)
		}
	case run.EventRecalling:
		if a := st.Find(ev.Run); a != nil {
			a.MarkRecalled(ev.Reason, ev.State == run.StateCancelled)
		}
	case run.EventRetrying:
		if a := st.Find(ev.Run); a != nil {
			a.AwaitRetry(ev.Attempt+1, ev.NotBefore)
		}
	case run.EventEnded:
		if st.Find(ev.Run) == nil { // it began and ended in the same Step, too late to be enqueued
			st.Watch.NoteBegun(ev.Trigger)
			if _, deferred := st.Undefer(ev.Run); !deferred {
				st.advanceThrough(ev)
			}
		}
		if ev.Trigger != run.TriggerBackfill && ev.Parent == "" {
			st.Watch.NoteSkipped(ev)
		}
		st.Remember(Summary{
			ID: ev.Run, Due: ev.Due, State: ev.State, Attempts: ev.Attempt, EndedAt: ev.At, Took: Took(ev.Outcome, ev.At), OtherParams: ev.OtherParams,
			Repeat: ev.Trigger.Repeats(),
		}, ev.Reason)
		st.Remove(ev.Run)
	case run.EventBackfill:
		if b := st.FindBackfill(ev.Backfill); b != nil && ev.Progress != nil {
			b.Progress = *ev.Progress
			if p := ev.Progress; p.Phase == run.PhaseDone || p.Phase == run.PhaseCancelled && p.Unfinished() == 0 {
				st.DropBackfill(ev.Backfill)
			}
		}
	case run.EventLost, run.EventLate, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventClockSetBack, run.EventSignal, // their consequences have their own events
		run.EventClaimed, run.EventStarting, run.EventFinished, run.EventReturned, run.EventDropped:
	}
}

// advanceThrough moves Through to the newest due time that ev has decided. It ignores events about requested runs,
// which decide no due time.
func (st *JobState) advanceThrough(ev *run.Event) {
	switch ev.Trigger {
	case run.TriggerManual, run.TriggerRequeue, run.TriggerReplay, run.TriggerBackfill:
	case run.TriggerSchedule, run.TriggerCatchUp, "":
		st.Through = instant.Latest(st.Through, instant.Latest(ev.Due, ev.Through))
	}
}

// activate returns the unfinished run of ev, and adds it if it is new.
func (st *JobState) activate(ev *run.Event) *Active {
	if a := st.Find(ev.Run); a != nil {
		return a
	}
	a := Active{ID: ev.Run, Due: ev.Due, Ready: ReadyAt(ev.Trigger, ev.At), Trigger: ev.Trigger, Backfill: ev.Backfill}
	if ev.TimerKey != "" {
		a.Override = &Override{TimerKey: ev.TimerKey, Params: ev.Params}
	}
	if d, deferred := st.Undefer(ev.Run); deferred {
		a.Override, a.Late, a.Ready = d.Override, d.Late, d.Ready
	} else {
		st.advanceThrough(ev)
		st.dispatched(ev)
	}
	st.Watch.NoteBegun(ev.Trigger)
	return st.Insert(a)
}

// ReplaysWait reports whether replaying a deferred event is enough to restore that a waits for this reason, in every
// release. If not, the shard must write the whole state. Replay takes most reasons to mean a new deferred due time, and
// older releases also do so for any reason with a detail.
func (a *Active) ReplaysWait(reason run.Reason) bool {
	if reason.Is(run.ReasonDrained, run.ReasonHeld) { // these are newer than release 0.6
		return false
	}
	known := reason.IsObstacle() || reason.AwaitsTurn()
	understood := a.Unseen() || string(reason) == reason.Word()
	return known && understood
}
