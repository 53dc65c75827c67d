package schedule

import (
	"slices"
	"time"
)

// In returns s in another time zone.
func (s *Schedule) In(zone *time.Location) *Schedule {
	moved := *s
	moved.loc = zone
	if s.kind == kindList {
		entries := slices.Clone(*s.entries)
		for i, entry := range entries {
			entries[i] = entry.In(zone)
		}
		moved.entries = &entries
	}
	return &moved
}

// MovesWith reports whether s has other times of day once the offset of its zone has changed by shift. An hourly
// schedule does not if the shift is an hour, and @every and @at never do.
func (s *Schedule) MovesWith(shift time.Duration) bool {
	switch s.kind {
	case kindEvery, kindAt:
		return false
	case kindList:
		return slices.ContainsFunc(*s.entries, func(entry *Schedule) bool { return entry.MovesWith(shift) })
	case kindFields:
	}
	// The times stay if the shift is a multiple of the period after which the schedule repeats.
	switch {
	case s.spec.hour != everyHour:
		return shift != 0
	case s.spec.min != everySixty:
		return shift%time.Hour != 0
	case s.spec.sec != everySixty:
		return shift%time.Minute != 0
	}
	return false
}

// Moves is like MovesWith for one due time of s. In a list, that stays if any entry keeps it.
func (s *Schedule) Moves(due time.Time, shift time.Duration) bool {
	if s.kind != kindList {
		return s.MovesWith(shift)
	}
	return !slices.ContainsFunc(*s.entries, func(entry *Schedule) bool {
		next, ok := entry.Next(due.Add(-time.Second))
		return ok && next.Equal(due) && !entry.MovesWith(shift)
	})
}
