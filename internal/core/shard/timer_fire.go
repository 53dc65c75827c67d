package shard

import (
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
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
func (s *Shard) fireTimers(j *shardJob, now time.Time) {
	t := &s.timers
	if s.tableOf(j).Pending() == 0 || !t.inbox.Empty() {
		return
	}
	complete := s.fireDoubtful(j, now)
	if complete {
		t.wanted = instant.Sooner(t.wanted, s.fireDue(j, now))
	}
	if j.touched {
		s.scheduleWake(j, now)
	}
}

// fireDue does the work of fireTimers. It returns the next AsOf with which a timer could fire, or
// zero if that takes another input.
func (s *Shard) fireDue(j *shardJob, now time.Time) (next time.Time) {
	t, table := &s.timers, s.tableOf(j)
	if d := s.admissionJob(j).Hold(admission.Timer, now); d.Do == admission.Wait {
		t.waits[j.name] = d.Reason
		s.writeIf(j, s.health(j).HoldTimersUntil(d.Until))
		return d.Until
	}
	asOf, room, bytes := instant.Earliest(t.asOf, now), s.timerRoom(j), j.st.OwnBytes()
	soon := asOf.Add(backlogEvery)
	for {
		key, from, ok := table.Next()
		if !ok || from.After(asOf) || t.asOf.IsZero() {
			return from
		}
		due, d := table.Get(key), s.offer(j, admission.Timer, now)
		switch {
		case d.Reason.LacksWorker():
			s.holdTimers(j, d.Reason, time.Time{}, now)
			return time.Time{} // until the next membership snapshot
		case d.Do == admission.Wait:
			t.queued[j.name] = d.Until.IsZero()
			s.holdTimers(j, d.Reason, d.Until, now)
			return instant.Latest(soon, d.Until)
		case room <= 0:
			s.holdTimers(j, j.whyFiredWait(), time.Time{}, now)
			return instant.Latest(soon, d.Until)
		case bytes >= run.MaxOverrideBytes/2, due.Last().Requeues() && !j.st.RoomForRequeue(j.def, now):
			s.holdTimers(j, run.ReasonQueueFull, time.Time{}, now)
			return instant.Latest(soon, d.Until)
		case s.out.Records() >= maxEffects:
			return soon
		}
		since, open := t.inbox.OpenSince(timer.Name{Job: j.name, Key: key})
		if until := instant.Latest(since, due.Due()).Add(TransactionWait); open && until.After(asOf) {
			table.Reschedule(key, until)
			continue
		}
		room--
		bytes += s.fire(j, &due, now)
	}
}

// fireDoubtful makes dead letters of the timers that may have fired before a restore, also while others
// wait. It returns false if there may be more than fit into this Step.
func (s *Shard) fireDoubtful(j *shardJob, now time.Time) bool {
	for table, doubt := s.tableOf(j), j.st.Timers.Doubt; !doubt.IsZero() && s.timers.asOf.After(doubt); {
		key, _, ok := table.Next()
		switch due := table.Get(key); {
		case !ok || due.Due().After(doubt):
			return true
		case s.out.Records() >= maxEffects:
			s.timers.wakeAt(now)
			return false
		default:
			s.fire(j, &due, now)
		}
	}
	return true
}

// timerRoom returns how many more runs of j may be on their way to its workers.
func (s *Shard) timerRoom(j *shardJob) int {
	slots := s.placer.Capacity(placement.TargetOf(j.def)).Slots
	if last := len(j.st.Recent) - 1; j.def.Lock != "" {
		slots = j.def.LockPermits // a lock serves in order, so more would keep other jobs waiting
	} else if last >= 0 && j.st.Recent[last].Took < quickRun {
		slots *= firedPerSlot
	}
	room := slots - j.count(func(a *jobstate.Active) bool {
		hostDrained := a.IsChild() && a.Reason.Is(run.ReasonDrained)
		awaitsHost := hostDrained || a.Reason == run.ReasonHostDown || a.Reason == run.ReasonHostBusy
		return a.Attempt == 1 && !a.HasStarted() && j.st.ByTimer(a) && !awaitsHost
	})
	if l := j.st.Links; l != nil && j.def.Waits() { // half of the waiting runs are for the schedule
		room = min(room, max(s.cfg.Limits.Waiting/2, 1)-len(l.Waiting))
	}
	return room
}

// fire makes the run of a timer, and returns what that takes in the state of j. A run that must not start is
// dead, so that somebody can requeue it.
func (s *Shard) fire(j *shardJob, t *timer.Timer, now time.Time) (bytes int) {
	s.touch(j)
	j.st.Fence++ // the same key may fire twice within a millisecond
	d := jobstate.Deferred{Due: t.Due(), Trigger: run.TriggerManual, Override: &jobstate.Override{TimerKey: t.Key, Params: t.Params}}
	d.ID = run.NewID(j.name, d.Due, "timer "+strconv.FormatInt(j.st.Fence, 10))
	doubtful := !d.Due.After(j.st.Timers.Doubt)
	d.Override.Params = j.st.Timers.Defaults.Keep(t.Params, t.Last().Time, j.def.Params)
	if set := t.Last(); set.Requeues() {
		d.ID, d.Due, d.Trigger = set.Run, set.At, run.TriggerRequeue
	}
	t.Fire(d.ID, now)
	s.out.Timers, s.out.TimerResults = append(s.out.Timers, s.tableOf(j).Put(t)), append(s.out.TimerResults, timer.Fired)
	before, reason := len(s.out.Events), ""
	switch params, err := j.def.Params.CarryTimer(d.Override.Params); {
	case doubtful:
		reason = run.ReasonMayHaveFired
	case err != nil:
		reason = invalidParams(err)
	default:
		d.Override.Params = params
		s.submit(j, d, nil, now)
		s.admit(j, now)
	}
	if reason != "" {
		s.giveUpTimer(j, d, reason, now)
	}
	if first := s.firstEvent(d.ID, before); first == nil || first.Type != run.EventEnqueued {
		s.write(j) // otherwise a new owner takes the settings from the event
		if first != nil {
			first.TimerKey, first.Params = t.Key, d.Override.Params
		}
	}
	return d.Override.Size()
}

// giveUpTimer ends the run of a timer that has not begun, with a dead letter.
func (s *Shard) giveUpTimer(j *shardJob, d jobstate.Deferred, reason string, now time.Time) {
	a := jobstate.Active{ID: d.ID, Due: d.Due, NotBefore: d.Due, Trigger: d.Trigger, Cluster: j.def.Cluster, Attempt: 1, Override: d.Override}
	s.giveUp(j, j.st.Insert(a), nil, reason, now)
}
