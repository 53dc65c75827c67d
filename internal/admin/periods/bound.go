package periods

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/time/localtime"
)

// Bound is a start or an end of a period as a user wrote it. A date is a whole day, and a
// local time that the clock shows twice is both instants. Commands, the API and the pages
// all read periods with ParseBound.
type Bound struct {
	// First is the first instant of a period that starts at the bound.
	First time.Time
	// Last is the last instant of a period that includes its end.
	Last time.Time
	// Before is the first instant after a period that excludes its end. A date is still
	// included, so Before is then the start of the next day.
	Before time.Time
}

// ErrUnknownZone is the cause of the error about a time that ends with an unknown zone.
var ErrUnknownZone = errors.New("write UTC, an offset such as +01:00, or a name such as Europe/Berlin")

// notATimeError quotes a text that is no time, with examples of what may be meant.
type notATimeError struct{ text, examples string }

// Error implements error.
func (e *notATimeError) Error() string {
	return fmt.Sprintf("%.60q is not a time: write %s", e.text, e.examples)
}

// maxBound is the maximum length of a bound, in bytes.
const maxBound = 100

// ParseBound reads a time, in any case:
//
//	2026-03-29T03:00:00Z, and the other forms of schedule.SpeltInstant
//	now, 2h ago, in 3 days
//	2026-03-29, Mar 29, today, yesterday, tomorrow
//	such a day with a time, or a time of today: yesterday 03:00, 03:00:30
//
// Days and times are in zone, unless they end with their own: 03:00 UTC, 03:00 +01:00,
// 03:00 Europe/Berlin. So it reads the times that tables print.
func ParseBound(text string, zone *time.Location, now time.Time) (Bound, error) {
	wrong := &notATimeError{text, `2026-03-29, "2026-03-29 03:00", 2026-03-29T03:00:00Z, 03:00, now, yesterday or "2h ago"`}
	if len(text) > maxBound {
		return Bound{}, wrong
	}
	words := strings.Fields(text)
	if at, ok := parseInstant(strings.Join(words, " "), now); ok {
		return Bound{at, at, at}, nil
	}
	if b, ok := parseWall(words, zone, now); ok {
		return b, nil
	}
	if len(words) < 2 {
		return Bound{}, wrong
	}
	words, name := words[:len(words)-1], words[len(words)-1]
	near, ok := parseWall(words, zone, now)
	if !ok || name[0] >= '0' && name[0] <= '9' {
		return Bound{}, wrong
	}
	if zone = localtime.NamedZone(name, near.First, zone, time.Local); zone == nil {
		return Bound{}, fmt.Errorf("%.60q is not a time, because the zone %q is unknown: %w", text, name, ErrUnknownZone)
	}
	b, _ := parseWall(words, zone, now) // the words are valid in every zone
	return b, nil
}

// ErrZeroTime is the error of ParseLimit about Go's zero time.
var ErrZeroTime = errors.New("0001-01-01 is the zero time, which stands for a time that is not set. Give a real time")

// ParseLimit is like ParseBound for a time that limits a change. It refuses Go's zero time and its
// date in any zone. A program prints that for a time that is not set, and a repair would have no limit.
func ParseLimit(text string, zone *time.Location, now time.Time) (Bound, error) {
	b, err := ParseBound(text, zone, now)
	if err != nil {
		return b, err
	}
	isZeroDate := b.First.Year() == 1 && b.First.YearDay() == 1
	if isZeroDate || b.First.IsZero() {
		return Bound{}, ErrZeroTime
	}
	return b, nil
}

// ParseNext is like ParseBound for something that is to happen. As with at(1), a time of day that has
// passed is that of tomorrow, and a day without a year is today or the next such day. It also
// takes a day of the week, as in "monday 08:00".
func ParseNext(text string, zone *time.Location, now time.Time) (time.Time, error) {
	at, err := parseNext(text, zone, now)
	isZeroTime := err == nil && at.IsZero() // callers would take it for no time, as in a pause without an end
	if isZeroTime || errors.As(err, new(*notATimeError)) {
		nextWeek := now.In(zone).AddDate(0, 0, 7).Format(time.DateOnly)
		err = &notATimeError{text, `06:00, "in 2h", "tomorrow 06:00", "monday 08:00" or "` + nextWeek + ` 03:00"`}
	}
	return at, err
}

// ParseEnd is like ParseNext for the end of a pause, a hold or a mute. It also takes a duration from now, such as 2h.
func ParseEnd(text string, zone *time.Location, now time.Time) (time.Time, error) {
	if d, ok := ParseSpan(strings.TrimSpace(text)); ok {
		return now.Add(d).Round(time.Second), nil // as it is printed
	}
	return ParseNext(text, zone, now)
}

// parseNext reads a time like ParseBound, but moves a weekday, a time of day or a day without a year
// forward to its next occurrence. ParseNext adds the error with examples.
func parseNext(text string, zone *time.Location, now time.Time) (time.Time, error) {
	first, clock, _ := strings.Cut(strings.TrimSpace(text), " ")
	if day, ok := parseWeekday(first); ok {
		return nextOnWeekday(day, clock, zone, now)
	}
	b, err := ParseBound(text, zone, now)
	switch {
	case err != nil || !b.First.Before(now):
	case IsClock(text):
		b, err = ParseBound("tomorrow "+text, zone, now)
	case lacksYear(text) && b.First.YearDay() != now.In(b.First.Location()).YearDay():
		years := 1
		if _, month, day := b.First.Date(); month == time.February && day == 29 {
			years = 4
		}
		b, err = ParseBound(text, zone, b.First.AddDate(years, 0, 0))
	}
	return b.First, err
}

