package store

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// A state says with which offsets from UTC it was decided, so that a new owner notices if its time zone data differs.
// due_zones.go in package shard says what follows from that.

// OffsetAt returns how far a zone is ahead of UTC at an instant.
func OffsetAt(zone *time.Location, at time.Time) time.Duration {
	_, seconds := at.In(zone).Zone()
	return time.Duration(seconds) * time.Second
}

func (j *Job) hasLocalTimes() bool { return j.Schedule != nil && j.Schedule.Location() != time.UTC }

// offsets returns the offsets of a zone at through, and at the due time of j after it.
func (j *Job) offsets(zone *time.Location, through time.Time) jobstate.Zone {
	next, _ := j.Schedule.Next(through)
	since, _ := through.In(zone).ZoneBounds()
	if since.Unix() < 0 { // records hold no earlier instant
		since = time.Time{}
	}
	return jobstate.Zone{Through: through.UTC(), Offset: OffsetAt(zone, through), NextOffset: OffsetAt(zone, cmp.Or(next, through)), Since: since.UTC()}
}

// NoteZone records that the state of j agrees with the time zone data of this process.
func (j *Job) NoteZone() {
	j.State.Zone = jobstate.Zone{}
	if j.hasLocalTimes() {
		j.State.Zone = j.offsets(j.Schedule.Location(), j.State.Through)
	}
}

// knowsZone reports whether NoteZone would be true. During a load, j may still have an old definition.
func (s *Store) knowsZone(j *Job) bool {
	return s.Loaded && j.Def != nil && s.OtherZoneData[j.Name] == nil
}

// zoneNeedsWrite reports whether the written state of j would mislead a new owner that only replays the events since.
func (s *Store) zoneNeedsWrite(j *Job) bool {
	if !j.hasLocalTimes() || !s.knowsZone(j) {
		return false
	}
	written := j.State.Zone
	if written.Through.Equal(j.State.Through) {
		return false
	}
	current := j.offsets(j.Schedule.Location(), j.State.Through)
	sameOffsets := written.Offset == current.Offset && written.NextOffset == current.NextOffset
	return written.Through.IsZero() || !sameOffsets || len(s.repeatedByRollback(j)) > 0
}

// CheckZone is called for each definition of j that an earlier owner has handled. It lists j in OtherZoneData if that
// owner had other due times.
func (s *Store) CheckZone(j *Job) {
	shift, nextShift := s.ZoneShift(j)
	moved := j.Schedule != nil && j.Schedule.MovesWith(cmp.Or(shift, nextShift))
	s.OtherZoneData.Set(j, moved)
}

// ZoneShift returns how much earlier than for the last owner the local time of Through comes, and that of the next due
// time.
func (s *Store) ZoneShift(j *Job) (shift, nextShift time.Duration) {
	st := j.State
	if !j.hasLocalTimes() || st.Version == "" {
		return 0, 0
	}
	if !st.Zone.Through.IsZero() {
		return j.shiftFrom(st.Zone)
	}
	gap := s.Gaps.At(st.Through)
	if gap != nil && gap.Reason != run.GapMoving { // a restore has set Through, and no owner
		return 0, 0
	}
	// A release up to 0.12 has decided last.
	shift, nextShift = j.shiftFrom(j.offsets(s.previousZone(j), st.Through))
	if HasDueTime(j.Schedule, st.Through.Add(-shift)) || !j.ranAtThrough() {
		return shift, nextShift
	}
	// The last run proves that it had other data than expected, through --zones.
	shift = j.distanceFromDueTime()
	return shift, shift
}

func (j *Job) shiftFrom(earlier jobstate.Zone) (shift, nextShift time.Duration) {
	current := j.offsets(j.Schedule.Location(), earlier.Through)
	return current.Offset - earlier.Offset, current.NextOffset - earlier.NextOffset
}

// ranAtThrough reports whether Through is a due time of the present schedule of j that has become a run.
func (j *Job) ranAtThrough() bool {
	st := j.State
	sameSchedule := st.Through.After(st.Floor) && st.Through.After(st.Rescheduled)
	return sameSchedule && st.Knows(run.NewID(j.Name, st.Through, ""))
}

