package timers

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Readers do not load the timers. The TimerState in a job's state tells them how many there are, from
// when they are late, and why they wait.

// summaryEvery is how often a job's state is written only because its timers have changed. With
// fewer than fewTimers and no runs, it is written at once: a person may be looking at the count.
const summaryEvery, fewTimers = time.Second, 1000

// excuseFor is how far ahead timers are excused whose wait has no known end. So they become late if
// their scheduler stops.
const excuseFor = 30 * time.Second

// delayTimers notes why the due timers of j do not fire. until is the end of that wait, or zero.
func (ts *Timers) delayTimers(j *store.Job, reason run.Reason, until, now time.Time) {
	if reason == run.ReasonRate && until.IsZero() { // the rate only keeps them from piling up on a full worker
		reason = run.ReasonNoSlot
	}
	if reason == run.ReasonOverlap {
		reason = cmp.Or(waitForTakenLock(j, now), reason) // the run in their way has not started either
	}
	ts.waits[j.Name] = reason
	if !reason.MakesLate() {
		ts.excused[j.Name] = cmp.Or(until, now.Truncate(excuseFor).Add(excuseFor))
	}
}

// waitForTakenLock returns the reason of a run of j that has waited longer than it takes to get a free lock, or "".
func waitForTakenLock(j *store.Job, now time.Time) run.Reason {
	for i := range j.State.Active {
		a := &j.State.Active[i]
		if a.Reason.Is(run.ReasonLock) && a.Permit != nil && now.Sub(a.Permit.Since) > admission.Grace {
			return a.Reason
		}
	}
	return ""
}

// whyFiredWait returns what the timers of j wait for that have fired. The pending ones wait behind them.
func whyFiredWait(j *store.Job) run.Reason {
	for i := range j.State.Active {
		if a := &j.State.Active[i]; a.Attempt == 1 && a.Reason != "" && j.State.ByTimer(a) {
			return a.Reason
		}
	}
	if j.State.Links.FirstWaiting(func(w *jobstate.Waiting) bool { return w.Phase().LacksNeeds() }) != nil {
		return run.ReasonNeeds
	}
	return run.ReasonNoSlot
}

// firstTimerDue returns when the first pending timer of j is due, or zero.
func (ts *Timers) firstTimerDue(j *store.Job) time.Time {
	table := ts.tableOf(j)
	key, _, ok := table.Next()
	if !ok {
		return time.Time{}
	}
	first := table.Get(key)
	return first.Due()
}

// summariseTimers brings the TimerState of j up to date if it is time for that, and drops one that is not needed.
func (ts *Timers) summariseTimers(j *store.Job, now time.Time) {
	old, st := j.State.Timers, ts.timerSummary(j, now)
	hasAny := len(ts.tables.Tables(j.Name))+len(st.Commands)+st.Parked > 0
	takesTimers := j.Def != nil && j.Def.Timers != nil
	unchanged := st.Pending == old.Pending && st.Parked == old.Parked && st.Next.Equal(old.Next) && st.Waits == old.Waits
	cheap := st.Pending < fewTimers && len(j.State.Active) == 0
	backlogEnded := st.Late != old.Late // the next backlog may begin before the next summary, and needs its own notice
	switch {
	case !hasAny && !takesTimers:
		j.State.Timers = nil
		delete(ts.jobs, j.Name)
		ts.store.Write(j)
	case unchanged && !backlogEnded:
	case ts.summaryDue, cheap, backlogEnded:
		if ts.summaryDue {
			ts.summaryAt = now
		}
		j.State.Timers = &st
		ts.store.Write(j)
	default:
		ts.wakeAt(ts.summaryAt.Add(summaryEvery))
	}
}

// timerSummary returns the TimerState that j has now.
func (ts *Timers) timerSummary(j *store.Job, now time.Time) jobstate.TimerState {
	st := *j.State.Timers
	st.Pending, st.Parked = ts.tableOf(j).Pending(), ts.parked[j.Name].Len()
	st.Next = ts.firstTimerDue(j).UTC()
	old := j.State.Timers
	stillLate := old.Late > 0 && st.Pending <= old.Pending && !st.Next.After(old.Next) // even if the clock is behind now
	isDue := stillLate || !st.Next.After(now)
	if st.Pending > 0 && isDue {
		st.Waits = cmp.Or(ts.waits[j.Name], st.Waits)
	} else {
		st.Waits, st.Late = "", 0
		delete(ts.excused, j.Name)
	}
	if st.Pending > 0 {
		_, endOfBlackout := j.Exclusions.Blackout(now)
		st.Next = instant.Latest(st.Next, instant.Latest(endOfBlackout, ts.excused[j.Name])).UTC()
	}
	return st
}

// WaitingTimer returns the first timer of j if the last look at its timers has held that back, or nil.
func (ts *Timers) WaitingTimer(j *store.Job) *health.WaitingTimer {
	if j.State.Timers == nil || j.State.Watch == nil || ts.waits[j.Name] == "" {
		return nil
	}
	key, _, pending := ts.tableOf(j).Next()
	if !pending {
		return nil
	}
	return &health.WaitingTimer{Key: key, Due: ts.firstTimerDue(j), Reason: ts.waits[j.Name]}
}

// Counts sums up the timers of a shard.
type Counts struct {
	Pending int
	// Oldest is when the first timer was due that has not fired or whose run has not started, or zero. It
	// leaves out the waits that make nobody late.
	Oldest time.Time
}

// Count counts the timers of the shard. It can do so before they are loaded.
func (ts *Timers) Count(now time.Time) (c Counts) {
	overdue := func(due time.Time) {
		if !due.IsZero() && due.Before(cmp.Or(c.Oldest, now)) {
			c.Oldest = due
		}
	}
	for _, j := range ts.jobs {
		c.Pending += j.State.Timers.Pending
		if j.Def != nil && ts.runs.AdmissionJob(j).PauseOrBlackout(admission.Timer, now).Do == admission.Wait {
			continue
		}
		overdue(j.State.Timers.Next)
		for _, r := range j.State.Timers.Commands {
			overdue(r.At)
		}
		for i := range j.State.Active {
			if a := &j.State.Active[i]; a.Attempt == 1 && !a.HasStarted() && j.State.ByTimer(a) && a.Reason.MakesLate() {
				overdue(a.NotBefore)
			}
		}
	}
	return c
}
