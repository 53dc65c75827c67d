package localtime

import (
	"cmp"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// Parse reads a date with a year and a time of day, such as 2026-12-31 02:00. The time is in zone,
// unless the text ends with its own. Of a time that clocks show twice, it returns the first.
func Parse(text string, zone *time.Location) (at time.Time, ok bool) {
	words := split(text)
	if len(words) < 2 || len(words) > 3 {
		return time.Time{}, false
	}
	day, isDate := ParseDate(words[0])
	clock, isClock := ParseClock(words[1])
	if len(words) == 3 {
		zone = NamedZone(words[2], day.Add(clock), zone)
	}
	if !isDate || !isClock || zone == nil {
		return time.Time{}, false
	}
	first, _ := Instants(day.Add(clock), zone)
	return first, true
}

// NamesZone reports whether a text that Parse accepts ends with a time zone.
func NamesZone(text string) bool { return len(split(text)) == 3 }

// split returns the date, the time of day and the zone. A T can join the first two.
func split(text string) []string {
	words := strings.Fields(text)
	if len(words) > 0 && strings.Contains(words[0], ":") {
		return append(strings.Split(strings.ToUpper(words[0]), "T"), words[1:]...)
	}
	return words
}

// ParseDate returns the midnight in UTC of a date with a year.
func ParseDate(text string) (time.Time, bool) {
	for _, layout := range []string{time.DateOnly, "2006/1/2"} {
		if day, err := time.Parse(layout, text); err == nil {
			return day, true
		}
	}
	return time.Time{}, false
}

// ParseClock returns the time since midnight that a clock shows.
func ParseClock(text string) (time.Duration, bool) {
	for _, layout := range []string{time.TimeOnly, "15:04", "3:04PM", "3PM"} {
		if at, err := time.Parse(layout, strings.ToUpper(text)); err == nil {
			return at.Sub(time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC)), true
		}
	}
	return 0, false
}

// NamedZone returns the zone that an offset or a name stands for, or nil. Abbreviations are not
// unique, so it knows only those that UTC or a usual zone has within a day of near.
func NamedZone(name string, near time.Time, usual ...*time.Location) *time.Location {
	for _, layout := range []string{"Z07:00", "-0700", "-07"} {
		if at, err := time.Parse(layout, name); err == nil {
			_, offset := at.Zone()
			return time.FixedZone(name, offset)
		}
	}
	for _, zone := range append([]*time.Location{time.UTC}, usual...) {
		for _, days := range []int{-1, 1} {
			if short, offset := near.AddDate(0, 0, days).In(zone).Zone(); strings.EqualFold(short, name) {
				return time.FixedZone(short, offset)
			}
		}
	}
	zone, _ := tzdata.Load(cmp.Or(tzdata.Spelling(name), name)) // nil after an error
	return zone
}

// Instants returns the first and the last instant at which clocks in zone show wall, which
// is given in UTC. If they skip it, both are the end of the gap, as in schedules. time.Date
// leaves both cases unspecified.
func Instants(wall time.Time, zone *time.Location) (first, last time.Time) {
	withOffsetAt := func(at time.Time) (time.Time, bool) {
		_, offset := at.In(zone).Zone()
		candidate := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		_, actual := candidate.Zone()
		return candidate, actual == offset
	}
	first, early := withOffsetAt(wall.AddDate(0, 0, -1))
	last, late := withOffsetAt(wall.AddDate(0, 0, 1))
	switch {
	case early && late:
		return first, last
	case early:
		return first, first
	case late:
		return last, last
	}
	change, _ := first.ZoneBounds()
	return change, change
}
