package shard

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A shard cannot tell a clock that jumps ahead from an outage, and skips the due times in between. It notes
// these periods in jobstate.Clock. If the clock comes back to one, the shard moves Through back and decides
// it again. It passes over all other due times up to the old Through, because they may have started.
//
// A clock that is wrongly behind is in no such period, and so changes nothing.

// notesSkipsFor is how long after a catch-up the skips of a job are noted. Each costs a state record.
const notesSkipsFor = time.Hour

// horizon returns the latest time that a right clock can have decided about by now.
func horizon(now time.Time) time.Time { return now.Add(jobstate.ClockTolerance) }

// nextAfter returns the first undecided due time after an instant that is not before Through.
func (j *shardJob) nextAfter(t time.Time) (time.Time, bool) {
	for {
		due, ok := j.sched.Next(t)
		until, decided := j.st.Clock.DecidedUntil(due)
		if !ok || !decided {
			return due, ok
		}
		t = until
	}
}

// consecutive reports whether b is the due time after a.
func (j *shardJob) consecutive(a, b time.Time) bool {
	next, ok := j.sched.Next(a)
	return ok && next.Equal(b)
}

// interrupts reports whether a due time that ran early is between a row of skips and due.
func (j *shardJob) interrupts(row span, due time.Time) bool {
	return row.count > 0 && row.last.Before(j.st.Clock.Reached) && !j.consecutive(row.last, due)
}

// adjacent is a jobstate.Adjacent. An earlier schedule may have had due times in between.
func (j *shardJob) adjacent(earlier, later jobstate.Period) bool {
	sameSchedule := j.sched != nil && j.st.Rescheduled.Before(earlier.To)
	sameOccasion := earlier.Skipped && later.Skipped && later.At.Sub(earlier.At).Abs() < notesSkipsFor
	return sameSchedule && sameOccasion && j.consecutive(earlier.To, later.From)
}

// noteCatchUp precedes the decision about missed due times, from first on.
func (s *Shard) noteCatchUp(j *shardJob, first, now time.Time) {
	continues := now.Sub(j.st.Clock.CaughtUp).Abs() < grace
	if !continues {
		s.write(j)
		j.st.Clock.CaughtUp = now.UTC()
		j.noteNotDue(first.Add(-jobstate.Tick), now)
	}
}

// noteNotDue notes that j had no undecided due time between Through and until.
func (j *shardJob) noteNotDue(until, now time.Time) {
	p := jobstate.Period{To: until.UTC(), At: now.UTC()}
	if !j.st.Through.IsZero() {
		p.From = j.st.Through.Add(jobstate.Tick).UTC()
	}
	if j.st.Rewound() || j.hasRunIn(p, "") {
		p.To = j.st.Through.UTC() // an empty period still shows when the clock is back
	}
	j.st.NoteUnstarted(p, j.adjacent)
}

// noteSkip notes the due times that ev skips, if a jump of the clock may be the cause.
func (s *Shard) noteSkip(ev *run.Event, now time.Time) {
	skips := jobstate.EndsWithoutResult(ev) && ev.State == run.StateSkipped && ev.HostResults == nil
	chosen := run.Reason(ev.Reason).Is(run.ReasonSkipRequested, run.ReasonCancelled)
	if !skips || chosen || ev.Due.After(now) {
		return
	}
	j := s.job(ev.Job)
	if j == nil || now.Sub(j.st.Clock.CaughtUp).Abs() > notesSkipsFor {
		return
	}
	p := jobstate.Period{From: ev.Due.UTC(), To: instant.Latest(ev.Due, ev.Through).UTC(), At: now.UTC(), Skipped: true}
	uncounted := ev.Run == "" && ev.Count == 0
	mayCoverEarlyRuns := uncounted && j.st.Rewound()
	decidedAgain := ev.Type == run.EventEnded && ev.Reason == run.ReasonEdited
	if mayCoverEarlyRuns || decidedAgain || j.hasRunIn(p, ev.Run) {
		return
	}
	s.write(j)
	j.st.NoteUnstarted(p, j.adjacent)
}

// hasRunIn reports whether a due time in p has a run, apart from one. That happens if it was staged before an edit.
func (j *shardJob) hasRunIn(p jobstate.Period, except run.ID) bool {
	counts := func(id run.ID, due time.Time) bool {
		return id != except && p.Contains(due) && id == run.NewID(j.name, due, "")
	}
	return j.count(func(a *jobstate.Active) bool { return counts(a.ID, a.Due) }) > 0 ||
		slices.ContainsFunc(j.st.Recent, func(r jobstate.Summary) bool { return counts(r.ID, r.Due) }) ||
		slices.ContainsFunc(j.st.Deferred, func(d jobstate.Deferred) bool { return counts(d.ID, d.Due) }) ||
		j.st.Links.FirstWaiting(func(w *jobstate.Waiting) bool { return counts(w.ID, w.Due) }) != nil
}

