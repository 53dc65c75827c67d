package wallclock

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// accepted reports whether an operator has just said that the present time is right.
func (j Job) accepted(now time.Time) bool { return now.Sub(j.AcceptedAt).Abs() < jobstate.ClockSettles }

// returned reports whether the clock is back within a jump ahead that a scheduler has seen.
func (j Job) returned(now time.Time) bool {
	jump := j.State.Clock.Jump
	return jump.To.After(Horizon(now)) && !jump.From.After(Horizon(now))
}

// steppedBackExactly reports whether the clock has just stepped back by as much as it had jumped ahead.
func (j Job) steppedBackExactly(now time.Time) bool {
	back := jobstate.Jump{From: cmp.Or(j.Seen.Back.From, j.Seen.BackFrom), To: now}
	return j.returned(now) && reverses(back, j.State.Clock.Jump)
}

// wasAhead is the first rule. It reports whether a clock that has shown a time is known to have been ahead.
func (j Job) wasAhead(shown, now time.Time) bool {
	steppedBack := j.Seen.BackFrom.After(now) && !shown.After(Horizon(j.Seen.BackFrom))
	return steppedBack || j.returned(now) || j.accepted(now)
}

// reopens applies the rules to a period.
func (j Job) reopens(p jobstate.Period, now time.Time) bool {
	switch {
	case !p.To.After(now), p.Cause == jobstate.CauseTimedPause, !j.wasAhead(p.At, now):
		return false
	case j.accepted(now):
		return true
	case beforeJob(p): // a step back alone may be wrong, and the job may have run then under another name
		return j.returned(now)
	case p.Cause != jobstate.CauseMissed: // a pause that has lasted through both jumps decides again when the time comes
		return p.Skipped && j.Paused && j.steppedBackExactly(now)
	}
	return true
}

// beforeJob reports whether the job did not exist in p.
func beforeJob(p jobstate.Period) bool {
	ofEarlierRelease := p.Cause == jobstate.CauseMissed && p.From.IsZero()
	return p.Cause == jobstate.CauseNotApplied || ofEarlierRelease
}

// NeedsCorrection reports whether Correct has something to do.
func (j Job) NeedsCorrection(now time.Time) bool {
	st := j.State
	if !j.wasAhead(st.Through, now) {
		return false
	}
	return latestShown(st).After(Horizon(now)) || slices.ContainsFunc(st.Clock.Unstarted, func(p jobstate.Period) bool { return j.reopens(p, now) })
}

// WaitsUntil returns up to when the job passes over its due times because of a clock that may have been ahead, or zero.
func (j Job) WaitsUntil(now time.Time) time.Time {
	until := j.State.Through
	for _, p := range j.State.Clock.Unstarted {
		if p.Cause != jobstate.CauseTimedPause {
			until = instant.Latest(until, p.To)
		}
	}
	if j.Schedule == nil || j.Paused || !until.After(Horizon(now)) {
		return time.Time{}
	}
	due, ok := j.Schedule.Next(now)
	if !ok || due.After(until) {
		return time.Time{}
	}
	return until
}

// Correct moves the job back to the present time, and returns the periods to Reopen. Everything else stays decided.
func (j Job) Correct(now time.Time) (open []jobstate.Period) {
	st, reopens := j.State, func(p jobstate.Period) bool { return j.reopens(p, now) }
	open = without(st.Clock.Unstarted, func(p jobstate.Period) bool { return !reopens(p) })
	hasNotes := slices.ContainsFunc(st.Clock.Unstarted, func(p jobstate.Period) bool { return p.To.After(now) })
	if !hasNotes && j.accepted(now) && st.Through.Sub(now) > jobstate.ClockTrusted {
		open = append(open, unnoted(st, now))
	}
	for i := range open {
		open[i].From = instant.Latest(open[i].From, tickAfter(now))
	}
	notes := slices.Clone(st.Clock.Unstarted)
	for i, p := range notes {
		if reopens(p) { // the part that has passed stays noted, because this clock may still be ahead
			notes[i].To, notes[i].At = now.UTC(), now.UTC()
		}
	}
	st.Clock.Unstarted = without(notes, func(p jobstate.Period) bool { return p.To.Before(p.From) })
	rewind(st, now)
	st.ForgetWrongTimes(now)
	jumpedAgain := now.Sub(j.Seen.Ahead.To).Abs() < jobstate.ClockSettles && !j.Seen.Undone && !j.accepted(now)
	if jumpedAgain { // this clock may be ahead too, only by less
		st.Clock.Jump = j.Seen.Ahead
	}
	return open
}

