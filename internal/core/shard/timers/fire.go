package timers

import (
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// A timer fires only when the shard has read all that was in the timers topic at its time, so a cancel that
// was committed before then wins. It is never staged ahead, so a cancel needs no recall. And it fires only
// when its run can be dispatched, so it waits where another run would be skipped.

const (
	// firedPerSlot bounds the runs of timers that have not started, if the job's last run took less than quickRun. Otherwise
	// it is one, because only a timer that has not fired can be paused or cancelled.
	firedPerSlot, quickRun = 8, time.Second
	// TransactionWait is how long a timer waits for an open transaction that has a request for its key.
	// Kafka tells an application of its commit before it writes the marker.
	TransactionWait = time.Minute
	// backlogEvery is how often the shard asks for a new AsOf while timers wait for room.
	backlogEvery = 100 * time.Millisecond
)

// fireTimers fires the due timers of j, the earliest first, while it has room for their runs.
func (ts *Timers) fireTimers(j *store.Job, now time.Time) (jobChanged bool) {
	if ts.tableOf(j).Pending() == 0 || !ts.inbox.Empty() {
		return false
	}
	complete := ts.fireDoubtful(j, now)
	if complete {
		ts.wanted = instant.Sooner(ts.wanted, ts.fireDue(j, now))
	}
	return j.Touched()
}

// fireDue does the work of fireTimers. It returns the next AsOf with which a timer could fire, or
// zero if that takes another input.
func (ts *Timers) fireDue(j *store.Job, now time.Time) (next time.Time) {
	table := ts.tableOf(j)
	if d := ts.runs.AdmissionJob(j).PauseOrBlackout(admission.Timer, now); d.Do == admission.Wait {
		ts.waits[j.Name] = d.Reason
		ts.store.WriteIf(j, ts.store.Health(j).DelayTimersUntil(d.Until))
		return d.Until
	}
	asOf, room, bytes := instant.Earliest(ts.asOf, now), ts.timerRoom(j), j.State.OwnBytes()
	soon := asOf.Add(backlogEvery)
	for {
		key, from, ok := table.Next()
		if !ok || from.After(asOf) || ts.asOf.IsZero() {
			return from
		}
		due, d := table.Get(key), ts.runs.Offer(j, admission.Timer, now)
		switch {
		case d.Reason.IsObstacle():
			ts.delayTimers(j, d.Reason, time.Time{}, now)
			return time.Time{} // until the next membership snapshot
		case d.Do == admission.Wait:
			if d.Until.IsZero() {
				ts.queued[j.Name] = true
			}
			ts.delayTimers(j, d.Reason, d.Until, now)
			return instant.Latest(soon, d.Until)
		case room <= 0:
			ts.queued[j.Name] = true
			ts.delayTimers(j, whyFiredWait(j), time.Time{}, now)
			return instant.Latest(soon, d.Until)
		case bytes >= run.MaxOverrideBytes/2, due.Last().Requeues() && !j.State.RoomForRequeue(j.Def, now):
			ts.queued[j.Name] = true
			ts.delayTimers(j, run.ReasonQueueFull, time.Time{}, now)
			return instant.Latest(soon, d.Until)
		case ts.store.Full():
			return soon
		}
		since, open := ts.inbox.OpenSince(timer.Name{Job: j.Name, Key: key})
		if until := instant.Latest(since, due.Due()).Add(TransactionWait); open && until.After(asOf) {
			table.Reschedule(key, until)
			continue
		}
		room--
		bytes += ts.fire(j, &due, now)
	}
}

// fireDoubtful makes dead letters of the timers that may have fired before a restore, also while others
// wait. It returns false if there may be more than fit into this Step.
func (ts *Timers) fireDoubtful(j *store.Job, now time.Time) bool {
	for table, doubt := ts.tableOf(j), j.State.Timers.Doubt; !doubt.IsZero() && ts.asOf.After(doubt); {
		key, _, ok := table.Next()
		switch due := table.Get(key); {
		case !ok || due.Due().After(doubt):
			return true
		case ts.store.Full():
			ts.wakeAt(now)
			return false
		default:
			ts.fire(j, &due, now)
		}
	}
	return true
}

// timerRoom returns how many more runs of j may be on their way to its workers.
func (ts *Timers) timerRoom(j *store.Job) int {
	slots := ts.runs.Capacity(j).Slots
	if last := len(j.State.Recent) - 1; j.Def.Lock != "" {
		slots = j.Def.LockPermits // a lock serves in order, so more would keep other jobs waiting
	} else if last >= 0 && j.State.Recent[last].Took < quickRun {
		slots *= firedPerSlot
	}
	room := slots - j.Count(func(a *jobstate.Active) bool {
		hostDrained := a.IsChild() && a.Reason.Is(run.ReasonDrained)
		awaitsHost := hostDrained || a.Reason == run.ReasonHostDown || a.Reason == run.ReasonHostBusy
		return a.Attempt == 1 && !a.HasStarted() && j.State.ByTimer(a) && !awaitsHost
	})
	if l := j.State.Links; l != nil && j.Def.Waits() { // half of the waiting runs are for the schedule
		room = min(room, max(ts.store.Config.Limits.Waiting/2, 1)-len(l.Waiting))
	}
	return room
}

// fire makes the run of a timer, and returns what that takes in the state of j. A run that must not start is
// dead, so that somebody can requeue it.
func (ts *Timers) fire(j *store.Job, t *timer.Timer, now time.Time) (bytes int) {
	ts.store.Touch(j)
	j.State.Fence++ // the same key may fire twice within a millisecond
	d := jobstate.Deferred{Due: t.Due(), Trigger: run.TriggerManual, Override: &jobstate.Override{TimerKey: t.Key, Params: t.Params}}
	d.ID = run.NewID(j.Name, d.Due, "timer "+strconv.FormatInt(j.State.Fence, 10))
	doubtful := !d.Due.After(j.State.Timers.Doubt)
	d.Override.Params = j.State.Timers.Defaults.Keep(t.Params, t.Last().Time, j.Def.Params)
	if set := t.Last(); set.Requeues() {
		d.ID, d.Due, d.Trigger = set.Run, set.At, run.TriggerRequeue
	}
	t.Fire(d.ID, now)
	ts.store.Out.Timers, ts.store.Out.TimerResults = append(ts.store.Out.Timers, ts.tableOf(j).Put(t)), append(ts.store.Out.TimerResults, timer.Fired)
	before, reason := len(ts.store.Out.Events), ""
	switch params, err := j.Def.Params.CarryTimer(d.Override.Params); {
	case doubtful:
		reason = run.ReasonMayHaveFired
	case err != nil:
		reason = runs.InvalidParams(err)
	default:
		d.Override.Params = params
		ts.runs.Submit(j, d, nil, now)
		ts.runs.Admit(j, now)
	}
	if reason != "" {
		ts.runs.GiveUpTimer(j, d, reason, now)
	}
	if first := ts.store.FirstEvent(d.ID, before); first == nil || first.Type != run.EventEnqueued {
		ts.store.Write(j) // otherwise a new owner takes the settings from the event
		if first != nil {
			first.TimerKey, first.Params = t.Key, d.Override.Params
		}
	}
	return d.Override.Size()
}
