package store

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Next returns the first undecided due time.
func (j *Job) Next() (time.Time, bool) {
	if j.Schedule == nil {
		return time.Time{}, false
	}
	return j.NextAfter(j.State.Through)
}

// NextAfter returns the first undecided due time after an instant that is not before Through. It is in UTC,
// because records cannot hold the seconds of an offset.
func (j *Job) NextAfter(t time.Time) (time.Time, bool) {
	if due, ok := j.State.ZoneChange.ExtraAfter(t); ok {
		return due, true
	}
	for {
		due, ok := j.Schedule.Next(t)
		until, decided := j.State.Clock.DecidedUntil(due)
		if !ok || !decided {
			return due.UTC(), ok
		}
		t = until
	}
}

// DueTimes returns the due times that the job's calendars and blackouts leave.
func (j *Job) DueTimes() needs.DueTimes {
	return needs.DueTimes{Schedule: j.Schedule, Except: j.Exclusions}
}

// Schedules reports whether the job's schedule contains the due time, or did so before the time zone data changed.
func (j *Job) Schedules(due time.Time) bool {
	if j.Schedule == nil {
		return false
	}
	return HasDueTime(j.Schedule, due) || j.hadDueTime(due)
}

// HasDueTime reports whether a schedule contains the due time.
func HasDueTime(s *schedule.Schedule, due time.Time) bool {
	named, ok := s.Next(due.Add(-time.Nanosecond))
	return ok && named.Equal(due)
}

// maxPassed is the maximum number of due times that are passed over at a time.
const maxPassed = 1000

// NextOf returns the next due time of b. It leaves out those that calendars and
// blackouts exclude, unless more than maxPassed of them follow each other.
func (j *Job) NextOf(b *jobstate.Backfill) (time.Time, bool) {
	if j.Schedule == nil || b.Progress.Phase == run.PhaseCancelled {
		return time.Time{}, false
	}
	for _, part := range b.Ranges {
		if !part.To.After(b.Progress.Through) {
			continue
		}
		due, ok := j.Schedule.Next(instant.Latest(part.From.Add(-1), b.Progress.Through))
		for walked := 0; ok && !due.After(instant.Earliest(part.To, b.Progress.To)); walked++ {
			if j.Exclusions.Reason(due) == "" || walked == maxPassed {
				return due, true
			}
			due, ok = j.Schedule.Next(due)
		}
	}
	return time.Time{}, false
}

// Follows reports whether j has the due times of its first need.
func (j *Job) Follows() bool { return j.Def != nil && j.Def.Follows() != "" }

// Inherits reports whether the state of j has the timing of the job that its definition follows.
func (j *Job) Inherits() bool {
	l := j.State.Links
	return j.Follows() && l != nil && l.Follows && l.Timing != nil && l.Needs[0].Job == j.Def.Needs[0].Job
}

// AwaitsTiming reports whether j does not know its due times yet, because the job that it follows has not told.
func (j *Job) AwaitsTiming() bool { return j.Follows() && !j.Inherits() }

// Zone returns the name of the time zone of j, which may be inherited. Empty means UTC.
func (j *Job) Zone() string {
	switch {
	case j.Schedule != nil:
		return j.Schedule.Location().String()
	case j.Inherits():
		return j.State.Links.Timing.Timezone
	}
	return j.Def.Timezone
}

// Inherit gives j the due times of the job that it follows. It has none if this release cannot
// read that schedule.
func (s *Store) Inherit(j *Job) {
	if j.Inherits() {
		timing := j.State.Links.Timing
		j.Schedule, j.Exclusions, _ = s.Compiler.Inherit(j.Def, timing.Timing, slices.Concat(timing.Excluded, j.holidaysOfOldBackfills()))
	}
}