// unnoted returns the time before the first known run in the future. A restore and releases up to 0.8 note no periods,
// and their jobs could otherwise wait for years.
func unnoted(st *jobstate.JobState, now time.Time) jobstate.Period {
	p := jobstate.Period{To: st.Through, At: now.UTC(), Skipped: true}
	for _, due := range st.KnownRuns {
		if due.After(now) {
			p.To = instant.Earliest(p.To, due.Add(-jobstate.Tick))
		}
	}
	return p
}

// rewind moves Through back to an instant, if it is later. What is decided stays so.
func rewind(st *jobstate.JobState, to time.Time) {
	if !to.Before(st.Through) {
		return
	}
	c := &st.Clock
	c.Reopened = undecided(st)
	c.Reached = instant.Latest(c.Reached, st.Through)
	st.Through = to.UTC()
	st.Floor = instant.Earliest(st.Floor, st.Through)
}

// undecided returns the parts of the reopened periods that have not been decided again.
func undecided(st *jobstate.JobState) []jobstate.Period {
	rest := without(st.Clock.Reopened, func(p jobstate.Period) bool { return !p.To.After(st.Through) })
	for i := range rest {
		rest[i].From = instant.Latest(rest[i].From, tickAfter(st.Through))
	}
	return rest
}

// CanReopen reports whether the state has room for another reopened period.
func (j Job) CanReopen() bool { return len(j.State.Clock.Reopened) < jobstate.MaxReopenedPeriods }

// Reopen makes the due times of p undecided, and forgets that they were skipped. It needs CanReopen.
func (j Job) Reopen(p jobstate.Period) {
	st := j.State
	rewind(st, p.From.Add(-jobstate.Tick))
	st.Clock.Reopened = j.joined(st.Clock.Reopened, p)
	st.Recent = slices.DeleteFunc(st.Recent, func(r jobstate.Summary) bool { return r.State == run.StateSkipped && p.Contains(r.Due) })
	if l := st.Links; l != nil {
		l.Lost = slices.DeleteFunc(slices.Clone(l.Lost), func(lost jobstate.Lost) bool { return p.Contains(lost.First()) })
	}
}

// Undo takes a correction back if the clock has returned to where it was before, and reports whether it has.
// The job must not catch up on the time before it existed.
func (j Job) Undo(now time.Time) (undone bool) {
	st := j.State
	if !j.Seen.Undone || j.Schedule == nil || !st.Rewound() || st.Through.After(Horizon(j.Seen.Ahead.From)) {
		return false
	}
	// A period that still lies ahead was reopened after another jump.
	passed := func(p jobstate.Period) bool { return !p.Skipped && !p.From.After(Horizon(j.Seen.Ahead.To)) }
	open := undecided(st)
	st.Clock.Reopened = without(st.Clock.Reopened, passed)
	for _, p := range open {
		if passed(p) {
			j.closeAgain(p, now)
		}
	}
	if !j.Seen.Repeats { // a clock that is ahead again and again must not postpone the deadlines each time
		restoreDeadlines(st.Watch, j.Seen)
	}
	return true
}

// closeAgain notes a reopened period as passed over. The part after the time to which the clock has returned stays open,
// because an earlier correction has reopened it, or because Correct would reopen it in each Step.
func (j Job) closeAgain(p jobstate.Period, now time.Time) {
	st, returnedTo := j.State, j.Seen.Ahead.To
	st.Clock.Jump = j.Seen.Ahead // the evidence on which it was reopened
	reachesFurther := p.To.After(Horizon(returnedTo))
	if !reachesFurther && !j.reopens(p, now) {
		j.note(p)
		return
	}
	if !p.From.After(returnedTo) && !returnedTo.After(now) {
		passed := p
		passed.To, p.From = returnedTo, tickAfter(returnedTo)
		j.note(passed)
	}
	st.Clock.Reopened = j.joined(st.Clock.Reopened, p)
}