// decidedAhead reports whether p was decided by a clock that was ahead of the present one.
func decidedAhead(p jobstate.Period, now time.Time) bool { return p.At.After(horizon(now)) }

// rewindsAt returns when the clock is back at a period that was decided ahead, or zero if there is none.
func (j *shardJob) rewindsAt(now time.Time) (at time.Time) {
	for _, p := range j.st.Clock.Unstarted {
		if decidedAhead(p, now) {
			at = instant.Sooner(at, instant.Latest(now, p.From.Add(-jobstate.ClockTolerance)))
		}
	}
	return at
}

// earlyDueTime returns the next due time if it is decided already, and up to when the following ones are. Otherwise both are zero.
func (j *shardJob) earlyDueTime() (due, until time.Time) {
	if j.sched == nil || !j.st.Rewound() {
		return time.Time{}, time.Time{}
	}
	due, ok := j.sched.Next(j.st.Through)
	until, decided := j.st.Clock.DecidedUntil(due)
	if !ok || !decided {
		return time.Time{}, time.Time{}
	}
	return due, until
}

// followsClockAt returns when followClock has something to do, or zero.
func (j *shardJob) followsClockAt(now time.Time) time.Time {
	if j.def == nil {
		return time.Time{}
	}
	due, _ := j.earlyDueTime()
	return instant.Sooner(due, j.rewindsAt(now))
}

// followClock precedes the decisions about the due times of j.
func (s *Shard) followClock(j *shardJob, now time.Time) {
	if j.def == nil {
		return
	}
	if j.rewindsAt(now).Equal(now) {
		s.rewind(j, now)
	}
	// If it was the earlier time that was wrong, the job must not catch up on the years before it existed.
	neverOwed := func(p jobstate.Period) bool { return !p.Skipped && now.Sub(p.To) > grace }
	if slices.ContainsFunc(j.st.Clock.Reopened, neverOwed) {
		s.write(j)
		j.st.ForgetReopened(neverOwed)
	}
	// Readers would take the job for late while Through stands before due times that ran early.
	if due, until := j.earlyDueTime(); !due.IsZero() && !due.After(now) {
		s.write(j)
		j.st.Through = until
	}
}

// rewind reopens what a clock that was ahead has decided about j, apart from the runs that have started.
func (s *Shard) rewind(j *shardJob, now time.Time) {
	s.write(j)
	j.st.Rewind(now)
	for _, p := range j.st.Clock.Unstarted {
		if !p.Skipped {
			p.From = instant.Latest(p.From, now.UTC())
		}
		if decidedAhead(p, now) && !p.From.After(p.To) {
			s.reopenPeriod(j, p, now)
		}
	}
	j.st.ForgetUnstarted(func(p jobstate.Period) bool { return decidedAhead(p, now) })
	s.withdrawAhead(j, now)
	if j.st.Clock.Reached.After(now) {
		s.event(j.setBackEvent(run.ClockRanEarly, now, j.st.Clock.Reached), now)
	}
	s.shortenWaits(j, now)
	j.st.ForgetWrongTimes(now)
}

func (s *Shard) reopenPeriod(j *shardJob, p jobstate.Period, now time.Time) {
	if !j.st.CanReopen() {
		return
	}
	s.write(j)
	j.st.Reopen(p, j.adjacent)
	if !p.Skipped {
		return
	}
	if l := j.st.Links; l != nil {
		l.Results = l.Results.Reopen(run.Range{From: p.From, To: p.To}, j.dueTimes())
	}
	s.event(j.setBackEvent(run.ClockReopened, p.From, p.To), now)
}

func (j *shardJob) setBackEvent(reason string, from, to time.Time) run.Event {
	return run.Event{Type: run.EventClockSetBack, Job: j.name, Cluster: j.def.Cluster, Reason: reason, Due: from.UTC(), Through: to.UTC()}
}

// madeAhead reports whether a clock that was ahead has made the run of a due time, and that can be reopened.
func (j *shardJob) madeAhead(trigger run.Trigger, due, now time.Time) bool {
	early := due.After(horizon(now)) && !due.After(j.st.Clock.Reached)
	return early && !trigger.Manual() && j.def != nil && j.st.CanReopen()
}