// ParseSpan reads a duration above zero, such as 90m, 2d or "1 hour". Commands, the API and the pages all use it.
func ParseSpan(text string) (time.Duration, bool) {
	d, ok := schedule.SpeltDuration(text)
	if ok {
		return d, d > 0
	}
	if days, inDays := strings.CutSuffix(text, "d"); inDays { // it may be too long for a schedule
		const mostDays = 3660
		n, err := strconv.Atoi(days)
		return time.Duration(n) * 24 * time.Hour, err == nil && n > 0 && n <= mostDays
	}
	d, err := time.ParseDuration(text)
	return d, err == nil && d > 0
}

// parseWeekday reads the English name of a day of the week or its first three letters, in any case.
func parseWeekday(word string) (time.Weekday, bool) {
	for day := time.Sunday; day <= time.Saturday; day++ {
		if strings.EqualFold(word, day.String()) || strings.EqualFold(word, day.String()[:3]) {
			return day, true
		}
	}
	return 0, false
}

// nextOnWeekday returns the first instant after now that has that day of the week and the
// time of day in clock. An empty clock means the start of the day.
func nextOnWeekday(day time.Weekday, clock string, zone *time.Location, now time.Time) (time.Time, error) {
	const week = 7
	y, m, d := now.In(zone).Date()
	d += int(day+week-now.In(zone).Weekday()) % week
	for ; ; d += week {
		date := time.Date(y, m, d, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
		b, err := ParseBound(strings.TrimSpace(date+" "+clock), zone, now)
		if err != nil || b.First.After(now) {
			return b.First, err
		}
	}
}

// lacksYear reports whether a typed time begins with the name of a month, as in
// "Mar 29", and so has no year. text must not be blank.
func lacksYear(text string) bool {
	_, err := time.Parse("Jan", strings.Fields(text)[0])
	return err == nil
}

// parseInstant reads the times that need no time zone: an instant with an offset, "now",
// "2h ago" and "in 3 days". It returns false for any other text.
func parseInstant(text string, now time.Time) (time.Time, bool) {
	if at, ok := schedule.SpeltInstant(text); ok {
		return at, true
	}
	now = now.Truncate(time.Millisecond) // as in records
	lower := strings.ToLower(text)
	switch {
	case len(lower) != len(text): // it is not ASCII, and cannot be cut by bytes
	case strings.HasSuffix(lower, " ago"):
		d, ok := schedule.SpeltDuration(text[:len(text)-len(" ago")])
		return now.Add(-d), ok
	case strings.HasPrefix(lower, "in "):
		d, ok := schedule.SpeltDuration(text[len("in "):])
		return now.Add(d), ok
	}
	return now, lower == "now"
}

// parseWall reads a day, a time of today, or both, as a clock in the zone shows them. A day alone
// stands for all of it. It returns false if the words are none of these.
func parseWall(words []string, zone *time.Location, now time.Time) (Bound, bool) {
	if len(words) == 1 && strings.Contains(words[0], ":") {
		words = strings.Split(strings.ToUpper(words[0]), "T")
	}
	if len(words) == 0 {
		return Bound{}, false
	}
	today := now.In(zone)
	if day, ok := parseDay(strings.Join(words, " "), today); ok {
		y, m, d := day.Date()
		next := StartOfDay(y, m, d+1, zone)
		return Bound{StartOfDay(y, m, d, zone), next.Add(-time.Millisecond), next}, true
	}
	day, dayOK := parseDay(cmp.Or(strings.Join(words[:len(words)-1], " "), "today"), today)
	clock, clockOK := localtime.ParseClock(words[len(words)-1])
	first, last := localtime.Instants(day.Add(clock), zone)
	return Bound{first, last, first}, dayOK && clockOK
}

// parseDay reads a date, or "yesterday", "today" or "tomorrow", and returns its midnight
// in UTC. A date without a year is the one nearest to today.
func parseDay(text string, today time.Time) (time.Time, bool) {
	y, m, d := today.Date()
	if i := slices.Index([]string{"yesterday", "today", "tomorrow"}, strings.ToLower(text)); i >= 0 {
		return time.Date(y, m, d+i-1, 0, 0, 0, 0, time.UTC), true
	}
	if day, ok := localtime.ParseDate(text); ok {
		return day, true
	}
	var nearest time.Time
	for year := y - 1; year <= y+1; year++ {
		day, err := time.Parse("2006 Jan 2", fmt.Sprint(year, " ", text))
		if err == nil && (nearest.IsZero() || day.Sub(today).Abs() < nearest.Sub(today).Abs()) {
			nearest = day
		}
	}
	return nearest, !nearest.IsZero()
}

// IsClock reports whether a typed time begins with a time of day, such as 03:00, and so names no day.
func IsClock(text string) bool {
	first, _, _ := strings.Cut(strings.TrimSpace(text), " ")
	_, ok := localtime.ParseClock(first)
	return ok
}