// distanceFromDueTime returns how long after the nearest due time of j Through is. It is zero if that is further than
// any correction of a zone.
func (j *Job) distanceFromDueTime() time.Duration {
	const longest = 3 * time.Hour
	through, times := j.State.Through, past.DueTimes{Schedule: j.Schedule}
	distance := through.Sub(times.Next(through.Add(-jobstate.Tick)))
	sincePrevious := through.Sub(times.Previous(through))
	if sincePrevious < distance.Abs() {
		distance = sincePrevious
	}
	if distance.Abs() > longest {
		return 0
	}
	return distance
}

// previousZone returns the zone of j as release 0.12 has it.
func (s *Store) previousZone(j *Job) *time.Location {
	zone := j.Schedule.Location()
	previous, known := s.previousZones[zone.String()]
	if !known {
		previous, _ = tzdata.Previous().Load(zone.String()) // nil if the zone is new
		s.previousZones[zone.String()] = previous
	}
	return cmp.Or(previous, zone)
}

// RepeatsLocalTime reports whether a due time was decided at an earlier instant, before the time zone data changed. A
// follower leaves that to the job that it follows, which may have had the new data sooner.
func (j *Job) RepeatsLocalTime(due time.Time) bool {
	c := j.State.ZoneChange
	if c == nil || c.Shift >= 0 || j.Follows() {
		return false
	}
	earlier := due.Add(c.Shift)
	decided := earlier.After(c.From) && !earlier.After(c.Through)
	return decided && due.After(c.Through) && j.Schedule.Moves(due, c.Shift)
}

// repeatedByRollback returns the due times after Through that release 0.12 has for local times that are decided. It
// knows nothing of Zone, so after a rollback it would run 09:00 in Vancouver again.
func (s *Store) repeatedByRollback(j *Job) (dues []time.Time) {
	if !j.hasLocalTimes() {
		return nil
	}
	through, previous := j.State.Through, s.previousZone(j)
	shift := OffsetAt(j.Schedule.Location(), through) - OffsetAt(previous, through)
	last := j.State.DecidedLocally().Add(shift)
	if !last.After(through) || !j.Schedule.MovesWith(cmp.Or(shift, last.Sub(through))) {
		return nil
	}
	times := j.Schedule.In(previous)
	for due, ok := times.Next(through); ok && !due.After(last); due, ok = times.Next(due) {
		// With --zones, 0.12 has the same data, and would run what this owner is about to skip.
		repeats := times.Moves(due, shift) || j.RepeatsLocalTime(due)
		if repeats && !j.State.Knows(run.NewID(j.Name, due, "")) {
			dues = append(dues, due)
		}
	}
	return dues
}

// KeepEarlierOffset records the due times that j has had with the earlier time zone data, which c is about.
// old has its schedule with the offset that applied at Through.
func (s *Store) KeepEarlierOffset(j *Job, c *jobstate.ZoneChange, old Definition) {
	st, zone := j.State, j.Schedule.Location().String()
	since := st.Zone.Since
	if st.Zone.Through.IsZero() { // a release up to 0.12 has decided last
		since = j.offsets(s.previousZone(j), st.Through).Since
	}
	from := st.ScheduledSince()
	if had := j.dueTimesWith(old).Keep(from, st.Through); len(had) > 0 { // it includes the due time before the first run
		from = had[0].After
	}
	kept := j.DueTimes().Keep(from, st.Through)
	st.Past = st.Earlier().Until(st.Through).With(kept...).WithOffset(zone, OffsetAt(old.Schedule.Location(), st.Through), since)

	// The local times that come again are skipped, and the extra ones are due in consecutive seconds.
	repeated := past.Period{After: st.Through, Until: st.Through.Add(-c.Shift)}
	extra := past.Period{After: st.Through, Until: st.Through.Add(time.Duration(c.Extra) * time.Second)}
	extra.Timing = job.Timing{Schedule: "@every 1s", Timezone: zone}
	st.Past = st.Past.With(repeated, extra)
}

// hadDueTime reports whether a due time that the schedule of j lacks is one of its ZoneChange. A run that was staged
// before the change has such a due time.
func (j *Job) hadDueTime(due time.Time) bool {
	c := j.State.ZoneChange
	if c == nil {
		return false
	}
	if !due.After(c.Through) {
		return HasDueTime(j.Schedule, due.Add(-c.Shift))
	}
	extra, ok := c.ExtraAfter(due.Add(-jobstate.Tick))
	return ok && extra.Equal(due)
}
