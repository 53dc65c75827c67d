package dates

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// The years that a calendar may contain. Four digits can express the last one.
const (
	FirstYear = 1900
	LastYear  = 9999
)

// SecondsPerDay is the length of a day in UTC.
const SecondsPerDay = 24 * 60 * 60

// Day is a date, as days since 1970-01-01.
type Day int32

// DayOf returns the day of a date.
func DayOf(year int, month time.Month, dom int) Day {
	return Day(time.Date(year, month, dom, 0, 0, 0, 0, time.UTC).Unix() / SecondsPerDay)
}

// LocalDay returns the date in at's time zone.
func LocalDay(at time.Time) Day {
	_, offset := at.Zone()
	local := at.Unix() + int64(offset)
	d := local / SecondsPerDay
	if local%SecondsPerDay < 0 {
		d--
	}
	return Day(d)
}

// Time returns the start of d in UTC.
func (d Day) Time() time.Time { return time.Unix(int64(d)*SecondsPerDay, 0).UTC() }

func (d Day) String() string { return d.Time().Format(time.DateOnly) }

// ParseDay parses a date such as 2026-12-24.
func ParseDay(text string) (d Day, ok bool) {
	at, err := time.Parse(time.DateOnly, text)
	if err != nil || at.Year() < FirstYear {
		return 0, false
	}
	return DayOf(at.Date()), true
}

// Range is a range of dates that includes both ends.
type Range struct{ First, Last Day }

func (s Range) String() string {
	if s.First == s.Last {
		return s.First.String()
	}
	return s.First.String() + ".." + s.Last.String()
}

// ParseRange parses a date or a range, or returns an error message and a hint.
func ParseRange(text string) (s Range, message, hint string) {
	const form = "a date, 2026-12-24, or a range with both ends, 2026-12-24..2027-01-01"
	first, last, found := strings.Cut(text, "..")
	if !found {
		last = first
	}
	for _, end := range []struct {
		text string
		into *Day
	}{{first, &s.First}, {last, &s.Last}} {
		end.text = strings.TrimSpace(end.text)
		d, ok := ParseDay(end.text)
		switch _, err := time.Parse("2006-1-2", end.text); {
		case ok:
			*end.into = d
		case err == nil:
			return s, fmt.Sprintf("%q is not a valid date or date range", end.text), fmt.Sprintf("four digits for the year, from %d on, and two each for month and day", FirstYear)
		case yearIsLast(end.text):
			return s, fmt.Sprintf("%q is ambiguous: some countries put the day first, others the month", end.text), "write year-month-day, as 2026-12-24"
		case strings.Contains(err.Error(), "out of range"):
			return s, fmt.Sprintf("there is no day %s", end.text), ""
		default:
			return s, fmt.Sprintf("%q is not a valid date", text), form
		}
	}
	if s.Last < s.First {
		return s, fmt.Sprintf("the range %s runs backwards", text), "put the earlier day first"
	}
	return s, "", ""
}

// Join sorts ranges and merges those that touch.
func Join(all []Range) []Range {
	slices.SortFunc(all, func(a, b Range) int { return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(a.Last, b.Last)) })
	var joined []Range
	for _, s := range all {
		if n := len(joined); n > 0 && s.First <= joined[n-1].Last+1 {
			joined[n-1].Last = max(joined[n-1].Last, s.Last)
			continue
		}
		joined = append(joined, s)
	}
	return joined
}

// FormatDays returns ranges in the form of Calendar.Days.
func FormatDays(all []Range) string {
	words := make([]string, len(all))
	for i, s := range all {
		words[i] = s.String()
	}
	return strings.Join(words, " ")
}

// ReadDays parses the output of FormatDays.
func ReadDays(text string) ([]Range, error) {
	var all []Range
	for word := range strings.FieldsSeq(text) {
		s, message, _ := ParseRange(word)
		if message != "" {
			return nil, fmt.Errorf("%s", message)
		}
		all = append(all, s)
	}
	return Join(all), nil
}

// Covers reports whether one of the ranges contains d. The ranges must come
// from join.
func Covers(joined []Range, d Day) bool {
	i, found := slices.BinarySearchFunc(joined, d, func(s Range, d Day) int { return cmp.Compare(s.First, d) })
	return found || i > 0 && d <= joined[i-1].Last
}

// YearDays has one bit for each day of a year.
type YearDays [6]uint64

// yearIsLast reports whether a text is a date such as 01.02.2026 or 1/2/26.
func yearIsLast(text string) bool {
	parts := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("./- ", r) })
	return len(parts) == 3 && len(parts[0]) <= 2 && strings.Trim(text, "0123456789./- ") == ""
}
