package wallclock

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Job is a job as its shard knows it. Its methods change the state, which the shard must then write.
type Job struct {
	State *jobstate.JobState
	// Schedule is nil if the job has no due times, or is deleted.
	Schedule *schedule.Schedule
	// Earlier is nil unless runs were waiting when the schedule last changed.
	Earlier *EarlierSchedule
	// Paused says that a request or the definition pauses the job, and PausedUntil when that ends by itself.
	Paused      bool
	PausedUntil time.Time

	Seen *Evidence
	// AcceptedAt is when an operator has last accepted the shard's time, or zero.
	AcceptedAt time.Time
}

// EarlierSchedule has made all runs that are due between two instants. If they are skipped one by one after an
// edit, only that schedule can tell that they are adjacent.
type EarlierSchedule struct {
	Times    *schedule.Schedule
	From, To time.Time
}

// NoteCatchUp is called before the due times from first on are decided as missed.
func (j Job) NoteCatchUp(first, now time.Time) {
	continues := now.Sub(j.State.Clock.CaughtUp).Abs() < admission.Grace // a long catch-up takes several steps
	j.State.Clock.CaughtUp = now.UTC()
	if !continues {
		j.NoteNotDue(first.Add(-jobstate.Tick), now)
	}
}

// NoteNotDue notes that the job had no due time between Through and until. An edit may give it some.
func (j Job) NoteNotDue(until, now time.Time) {
	cause := jobstate.CauseMissed
	if isNew := j.State.Version == ""; isNew {
		cause = jobstate.CauseNotApplied
	}
	st, ahead := j.State, j.Seen.Ahead
	// If the job was waiting for the clock, the jump has corrected one that was behind.
	if now.Sub(ahead.To).Abs() < jobstate.ClockSettles && !st.Through.After(Horizon(ahead.From)) {
		st.Clock.Jump = ahead
	}
	j.notePassed(until, now, cause)
}

// NoteUnknown notes that the due times after Through are passed over because the events are lost. Only an operator can reopen them.
func (j Job) NoteUnknown(until time.Time) { j.notePassed(until, until, jobstate.CauseOther) }

// notePassed notes the undecided time up to until.
func (j Job) notePassed(until, now time.Time, cause jobstate.Cause) {
	st := j.State
	rest := jobstate.Period{To: until}
	if decided := instant.Latest(st.Through, st.Clock.Reached); !decided.IsZero() {
		rest.From = tickAfter(decided)
	}
	for _, open := range append(undecided(st), rest) {
		p := jobstate.Period{From: open.From.UTC(), To: instant.Earliest(open.To, until).UTC(), At: now.UTC(), Cause: cause}
		for id, due := range st.KnownRuns { // they were staged before an edit
			if p.Contains(due) && id == run.NewID(st.Job, due, "") {
				p.From = due.Add(jobstate.Tick).UTC()
			}
		}
		if !p.To.Before(p.From) {
			j.note(p)
		}
	}
}

// NoteSkip notes the due times that ev skips if a jump or an outage has passed over them. It reports whether it has.
func (j Job) NoteSkip(ev *run.Event, now time.Time) (noted bool) {
	st := j.State
	p := jobstate.Period{From: ev.Due.UTC(), To: instant.Latest(ev.Due, ev.Through).UTC(), At: now.UTC(), Skipped: true}
	// A dependant may only get its answers after a restart with the right time, which is before CaughtUp.
	inCatchUp := !p.From.After(st.Clock.CaughtUp) && now.Sub(st.Clock.CaughtUp) < jobstate.ClockSettles
	stagedInVain := run.Reason(ev.Reason).Is(run.ReasonMissed, run.ReasonStartDeadline, run.ReasonPaused) && j.wasPassed(p, now)
	// A clock that was ahead has made the run, and the job may be created again or resumed before its due time.
	skippedEarly := run.Reason(ev.Reason).Is(run.ReasonDeleted, run.ReasonPaused) && ev.Run != "" && p.To.After(Horizon(now))
	passedOver := inCatchUp || stagedInVain || skippedEarly
	chosen := ev.State == run.StateCancelled || ev.Reason == run.ReasonSkipRequested || ev.Reason == run.ReasonCancelled
	if !passedOver || chosen || j.mayHaveRun(ev, p) {
		return false
	}
	p.At = instant.Latest(p.At, p.To)
	switch {
	case ev.Due.Before(j.PausedUntil):
		p.Cause = jobstate.CauseTimedPause
	case !j.Paused && ev.Reason != run.ReasonPaused:
		p.Cause = jobstate.CauseMissed
	}
	j.note(p)
	return true
}

