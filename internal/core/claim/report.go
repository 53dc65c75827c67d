package claim

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Author is the worker and incarnation that write an event. A shard only believes reports about a run that
// come from the process that holds it.
type Author struct {
	Name        string
	Incarnation int64
}

// Event returns an event of type t about r, with the fields that all of a worker's events have. The caller
// adds those of the type, such as a reason or an outcome.
func (a Author) Event(t run.EventType, r *run.Run, at time.Time) run.Event {
	return run.Event{
		Type: t, Job: r.Job, Run: r.ID, Cluster: r.Cluster, Due: r.Due, Attempt: r.Attempt, Fence: r.Fence,
		At: at.UTC(), By: a.Name, Incarnation: a.Incarnation, Trigger: r.Trigger, Hops: r.Hops,
	}
}

// Decided returns the event that a claim transaction writes for the verdict on r, or false if the verdict has
// none. The claimer calls it for each verdict of Decide. heartbeat is the number of the latest heartbeat
// before the decision, which tells the shard that later ones must list the run.
func (a Author) Decided(v Verdict, r *run.Run, heartbeat int64, at time.Time) (run.Event, bool) {
	ev := a.Event(v.Event, r, at)
	ev.Reason, ev.Confirm = v.Reason, v.Confirm
	if v.Event == run.EventClaimed {
		ev.Heartbeat, ev.Claim = heartbeat, v.Number
	}
	return ev, v.Event != ""
}

// Report returns the event that a SendStarting, SendFinished, SendReturned or SendDropped asks for, with its
// run. The shell calls it when it carries out the effect. For any other effect it returns false.
func (a Author) Report(e Effect, at time.Time) (run.Event, run.Run, bool) {
	switch e := e.(type) {
	case SendStarting:
		return a.Event(run.EventStarting, &e.Run, at), e.Run, true
	case SendFinished:
		ev := a.Event(run.EventFinished, &e.Run, at)
		ev.Outcome = &e.Outcome
		return ev, e.Run, true
	case SendReturned:
		ev := a.Event(run.EventReturned, &e.Run, at)
		ev.Reason = e.Reason
		return ev, e.Run, true
	case SendDropped:
		ev := a.Event(run.EventDropped, &e.Run, at)
		ev.Reason = e.Reason
		return ev, e.Run, true
	}
	return run.Event{}, run.Run{}, false
}
