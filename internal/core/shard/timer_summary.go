package shard

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Readers do not load the timers. The TimerState in a job's state tells them how many there are, from
// when they are late, and why they wait.

// excuseFor is how far ahead timers are excused whose wait has no known end. So they become late if
// their scheduler stops.
const excuseFor = 30 * time.Second

// holdTimers notes why the due timers of j do not fire. until is the end of that wait, or zero.
func (s *Shard) holdTimers(j *shardJob, reason run.Reason, until, now time.Time) {
	if reason == run.ReasonRate && until.IsZero() { // the rate only keeps them from piling up on a full worker
		reason = run.ReasonNoSlot
	}
	if reason == run.ReasonOverlap {
		reason = cmp.Or(j.waitForTakenLock(now), reason) // the run in their way has not started either
	}
	s.timers.waits[j.name] = reason
	if !reason.MakesLate() {
		s.timers.excused[j.name] = cmp.Or(until, now.Truncate(excuseFor).Add(excuseFor))
	}
}

// waitForTakenLock returns the reason of a run of j that has waited longer than it takes to get a free lock, or "".
func (j *shardJob) waitForTakenLock(now time.Time) run.Reason {
	for i := range j.st.Active {
		a := &j.st.Active[i]
		if a.Reason.Is(run.ReasonLock) && a.Permit != nil && now.Sub(a.Permit.Since) > grace {
			return a.Reason
		}
	}
	return ""
}

// whyFiredWait returns what the timers of j wait for that have fired. The pending ones wait behind them.
func (j *shardJob) whyFiredWait() run.Reason {
	for i := range j.st.Active {
		if a := &j.st.Active[i]; a.Attempt == 1 && a.Reason != "" && j.st.ByTimer(a) {
			return a.Reason
		}
	}
	if j.st.Links.FirstWaiting(func(w *jobstate.Waiting) bool { return w.Phase().LacksNeeds() }) != nil {
		return run.ReasonNeeds
	}
	return run.ReasonNoSlot
}

// firstTimerDue returns when the first pending timer of j is due, or zero.
func (s *Shard) firstTimerDue(j *shardJob) time.Time {
	table := s.tableOf(j)
	key, _, ok := table.Next()
	if !ok {
		return time.Time{}
	}
	first := table.Get(key)
	return first.Due()
}

// summariseTimers brings the TimerState of j up to date if it is time for that, and drops one that is not needed.
func (s *Shard) summariseTimers(j *shardJob, isTime bool, now time.Time) {
	t, old, st := &s.timers, j.st.Timers, s.timerSummary(j, now)
	hasAny := len(t.store.Tables(j.name))+len(st.Commands)+st.Parked > 0
	takesTimers := j.def != nil && j.def.Timers != nil
	unchanged := st.Pending == old.Pending && st.Parked == old.Parked && st.Next.Equal(old.Next) && st.Waits == old.Waits
	cheap := st.Pending < fewTimers && len(j.st.Active) == 0
	switch {
	case !hasAny && !takesTimers:
		j.st.Timers = nil
		delete(t.jobs, j.name)
		s.write(j)
		s.scheduleWake(j, now)
	case unchanged:
	case isTime, cheap:
		if isTime {
			t.summaryAt = now
		}
		j.st.Timers = &st
		s.write(j)
	default:
		t.wakeAt(t.summaryAt.Add(summaryEvery))
	}
}

// timerSummary returns the TimerState that j has now.
func (s *Shard) timerSummary(j *shardJob, now time.Time) jobstate.TimerState {
	t, st := &s.timers, *j.st.Timers
	st.Pending, st.Parked = s.tableOf(j).Pending(), t.parked[j.name].Len()
	st.Next = s.firstTimerDue(j).UTC()
	if anyDue := st.Pending > 0 && !st.Next.After(now); anyDue {
		st.Waits = cmp.Or(t.waits[j.name], st.Waits)
	} else {
		st.Waits, st.Late = "", 0
		delete(t.excused, j.name)
	}
	if st.Pending > 0 {
		_, endOfBlackout := j.except.Blackout(now)
		st.Next = instant.Latest(st.Next, instant.Latest(endOfBlackout, t.excused[j.name])).UTC()
	}
	return st
}

// waitingTimer returns the first timer of j if the last look at its timers has held that back, or nil.
func (s *Shard) waitingTimer(j *shardJob) *health.WaitingTimer {
	if j.st.Timers == nil || j.st.Watch == nil || s.timers.waits[j.name] == "" {
		return nil
	}
	key, _, pending := s.tableOf(j).Next()
	if !pending {
		return nil
	}
	return &health.WaitingTimer{Key: key, Due: s.firstTimerDue(j), Reason: s.timers.waits[j.name]}
}

// TimerCounts sums up the timers of a shard.
type TimerCounts struct {
	Pending int
	// Oldest is when the first timer was due that has not fired or whose run has not started, or zero. It
	// leaves out the waits that make nobody late.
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
		if j.def != nil && s.admissionJob(j).Hold(admission.Timer, now).Do == admission.Wait {
			continue
		}
		overdue(j.st.Timers.Next)
		for _, r := range j.st.Timers.Commands {
			overdue(r.At)
		}
		for i := range j.st.Active {
			if a := &j.st.Active[i]; a.Attempt == 1 && !a.HasStarted() && j.st.ByTimer(a) && a.Reason.MakesLate() {
				overdue(a.NotBefore)
			}
		}
	}
	return c
}
