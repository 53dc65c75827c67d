package shard

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Other time zone data is like an edit of the schedule, except that the job goes on from the local time that it had
// reached. If 09:00 has moved from 08:00 to 09:00 UTC and has run, it is skipped. If it has moved from 17:00 to 16:00
// UTC and the data changes at 16:30, it runs at once.

// maxExtra limits ZoneChange.Extra. It is enough for a job that is due each minute and a shift of an hour.
const maxExtra = 100

// followZoneData adjusts the state of j if the last owner had other time zone data. It is called before anything is
// decided about the due times of j, and usually does nothing.
func (dt *dueTimes) followZoneData(j *store.Job, now time.Time) {
	if dt.store.OtherZoneData[j.Name] == nil {
		return
	}
	delete(dt.store.OtherZoneData, j.Name)
	if j.Schedule == nil { // the job was deleted since
		return
	}
	dt.store.Write(j)
	st := j.State
	shift, nextShift := dt.store.ZoneShift(j)
	change := &jobstate.ZoneChange{
		At: now.UTC(), From: instant.Latest(st.Created.At, st.Rescheduled), Through: st.Through.UTC(),
		Shift: shift + st.Through.Sub(st.DecidedLocally()), NextShift: nextShift, // a rollback can undo a change that has not taken effect
	}
	if st.ZoneChange != nil { // Rescheduled is then that of the last change
		change.From = st.ZoneChange.From
	}
	change.Extra = countExtra(j, change)

	if shift != 0 {
		old := j.Definition
		offset := store.OffsetAt(j.Schedule.Location(), st.Through) - shift
		old.Schedule = j.Schedule.In(time.FixedZone("earlier data", int(offset.Seconds())))
		dt.store.KeepEarlierOffset(j, change, old)
		dt.noteRescheduled(j, old.Schedule, st.Through)
		dt.noteNewDueTimes(j, old, st.Through)
		st.Floor = st.Through
	}
	if change.Shift < 0 {
		dt.store.Health(j).NoteRepeated(run.Range{From: change.Through.Add(jobstate.Tick), To: change.Through.Add(-change.Shift)})
	}
	moveSkip(j, cmp.Or(nextShift, shift))
	st.ZoneChange = change
	j.NoteZone()
}

// countExtra returns the Extra of a change. The extra due times must end before the next one of the schedule.
func countExtra(j *store.Job, c *jobstate.ZoneChange) (extra int) {
	room := maxExtra
	if next, ok := j.Schedule.Next(c.Through); ok {
		room = min(room, int((next.Sub(c.Through)-jobstate.Tick)/time.Second))
	}
	due, ok := j.Schedule.Next(c.Through.Add(-c.Shift))
	for ; ok && !due.After(c.Through) && extra < room; due, ok = j.Schedule.Next(due) {
		if j.Schedule.Moves(due, c.Shift) {
			extra++
		}
	}
	return extra
}

// moveSkip keeps a requested skip at its local time.
func moveSkip(j *store.Job, shift time.Duration) {
	skip := j.State.Adjustments.Skip
	if !skip.After(j.State.Through) || !j.Schedule.Moves(skip, shift) {
		return
	}
	firstExtra := j.State.Through.Truncate(time.Second).Add(time.Second)
	j.State.Adjustments.Skip = instant.Latest(skip.Add(-shift), firstExtra).UTC()
}