// wasPassed reports whether the time has passed p by more than a delay explains. A run that was made during
// one jump may be due only seconds before the end of the next, so a jump that was seen counts too.
func (j Job) wasPassed(p jobstate.Period, now time.Time) bool {
	if now.Sub(p.To) > jobstate.ClockTolerance {
		return true
	}
	return j.Seen.Ahead.From.Before(p.From) && !j.Seen.Ahead.To.Before(p.To)
}

// OpenForNewJob is called when a job is created. If a clock was ahead, a deleted job of the same name has passed over future periods
// in which it did not exist. That says nothing about this job, so they need no evidence. OpenForNewJob returns the periods to Reopen.
func (j Job) OpenForNewJob(since, now time.Time) (open []jobstate.Period) {
	notes := slices.Clone(j.State.Clock.Unstarted)
	for i, p := range notes {
		if !beforeJob(p) || p.Skipped || !p.To.After(Horizon(now)) {
			continue
		}
		p.From = instant.Latest(p.From, tickAfter(since))
		open = append(open, p)
		notes[i].To, notes[i].At = since.UTC(), now.UTC()
	}
	j.State.Clock.Unstarted = without(notes, func(p jobstate.Period) bool { return p.To.Before(p.From) })
	return open
}

// NoteCreated is called after OpenForNewJob, when its periods are reopened.
func (j Job) NoteCreated() {
	reopened := slices.Clone(j.State.Clock.Reopened)
	for i := range reopened { // the job exists in them now, so Undo must not pass over them
		reopened[i].Skipped = true
	}
	j.State.Clock.Reopened = reopened
}

// NoteRecreated is called when a deleted job is created again, or may have been. If a clock was ahead, its predecessor has passed over future
// periods without a record, because it had no due times in them. It returns those that have some now, which the caller must record as skipped.
func (j Job) NoteRecreated(since, now time.Time) (skipped []run.Range) {
	for _, p := range j.State.Clock.Unstarted {
		passedOver := p.Cause == jobstate.CauseMissed || p.Cause == jobstate.CauseNotApplied
		unrecorded := !p.Skipped && passedOver && p.To.After(Horizon(now))
		if j.Schedule == nil || !unrecorded || j.reopens(p, now) {
			continue
		}
		first, ok := j.Schedule.Next(instant.Latest(since, p.From.Add(-jobstate.Tick)))
		if ok && p.Contains(first) {
			p.From, p.Skipped = first.UTC(), true
			j.NoteRepeat(p.Range())
			j.note(p)
			skipped = append(skipped, p.Range())
		}
	}
	return skipped
}

// NoteStepBack keeps the evidence of a step back for a deleted job, and reports whether it needs it. The job is only
// corrected when it is created again, perhaps by a scheduler that has seen nothing.
func (j Job) NoteStepBack(now time.Time) (noted bool) {
	seen := j.Seen.BackFrom.After(Horizon(now))
	if !seen || len(j.State.Clock.Unstarted) == 0 || j.returned(now) || !j.NeedsCorrection(now) {
		return false
	}
	j.State.Clock.Jump = jobstate.Jump{From: now.UTC(), To: j.Seen.BackFrom}
	return true
}

