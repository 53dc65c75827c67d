package store

import (
	"reflect"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/past"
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

// DueTimes returns the due times that the job has and has had.
func (j *Job) DueTimes() past.DueTimes { return j.dueTimesWith(j.Definition) }

func (j *Job) dueTimesWith(d Definition) past.DueTimes {
	return past.DueTimes{Schedule: d.Schedule, Except: d.Exclusions}.With(j.State.Earlier(), j.compiler)
}

// KeepPast is called when j has got a new definition or timing. It records the due times that old has given up to an instant.
func (j *Job) KeepPast(old Definition, until time.Time) {
	before, after := j.dueTimesWith(old), j.DueTimes()
	if reflect.DeepEqual(before.Rules(), after.Rules()) {
		return
	}
	kept := before.Keep(j.State.ScheduledSince(), until)
	j.State.Past = j.State.Earlier().Until(until)
	if !before.Agree(after, kept) {
		j.State.Past = j.State.Past.With(kept...)
	}
}

// WasDue is like Schedules, but also knows the earlier schedules.
func (j *Job) WasDue(due time.Time) bool { return j.Schedules(due) || j.DueTimes().Has(due) }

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

// NextOf returns the next due time of b.
func (j *Job) NextOf(b *jobstate.Backfill) (time.Time, bool) {
	if j.Def == nil || j.AwaitsTiming() || b.Progress.Phase == run.PhaseCancelled {
		return time.Time{}, false
	}
	times := j.DueTimes()
	for _, part := range b.Ranges {
		if !part.To.After(b.Progress.Through) {
			continue
		}
		due := times.Next(instant.Latest(part.From.Add(-1), b.Progress.Through))
		if !due.IsZero() && !due.After(instant.Earliest(part.To, b.Progress.To)) {
			return due, true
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
