package shard

import (
	"cmp"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// A timer fires only when the shard has read all that was in the timers topic at its time, so a cancel that
// was committed before then wins. It is never staged ahead, so a cancel needs no recall. And it fires only
// when its run can be dispatched, so it waits where another run would be skipped.

const (
	// maxFired bounds the unfinished runs of a job from which its timers wait. The rest is for its schedule.
	maxFired = job.MaxUnfinished * 4 / 5
	// firedPerSlot bounds those that have not started. Until it fires, a timer can be paused or cancelled.
	firedPerSlot = 8
	// TransactionWait is how long a timer waits for an open transaction that has a request for its key.
	// Kafka tells an application of its commit before it writes the marker.
	TransactionWait = time.Minute
	// backlogEvery is how often the shard asks for a new AsOf while timers wait for room.
	backlogEvery = 100 * time.Millisecond
)

// timerKey returns the key of the timer that has made a run with these settings, or "". o may be nil.
func (o *Override) timerKey() string {
	if o == nil {
		return ""
	}
	return o.TimerKey
}

// fireTimers fires the due timers of j, the earliest first, while it has room for their runs.
func (s *Shard) fireTimers(j *shardJob, now time.Time) {
	t, table := &s.timers, s.tableOf(j)
	if table.Pending() == 0 || !t.inbox.Empty() || s.whyTimersWait(j, now) != "" {
		return
	}
	asOf, room, bytes := earliest(t.asOf, now), s.timerRoom(j), j.st.ownBytes()
	key, from, ok := table.Next()
	for ; ok && !from.After(asOf) && !t.asOf.IsZero(); key, from, ok = table.Next() {
		if room <= 0 || bytes >= run.MaxOverrideBytes/2 || !s.admitsTimer(j) || s.out.Records() >= maxEffects {
			from = asOf.Add(backlogEvery)
			break
		}
		due := table.Get(key)
		since, open := t.inbox.OpenSince(timer.Name{Job: j.name, Key: key})
		if until := latest(since, due.Due()).Add(TransactionWait); open && until.After(asOf) {
			table.Reschedule(key, until)
			continue
		}
		room, bytes = room-1, bytes+s.fire(j, &due, now)
		s.out.Timers, s.out.TimerResults = append(s.out.Timers, table.Put(&due)), append(s.out.TimerResults, timer.Fired)
	}
	if ok {
		t.wanted = earliest(cmp.Or(t.wanted, from), from)
	}
	if j.touched {
		s.scheduleWake(j)
	}
}

// whyTimersWait returns why no timer of j fires now, whatever room it has, or "".
func (s *Shard) whyTimersWait(j *shardJob, now time.Time) string {
	switch blackout, _ := j.except.Blackout(now); {
	case j.paused():
		return run.ReasonPaused
	case blackout != "":
		return blackout
	case !s.snapshotted:
		return run.ReasonNoWorker
	}
	return s.whyHeld(queueFor(j.def, run.QueueRuns))
}

// timerRoom returns how many more runs of j may be on their way to its workers.
func (s *Shard) timerRoom(j *shardJob) int {
	slots := 0
	for _, p := range s.workersFor(queueFor(j.def, run.QueueRuns)) {
		slots += max(p.Total, 1)
	}
	return slots*firedPerSlot - j.count(func(a *Active) bool {
		return a.Attempt == 1 && !a.begun() && j.st.origin(a).Override.timerKey() != "" && a.Waits != run.ReasonHostDown
	})
}

// admitsTimer reports whether the rules of j let another run begin.
func (s *Shard) admitsTimer(j *shardJob) bool {
	most := maxFired
	if j.def.Each != "" {
		most = sharedRoom / 2
	}
	return j.hasRoom() && len(j.st.Active) < most && (j.st.Links == nil || len(j.st.Links.Waiting) < max(s.cfg.Limits.Waiting/2, 1))
}

// fire makes the run of a timer, and returns what that takes in the state of j. A run that must not start is
// dead, so that somebody can requeue it.
func (s *Shard) fire(j *shardJob, t *timer.Timer, now time.Time) (bytes int) {
	s.touch(j)
	j.st.Fence++ // the same key may fire twice within a millisecond
	d := Deferred{Due: t.Due(), Trigger: run.TriggerManual, Override: &Override{TimerKey: t.Key, Params: t.Params}}
	d.ID = run.NewID(j.name, d.Due, "timer "+strconv.FormatInt(j.st.Fence, 10))
	t.Fire(d.ID, now)
	before, reason := len(s.out.Events), ""
	switch params, err := j.def.Params.Carry(d.Override.Params); {
	case !d.Due.After(j.st.Timers.Doubt):
		reason = run.ReasonMayHaveFired
	case err != nil:
		reason = invalidParams(err)
	default:
		d.Override.Params = params
		s.submit(j, d, nil, now)
	}
	if reason != "" {
		s.giveUp(j, j.st.insert(Active{ID: d.ID, Due: d.Due, NotBefore: d.Due, Trigger: d.Trigger, Cluster: j.def.Cluster, Attempt: 1, Override: d.Override}), nil, reason, now)
	}
	if first := s.firstEvent(d.ID, before); first == nil || first.Type != run.EventEnqueued {
		if s.write(j); first != nil { // otherwise a new owner takes the settings from the event
			first.TimerKey, first.Params = t.Key, d.Override.Params
		}
	}
	return d.Override.size()
}

// TimerCounts sums up the timers of a shard.
type TimerCounts struct {
	Pending int
	// Oldest is when the first timer was due that has not fired or whose run has not started, or zero. It
	// leaves out those that a pause or a blackout holds back.
	Oldest time.Time
}

// Timers counts the timers of the shard. It can do so before they are loaded.
func (s *Shard) Timers(now time.Time) (c TimerCounts) {
	overdue := func(due time.Time) {
		if !due.IsZero() && due.Before(cmp.Or(c.Oldest, now)) {
			c.Oldest = due
		}
	}
	for _, j := range s.timers.jobs {
		c.Pending += j.st.Timers.Pending
		if blackout, _ := j.except.Blackout(now); blackout != "" || j.def != nil && j.paused() {
			continue
		}
		overdue(j.st.Timers.Next)
		for _, r := range j.st.Timers.Commands {
			overdue(r.At)
		}
		for i := range j.st.Active {
			if a := &j.st.Active[i]; a.Attempt == 1 && !a.begun() && a.Override.timerKey() != "" {
				overdue(a.NotBefore)
			}
		}
	}
	return c
}
