package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/shard/timers"
)

// States calls each with the state of every job, in no particular order.
func (s *Shard) States(each func(jobstate.JobState)) {
	for _, j := range s.store.All() {
		s.store.Open(j)
		st := jobstate.Snapshot(*j.State)
		st.Aside = s.store.WhyAside(j.Name)
		each(st)
		s.store.CloseOpened()
	}
}

// Jobs returns the number of jobs.
func (s *Shard) Jobs() int { return s.store.Len() }

// Unfinished returns the number of unfinished runs.
func (s *Shard) Unfinished() int { return s.store.Active.Runs }

// Waiting returns the number of runs that no queue can take, by the label of their reason.
func (s *Shard) Waiting() map[string]int { return s.runs.CountWaiting() }

// Drains returns the drained workers that this shard remembers, in no particular order.
func (s *Shard) Drains() []member.Drain { return s.drains.list() }

// Saved reports whether a new owner would have nothing to replay, once the effects so far are committed.
func (s *Shard) Saved() bool { return s.store.Saved() }

// ClockWait returns how many jobs wait because the clock is behind their last decision, and until when.
func (s *Shard) ClockWait() member.ClockWait {
	if len(s.due.awaitClock) == 0 {
		return member.ClockWait{}
	}
	return member.ClockWait{Jobs: len(s.due.awaitClock), Until: s.due.awaitUntil}
}

// Timers counts the timers of the shard. It can do so before they are loaded.
func (s *Shard) Timers(now time.Time) timers.Counts { return s.timers.Count(now) }

// HasTimers reports whether a job of the shard has timers, or may get some.
func (s *Shard) HasTimers() bool { return s.timers.InUse() }

// TimersBusy reports whether the shard has yet to apply requests. The shell gives it no more until it has.
func (s *Shard) TimersBusy() bool { return s.timers.Busy() }

// TimersQueued reports whether due timers wait for runs to end. The shell then reads reports sooner.
func (s *Shard) TimersQueued() bool { return s.timers.AnyQueued() }

// TimersDue returns the next AsOf with which a timer could fire, or zero.
func (s *Shard) TimersDue() time.Time { return s.timers.Due() }

// LateStarts counts the starts after since that were announced too late to count, and were not given back.
// Each may have run twice. The difference of two counters would not do: a scheduler that dies between
// a start and its return takes the second increment with it.
func (s *Shard) LateStarts(since time.Time) int { return s.tracker.LateStarts(since) }

// Unheard returns the workers for which the next membership snapshots need a Search.
func (s *Shard) Unheard() []string { return s.tracker.Unheard() }