// withdrawable is like madeAhead, for an active run.
func (j *shardJob) withdrawable(a *jobstate.Active, now time.Time) bool {
	unstarted := !a.HasStarted() && !a.IsRetry() && !a.IsChild()
	return unstarted && a.Cancel == "" && j.madeAhead(a.Trigger, a.Due, now)
}

// withdrawAhead takes back the unstarted runs that were made ahead. It does so as an edit does, after
// which all releases expect a due time to come again.
func (s *Shard) withdrawAhead(j *shardJob, now time.Time) {
	ahead := slices.Clone(j.st.Active)
	slices.SortStableFunc(ahead, func(a, b jobstate.Active) int { return a.Due.Compare(b.Due) })
	for i := range ahead {
		switch a := j.st.Find(ahead[i].ID); {
		case !j.withdrawable(a, now):
		case a.Phase.InShard():
			s.withdrawEarly(j, a, now)
		default:
			s.recall(j, a, run.ReasonEdited, now)
		}
	}
	for _, d := range j.st.Deferred {
		if j.madeAhead(d.Trigger, d.Due, now) {
			s.skipRun(j, s.takeOut(j, d.ID), run.ReasonEdited, now)
			s.reopenDueTime(j, d.Due, now)
		}
	}
	if j.st.Links == nil {
		return
	}
	for _, w := range slices.Clone(j.st.Links.Waiting) {
		if j.madeAhead(w.Trigger, w.Due, now) {
			s.skipWaiting(j, w.ID, run.ReasonEdited, nil, now)
			s.reopenDueTime(j, w.Due, now)
		}
	}
}

// withdrawEarly ends a withdrawable run that no worker can start.
func (s *Shard) withdrawEarly(j *shardJob, a *jobstate.Active, now time.Time) {
	due := a.Due
	s.endUnstarted(j, a, run.ReasonEdited, now)
	s.reopenDueTime(j, due, now)
}

func (s *Shard) reopenDueTime(j *shardJob, due, now time.Time) {
	s.reopenPeriod(j, jobstate.Period{From: due.UTC(), To: due.UTC(), At: now.UTC(), Skipped: true}, now)
}

// checkClock looks at all jobs if the clock is behind that of the last decision, also if an earlier owner has made that.
func (s *Shard) checkClock(now time.Time) {
	if !s.loaded {
		s.steppedAt = instant.Latest(s.steppedAt, s.outage.aliveAt)
		return
	}
	last := s.steppedAt
	s.steppedAt = now.Round(0) // the monotonic clock does not jump
	if !last.After(horizon(now)) {
		return
	}
	clear(s.timers.next)
	for _, name := range slices.Sorted(maps.Keys(s.jobs)) {
		if s.aside[name] == "" {
			j := s.job(name)
			s.shortenWaits(j, now)
			s.scheduleWake(j, now)
			s.closeOpened()
		}
	}
}

// shortenWaits keeps what should happen soon from waiting for as long as the clock was set back.
func (s *Shard) shortenWaits(j *shardJob, now time.Time) {
	now = now.UTC()
	if l := j.st.Lock; l != nil {
		j.st.Lock = &jobstate.LockState{Queue: l.Queue, Wanted: l.Wanted, RepeatAt: now}
		s.write(j)
	}
	if d := j.st.Drain; d != nil {
		j.st.Drain = &jobstate.Drain{Cluster: d.Cluster, Since: d.Since, RepeatAt: now}
		s.write(j)
	}
	if l := j.st.Links; l != nil && l.RetryAt.After(now) {
		l.RetryAt = now
		s.write(j)
	}
	for i := 0; j.def != nil && i < len(j.st.Active); i++ {
		s.shortenWait(j, &j.st.Active[i], now)
	}
}

func (s *Shard) shortenWait(j *shardJob, a *jobstate.Active, now time.Time) {
	start := now
	if a.IsRetry() {
		start = now.Add(j.backoff(a, &run.Outcome{}))
	}
	requested := a.Trigger.Manual() && a.Override.Timer() == ""
	hasOwnTime := !a.IsRetry() && !requested && !a.IsChild() && a.Due.Add(j.def.Jitter).After(now)
	if hasOwnTime || a.HasStarted() || !a.NotBefore.After(horizon(start)) {
		return
	}
	s.write(j)
	a.NotBefore, a.Ready = start, instant.Earliest(a.Ready, now)
	if recallable(a) {
		s.recall(j, a, run.ReasonUnclaimed, now)
	}
}
