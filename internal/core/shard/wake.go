package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// Wake returns the time of the next decision that needs no input.
func (s *Shard) Wake() (time.Time, bool) {
	wake := instant.Sooner(s.store.Wake(), s.timers.Wake())
	return wake, !wake.IsZero()
}

// scheduleWake asks each layer when the shard must look at j again. It never does if j is set aside, or its
// definition cannot be read.
func (s *Shard) scheduleWake(j *store.Job, now time.Time) {
	var wake time.Time
	noDefinition := j.Def == nil && j.Unreadable
	if s.store.IsAside(j.Name) || noDefinition {
		s.store.Wakes.Set(j, wake)
		return
	}
	earlier := func(t time.Time) { wake = instant.Sooner(wake, t) }
	if j.Forgettable() {
		earlier(s.store.ForgetAt(j))
	}
	earlier(s.due.nextDecision(j))
	earlier(s.due.watchClock(j, now))
	earlier(s.due.nextLinkDecision(j))
	if j.State.Lock != nil {
		earlier(j.State.Lock.RepeatAt)
	}
	if j.State.Drain != nil {
		earlier(j.State.Drain.RepeatAt)
	}
	earlier(s.noticesWithTimers(j).SyncAt(now))
	earlier(nextAdjustmentEnd(j))
	earlier(s.reports.nextLate(j))
	next, admitted := s.runs.NextAdmission(j)
	earlier(next)
	awaitsAdmission := !admitted && j.State.HasWaiting()
	if awaitsAdmission || s.store.OtherZoneData[j.Name] != nil {
		earlier(now)
	}
	earlier(s.backfills.Wake(j, now))
	s.store.Wakes.Set(j, wake)
}

// decideDue decides about every job whose time has come, until the transaction
// is full. If a job has too many decisions for one Step, the next Step
// continues with it, after the jobs that have waited longer.
func (s *Shard) decideDue(now time.Time) {
	if !s.store.Loaded || s.store.Stopping {
		return
	}
	// Most due jobs add a run and an event. In a burst, append alone would allocate five times their size.
	due := s.store.Wakes.CountDue(0, store.MaxEffects/2, now)
	s.store.Out.Enqueue, s.store.Out.Events = slices.Grow(s.store.Out.Enqueue, due), slices.Grow(s.store.Out.Events, due)
	var unfinished []*store.Job
	for len(s.store.Wakes) > 0 && s.store.Wakes[0].Wake.Reached(now) && !s.store.Full() {
		j := s.store.Wakes[0]
		s.store.Open(j)
		turn, more := j.Wake, s.advance(j, now)
		s.scheduleWake(j, now)
		if j.Wake.Reached(now) && (!more || j.Wake <= turn) {
			unfinished = append(unfinished, j)
			s.store.Wakes.Remove(j)
		}
	}
	for _, j := range unfinished {
		s.store.Wakes.Set(j, now)
	}
}

// advance decides everything about j that is due at now. It stops and returns true before it would
// stage the runs of a second batch window, because other jobs may have earlier runs. Workers claim in
// the order of the queue, and after an outage a late run must not stand behind a lead of others.
func (s *Shard) advance(j *store.Job, now time.Time) (more bool) {
	s.due.followZoneData(j, now)
	s.due.followClock(j, now)
	s.due.endExpiredAdjustments(j, now, now)
	s.drains.repeat(j, now)
	s.reports.noteLate(j, now)
	s.due.advanceLinks(j, now)
	behind := j.Def != nil && s.due.decideCome(j, now)
	s.runs.Admit(j, now)
	if j.Def == nil || behind {
		return false
	}
	more = s.due.stageAhead(j, now)
	s.due.postpone(j, now)
	s.backfills.Advance(j, now)
	s.due.endSkip(j, now)
	return more
}

// checkClock takes the news about the clock, before any other input. It looks at all jobs if the clock is behind that
// of the last decision, also if an earlier owner has made that, or if an operator has accepted it.
func (s *Shard) checkClock(inputs []Input, now time.Time) {
	known, accepted := s.store.ClockSeen.BackFrom, false
	for _, in := range inputs {
		switch in := in.(type) {
		case ClockSeen:
			s.noteSuspended(in.Evidence.Skipped)
			s.store.ClockSeen, s.store.Outage.SteadySince = in.Evidence, now
		case Requested:
			accepted = accepted || acceptsClock(&in.Request, now)
		}
	}
	s.noteClockDelay(now)
	if accepted {
		s.store.ClockAcceptedAt = now
	}
	if !s.store.Loaded {
		// The clock may step back between the last step of the load and the next one.
		shown := instant.Latest(s.steppedAt, s.store.Outage.AliveAt)
		s.steppedAt = instant.Latest(shown, now.Round(0))
		return
	}
	last := s.steppedAt
	s.steppedAt = now.Round(0) // the monotonic clock does not jump
	setBack := last.After(wallclock.Horizon(now)) || s.store.ClockSeen.BackFrom.After(known)
	if !setBack && !accepted {
		return
	}
	s.store.Out.Checkpoint = true // the next owner must not find a time from the wrong future in the shard's record
	s.runs.ResetRates()
	for _, name := range s.store.Names() {
		if !s.store.IsAside(name) {
			j := s.store.Job(name)
			if j.Def == nil {
				s.store.WriteIf(j, s.store.Clock(j).NoteStepBack(now))
			}
			s.due.shortenWaits(j, now)
			s.scheduleWake(j, now)
			s.store.CloseOpened()
		}
	}
}

// acceptsClock reports whether r accepts the present time. A request that has waited for a scheduler may be about another clock.
func acceptsClock(r *run.Request, now time.Time) bool {
	const takes = 5 * time.Minute
	return r.Type == run.RequestAcceptClock && now.Sub(r.Due).Abs() < takes
}

// noteSuspended keeps a suspension or a jump of the clock from counting as time that the unfinished runs have taken.
func (s *Shard) noteSuspended(skipped jobstate.Jump) {
	if skipped == s.store.ClockSeen.Skipped {
		return
	}
	busy := store.Index{}
	for name, j := range s.store.All() {
		busy.Set(j, j.State != nil && !s.store.IsAside(name))
	}
	for _, j := range busy.Sorted() {
		s.store.WriteIf(j, s.store.Health(j).NoteSuspended(skipped))
	}
}