// NoteResume is called when the job is resumed. If a clock that was ahead has ended its timed pause, the skips
// of that pause are no longer wanted.
func (j Job) NoteResume() {
	all := slices.Clone(j.State.Clock.Unstarted)
	for i := range all {
		if all[i].Cause == jobstate.CauseTimedPause {
			all[i].Cause = jobstate.CauseOther
		}
	}
	j.State.Clock.Unstarted = all
}

func (j Job) mayHaveRun(ev *run.Event, p jobstate.Period) bool {
	st := j.State
	coversEarlyRuns := st.Rewound() && ev.Run == "" && ev.Count == 0 && st.Clock.UndecidedUntil(p.From, p.To).Before(p.To)
	decidedAgain := ev.Type == run.EventEnded && ev.Reason == run.ReasonEdited
	inBackfill := slices.ContainsFunc(st.Backfills, func(b jobstate.Backfill) bool {
		return !b.Progress.From.After(p.To) && !b.Progress.To.Before(p.From)
	})
	return coversEarlyRuns || decidedAgain || inBackfill || ev.HostResults != nil || st.HasRunIn(p.Range(), ev.Run)
}

// NoteRepeat keeps due times from being reopened, because a backfill or a requeue runs them.
func (j Job) NoteRepeat(dues run.Range) {
	if dues.To.Before(dues.From) {
		return
	}
	if j.Earlier != nil { // they may lie between its due times
		j.Earlier.To = time.Time{}
	}
	var kept []jobstate.Period
	for _, p := range j.State.Clock.Unstarted {
		before, after := p, p
		before.To = instant.Earliest(p.To, dues.From.Add(-jobstate.Tick).UTC())
		after.From = instant.Latest(p.From, tickAfter(dues.To))
		kept = append(kept, before, after)
	}
	j.keep(without(kept, func(p jobstate.Period) bool { return p.To.Before(p.From) }))
}

func (j Job) note(p jobstate.Period) { j.keep(j.joined(j.State.Clock.Unstarted, p)) }

// joined returns a copy of all that ends with p, joined with its neighbours.
func (j Job) joined(all []jobstate.Period, p jobstate.Period) (joined []jobstate.Period) {
	for _, old := range all {
		switch {
		case j.adjacent(old, p):
			p.From = old.From
		case j.adjacent(p, old):
			p.To = old.To
		default:
			joined = append(joined, old)
		}
	}
	return append(joined, p)
}

// adjacent reports whether two periods are alike, and no due time is between them.
func (j Job) adjacent(earlier, later jobstate.Period) bool {
	alike := earlier.Skipped && later.Skipped && earlier.Cause == later.Cause && later.At.Sub(earlier.At).Abs() < jobstate.ClockSettles
	times := j.scheduleBetween(earlier.To, later.From)
	if !alike || times == nil {
		return false
	}
	next, ok := times.Next(earlier.To)
	return ok && next.Equal(later.From)
}

// scheduleBetween returns the only schedule that has applied between two instants, or nil if that is not known.
func (j Job) scheduleBetween(from, to time.Time) *schedule.Schedule {
	st, e := j.State, j.Earlier
	// An edit in a wrong future says nothing about a period that was reopened after it.
	reopenedSince := st.Floor.Before(from) && slices.ContainsFunc(st.Clock.Reopened, func(p jobstate.Period) bool {
		return p.Contains(from) && p.Contains(to)
	})
	neverSetBack := st.Clock.Reached.IsZero()
	switch {
	case e != nil && neverSetBack && e.From.Before(from) && to.Before(e.To):
		return e.Times
	case reopenedSince, st.Rescheduled.Before(from):
		return j.Schedule
	}
	return nil
}

func without(all []jobstate.Period, unwanted func(jobstate.Period) bool) []jobstate.Period {
	return slices.DeleteFunc(slices.Clone(all), unwanted)
}

// tickAfter returns where the period after an instant begins. Clocks are finer than a Tick, and adding one
// to 11:59:59.9995 would leave out the due time at noon.
func tickAfter(t time.Time) time.Time { return t.Truncate(jobstate.Tick).Add(jobstate.Tick).UTC() }
