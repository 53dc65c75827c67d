package jobstate

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Zone has the offsets from UTC with which a job's due times were decided. A new owner compares them with its own time
// zone data. It is zero for a job in UTC, and if a release up to 0.12 has decided last.
type Zone struct {
	// Through is that of the state when it was written. Offset applied then, and NextOffset at the next due time.
	Through    time.Time     `json:"through"`
	Offset     time.Duration `json:"offset_ms"`
	NextOffset time.Duration `json:"next_offset_ms"`
	// Since is when Offset began to apply, or zero.
	Since time.Time `json:"since,omitzero"`
}

// ZoneChange says that other time zone data has moved the due times of a job. It is never changed in place.
type ZoneChange struct {
	// At is when the shard noticed that.
	At time.Time `json:"at"`
	// The job's schedule was decided with the earlier data from From up to Through.
	From    time.Time `json:"from,omitzero"`
	Through time.Time `json:"through"`
	// Shift is how much earlier the local time of Through comes now, and NextShift that of the next due time. They are
	// negative if it comes later.
	Shift     time.Duration `json:"shift_ms"`
	NextShift time.Duration `json:"next_shift_ms"`
	// Extra is the number of undecided local times that have moved to before Through. Those instants are decided
	// already, so they are due in the seconds after Through instead.
	Extra int `json:"extra,omitzero" bound:"small"`
}

// ExtraAfter returns the first of the Extra due times after an instant. c may be nil.
func (c *ZoneChange) ExtraAfter(t time.Time) (due time.Time, ok bool) {
	if c == nil {
		return time.Time{}, false
	}
	due = instant.Latest(t, c.Through).Truncate(time.Second).Add(time.Second)
	return due, due.Sub(c.Through) <= time.Duration(c.Extra)*time.Second
}

// Delay returns the period whose due times had not come with the earlier data when it changed. It is zero if there is
// none. c may be nil.
func (c *ZoneChange) Delay() run.Range {
	if c == nil || max(c.Shift, c.NextShift) <= 0 {
		return run.Range{}
	}
	return run.Range{From: c.At.Add(-max(c.Shift, c.NextShift)), To: c.At}
}

// DecidedLocally returns the instant that has the newest decided local time. It is Through, except while a ZoneChange
// takes effect.
func (st *JobState) DecidedLocally() time.Time {
	c := st.ZoneChange
	if c == nil {
		return st.Through
	}
	moved := c.Through.Add(-c.Shift)
	if st.Through.Equal(c.Through) {
		return moved
	}
	return instant.Latest(st.Through, moved)
}

// AddPlaceholders makes release 0.12 take due times for decided. It is called for the copy of a state that is written.
func (st *JobState) AddPlaceholders(dues []time.Time) {
	room := max(MaxRecent+maxReopened-len(st.Recent), 0)
	for _, due := range dues[:min(len(dues), room)] {
		st.Recent = append(st.Recent, Summary{ID: run.NewID(st.Job, due, ""), Due: due.UTC(), State: run.StateSkipped, Orphaned: true})
	}
}

// TidyZone is called for a state that was just read. It removes the placeholders, and a Zone that release 0.12 has kept
// unchanged while it went on deciding.
func (st *JobState) TidyZone() {
	var lastPlaceholder time.Time
	for _, r := range st.Recent {
		if isPlaceholder(r) {
			lastPlaceholder = instant.Latest(lastPlaceholder, r.Due)
		}
	}
	st.Recent = slices.DeleteFunc(st.Recent, isPlaceholder)
	written := st.Zone.Through
	if written.IsZero() || written.Equal(st.Through) {
		return
	}
	st.Zone, st.ZoneChange = Zone{}, nil
	// An upgrade soon after a rollback: 0.12 has passed over some placeholders, and the others are still decided.
	if lastPlaceholder.After(st.Through) && !st.Rescheduled.After(written) {
		st.ZoneChange = &ZoneChange{At: st.Through, Through: st.Through, Shift: st.Through.Sub(lastPlaceholder)}
	}
}

func isPlaceholder(r Summary) bool { return r.Orphaned && r.EndedAt.IsZero() }
