package lint

import (
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/schedule"
)

const (
	// tellChanges is how many clock changes are reported. lookChanges is how
	// many are examined, which covers some ten years.
	tellChanges = 2
	lookChanges = 20
)

// clock finds due times that a clock change skips or repeats. Schedules that
// run every hour are not affected.
func (c *checker) clock(s *subject) {
	if len(s.fields) == 0 || s.fields[hour] == "*" || s.zone == time.UTC {
		return
	}
	if !s.changed {
		s.changed = true
		s.changes = s.clockChanges(c.now)
	}
	if len(s.changes) == 0 {
		return
	}
	w, _ := s.column(hour)
	if m, ok := s.column(minute); ok {
		w = word{s.Schedule[m.offset : w.offset+len(w.text)], m.offset}
	}
	c.foundIn(s, ClockChange, "schedule", w, fmt.Sprintf("daylight saving time in %s affects this schedule. %s", s.Timezone, strings.Join(s.changes, ". ")),
		"choose a time outside the clock change, or use timezone: UTC")
}

// clockChanges describes the next changes that affect the schedule.
func (f *facts) clockChanges(now time.Time) []string {
	var told []string
	at := now.In(f.zone)
	made := map[int]*schedule.Schedule{}
	for range lookChanges {
		_, end := at.ZoneBounds()
		if end.IsZero() || len(told) == tellChanges {
			break
		}
		if !end.After(at) { // Go can return it on 31 December of a leap year
			end = at.Add(24 * time.Hour)
		}
		at = end
		_, before := end.Add(-time.Second).Zone()
		_, after := end.Zone()
		shift := time.Duration(after-before) * time.Second
		if shift == 0 {
			continue
		}
		old := made[before]
		if old == nil {
			old = on(f.fields, time.FixedZone("", before))
			made[before] = old
		}
		if shift > 0 {
			told = append(told, f.skipped(old, end, shift)...)
		} else {
			told = append(told, f.repeated(old, end, -shift)...)
		}
	}
	return told
}

// skipped describes what happens to times that the clock skips at end.
func (f *facts) skipped(old *schedule.Schedule, end time.Time, shift time.Duration) []string {
	lost, ok := old.Next(end.Add(-time.Second))
	if !ok || !lost.Before(end.Add(shift)) {
		return nil
	}
	what := fmt.Sprintf("On %s, clocks skip %s and the job does not run at that time", end.Format(time.DateOnly), clockOf(lost))
	if due, ok := f.in().Next(end.Add(-time.Second)); ok && due.Equal(end) {
		what = fmt.Sprintf("On %s, clocks skip %s and the job runs at %s", end.Format(time.DateOnly), clockOf(lost), clockOf(end))
	}
	return []string{what}
}

// repeated describes what happens to times that occur twice around end.
func (f *facts) repeated(old *schedule.Schedule, end time.Time, shift time.Duration) []string {
	first, ok := old.Next(end.Add(-shift - time.Second))
	if !ok || !first.Before(end) {
		return nil
	}
	what := "the job runs only the first time"
	if again, ok := f.in().Next(end.Add(-time.Second)); ok && again.Before(end.Add(shift)) {
		what = "the job runs both times"
	}
	return []string{fmt.Sprintf("On %s, %s occurs twice and %s", end.Format(time.DateOnly), clockOf(first), what)}
}

// in returns the schedule in its own time zone.
func (f *facts) in() *schedule.Schedule {
	if f.local == nil {
		f.local = on(f.fields, f.zone)
	}
	return f.local
}

func clockOf(at time.Time) string {
	if at.Second() != 0 {
		return at.Format(time.TimeOnly)
	}
	return at.Format("15:04")
}
