package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// A shard cannot tell a clock that jumps ahead from an outage, and skips the due times in between. It notes
// these periods in jobstate.Clock. If the clock comes back to one, the shard moves Through back and decides
// it again. It passes over all other due times up to the old Through, because they may have started.
//
// A clock that is wrongly behind is in no such period, and so changes nothing. The exceptions are a new job,
// and one that has run by that clock before: see wasBehindSince.

// horizon returns the latest time that a right clock can have decided about by now.
func horizon(now time.Time) time.Time { return now.Add(jobstate.ClockTolerance) }

// interrupts reports whether a due time that ran early is between a row of skips and due.
func interrupts(j *store.Job, row span, due time.Time) bool {
	return row.count > 0 && row.last.Before(j.State.Clock.Reached) && !j.Consecutive(row.last, due)
}

// decidedAhead reports whether p was decided by a clock that was ahead of the present one.
// After a jump of a few minutes, p may be less than the tolerance ahead, and only the later due times prove it.
func decidedAhead(j *store.Job, p jobstate.Period, now time.Time) bool {
	furthest := instant.Latest(p.At, instant.Latest(j.State.Through, j.State.Clock.Reached))
	return p.At.After(now) && furthest.After(horizon(now))
}

// rewindsAt returns when the clock is back at a period that was decided ahead, or zero if there is none.
func rewindsAt(j *store.Job, now time.Time) (at time.Time) {
	for _, p := range j.State.Clock.Unstarted {
		if decidedAhead(j, p, now) {
			at = instant.Sooner(at, instant.Latest(now, p.From.Add(-jobstate.ClockTolerance)))
		}
	}
	return at
}

// earlyDueTime returns the next due time if it is decided already, and up to when the following ones are. Otherwise both are zero.
func earlyDueTime(j *store.Job) (due, until time.Time) {
	if j.Schedule == nil || !j.State.Rewound() {
		return time.Time{}, time.Time{}
	}
	due, ok := j.Schedule.Next(j.State.Through)
	until, decided := j.State.Clock.DecidedUntil(due)
	if !ok || !decided {
		return time.Time{}, time.Time{}
	}
	return due, until
}

// followsClockAt returns when followClock has something to do, or zero.
func followsClockAt(j *store.Job, now time.Time) time.Time {
	if j.Def == nil {
		return time.Time{}
	}
	due, _ := earlyDueTime(j)
	return instant.Sooner(due, rewindsAt(j, now))
}

// followClock precedes the decisions about the due times of j.
func (dt *dueTimes) followClock(j *store.Job, now time.Time) {
	if j.Def == nil {
		return
	}
	if rewindsAt(j, now).Equal(now) {
		dt.rewind(j, now)
	}
	if first, ok := wasBehindSince(j, now); ok {
		dt.store.Write(j)
		j.State.RestoreTimes(first, now)
		dt.store.Event(setBackEvent(j, run.ClockWasBehind, first, j.State.Clock.Reached), now)
	}
	dt.closeNeverOwed(j, now)
	// Readers would take the job for late while Through stands before due times that ran early.
	if due, until := earlyDueTime(j); !due.IsZero() && !due.After(now) {
		dt.store.Write(j)
		j.State.Through = until
	}
}

// wasBehindSince returns the first due time after Through if the clock has returned to the time from which it was
// set back. The runs that seemed early then were on time, as on a board that starts in 1970 until NTP answers.
func wasBehindSince(j *store.Job, now time.Time) (first time.Time, returned bool) {
	clock := &j.State.Clock
	catchesUp := now.Sub(clock.CaughtUp).Abs() < admission.Grace // an earlier Step has seen the jump
	if j.Schedule == nil || !j.State.Rewound() || clock.Reached.After(horizon(now)) || catchesUp {
		return time.Time{}, false
	}
	first, ok := j.Schedule.Next(j.State.Through)
	if !ok || first.After(clock.Reached) || now.Sub(first) <= admission.Grace {
		return time.Time{}, false
	}
	// A night's outage after a clock that was hours ahead looks the same, but then the job has seen the jump ahead.
	beforeCreation := slices.ContainsFunc(clock.Reopened, func(p jobstate.Period) bool {
		return !p.Skipped && p.To.After(j.State.Through) && p.At.Sub(p.To) < jobstate.ClockTolerance
	})
	return first, beforeCreation || now.Sub(j.State.Through) > wrongClock
}

// closeNeverOwed keeps a job from catching up on the years before it existed, if it was the earlier time that was wrong.
func (dt *dueTimes) closeNeverOwed(j *store.Job, now time.Time) {
	neverOwed := func(p jobstate.Period) bool { return !p.Skipped && now.Sub(p.To) > admission.Grace }
	if !slices.ContainsFunc(j.State.Clock.Reopened, neverOwed) {
		return
	}
	dt.store.Write(j)
	for _, p := range j.State.Clock.Reopened {
		// A wrong hardware clock is ahead after each boot, and comes back each time.
		jumpedOver := p.To.After(j.State.Through) && !p.At.After(now)
		p.From = instant.Latest(p.From, j.State.Through.Add(jobstate.Tick).UTC())
		if neverOwed(p) && jumpedOver && !j.HasRunIn(p, "") {
			j.State.NoteUnstarted(p, j.Adjacent)
		}
	}
	j.State.ForgetReopened(neverOwed)
}

// rewind reopens what a clock that was ahead has decided about j, apart from the runs that have started.
func (dt *dueTimes) rewind(j *store.Job, now time.Time) {
	dt.store.Write(j)
	j.State.Rewind(now)
	for _, p := range j.State.Clock.Unstarted {
		if !p.Skipped {
			p.From = instant.Latest(p.From, now.UTC())
		}
		if decidedAhead(j, p, now) && !p.From.After(p.To) {
			dt.reopenPeriod(j, p, now)
		}
	}
	j.State.ForgetUnstarted(func(p jobstate.Period) bool { return decidedAhead(j, p, now) })
	dt.withdrawAhead(j, now)
	if j.State.Clock.Reached.After(now) {
		dt.store.Event(setBackEvent(j, run.ClockRanEarly, now, j.State.Clock.Reached), now)
	}
	dt.shortenWaits(j, now)
	j.State.ForgetWrongTimes(now)
}

func (dt *dueTimes) reopenPeriod(j *store.Job, p jobstate.Period, now time.Time) {
	if !j.State.CanReopen() {
		return
	}
	dt.store.Write(j)
	j.State.Reopen(p, j.Adjacent)
	if !p.Skipped {
		return
	}
	if l := j.State.Links; l != nil {
		l.Results = l.Results.Reopen(run.Range{From: p.From, To: p.To}, j.DueTimes())
	}
	dt.store.Event(setBackEvent(j, run.ClockReopened, p.From, p.To), now)
}

func setBackEvent(j *store.Job, reason string, from, to time.Time) run.Event {
	return run.Event{Type: run.EventClockSetBack, Job: j.Name, Cluster: j.Def.Cluster, Reason: reason, Due: from.UTC(), Through: to.UTC()}
}

// madeAhead reports whether a clock that was ahead has made the run of a due time, and that can be reopened.
func madeAhead(j *store.Job, trigger run.Trigger, due, now time.Time) bool {
	early := due.After(horizon(now)) && !due.After(j.State.Clock.Reached)
	return early && !trigger.Manual() && j.Def != nil && j.State.CanReopen()
}

// withdrawable is like madeAhead, for an active run.
func withdrawable(j *store.Job, a *jobstate.Active, now time.Time) bool {
	unstarted := !a.HasStarted() && !a.IsRetry() && !a.IsChild()
	return unstarted && a.Cancel == "" && madeAhead(j, a.Trigger, a.Due, now)
}

// withdrawAhead takes back the unstarted runs that were made ahead. It does so as an edit does, after
// which all releases expect a due time to come again.
func (dt *dueTimes) withdrawAhead(j *store.Job, now time.Time) {
	ahead := slices.Clone(j.State.Active)
	slices.SortStableFunc(ahead, func(a, b jobstate.Active) int { return a.Due.Compare(b.Due) })
	for i := range ahead {
		switch a := j.State.Find(ahead[i].ID); {
		case !withdrawable(j, a, now):
		case a.Phase.InShard():
			dt.withdrawEarly(j, a, now)
		default:
			dt.runs.Recall(j, a, run.ReasonEdited, now)
		}
	}
	for _, d := range j.State.Deferred {
		if madeAhead(j, d.Trigger, d.Due, now) {
			dt.runs.SkipRun(j, dt.runs.TakeOut(j, d.ID), run.ReasonEdited, now)
			dt.reopenDueTime(j, d.Due, now)
		}
	}
	if j.State.Links == nil {
		return
	}
	for _, w := range slices.Clone(j.State.Links.Waiting) {
		if madeAhead(j, w.Trigger, w.Due, now) {
			dt.runs.SkipWaiting(j, w.ID, run.ReasonEdited, nil, now)
			dt.reopenDueTime(j, w.Due, now)
		}
	}
}

// withdrawEarly ends a withdrawable run that no worker can start.
func (dt *dueTimes) withdrawEarly(j *store.Job, a *jobstate.Active, now time.Time) {
	due := a.Due
	dt.runs.EndUnstarted(j, a, run.ReasonEdited, now)
	dt.reopenDueTime(j, due, now)
}

func (dt *dueTimes) reopenDueTime(j *store.Job, due, now time.Time) {
	dt.reopenPeriod(j, jobstate.Period{From: due.UTC(), To: due.UTC(), At: now.UTC(), Skipped: true}, now)
}

// shortenWaits keeps what should happen soon from waiting for as long as the clock was set back.
func (dt *dueTimes) shortenWaits(j *store.Job, now time.Time) {
	now = now.UTC()
	if l := j.State.Lock; l != nil {
		j.State.Lock = &jobstate.LockState{Queue: l.Queue, Wanted: l.Wanted, RepeatAt: now}
		dt.store.Write(j)
	}
	if d := j.State.Drain; d != nil {
		j.State.Drain = &jobstate.Drain{Cluster: d.Cluster, Since: d.Since, RepeatAt: now}
		dt.store.Write(j)
	}
	if l := j.State.Links; l != nil && l.RetryAt.After(now) {
		l.RetryAt = now
		dt.store.Write(j)
	}
	for i := 0; j.Def != nil && i < len(j.State.Active); i++ {
		dt.shortenWait(j, &j.State.Active[i], now)
	}
}

func (dt *dueTimes) shortenWait(j *store.Job, a *jobstate.Active, now time.Time) {
	start := now
	if a.IsRetry() {
		start = now.Add(runs.Backoff(j, a, &run.Outcome{}))
	}
	requested := a.Trigger.Manual() && a.Override.Timer() == ""
	hasOwnTime := !a.IsRetry() && !requested && !a.IsChild() && a.Due.Add(j.Def.Jitter).After(now)
	if hasOwnTime || a.HasStarted() || !a.NotBefore.After(horizon(start)) {
		return
	}
	dt.store.Write(j)
	a.NotBefore, a.Ready = start, instant.Earliest(a.Ready, now)
	if runs.Recallable(a) {
		dt.runs.Recall(j, a, run.ReasonUnclaimed, now)
	}
}
