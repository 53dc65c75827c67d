package job

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/time/dates"
)

const secondsPerWeek = 7 * dates.SecondsPerDay

// window is the compiled form of a Blackout.
type window struct {
	from, to int64 // Unix seconds, to excluded; both 0 for a weekly one
	week     []weekSpan
	zone     *time.Location
}

// weekSpan is a part of the week, in seconds of the wall clock since Sunday
// 00:00. It excludes its end.
type weekSpan struct{ from, to int }

// left returns how many seconds of the window are left at an instant, by its
// clock, or 0 if the window does not contain it.
func (w *window) left(at time.Time) int {
	if w.week == nil {
		if at.Unix() < w.from {
			return 0
		}
		return max(0, int(w.to-at.Unix()))
	}
	local := at.In(w.zone)
	now := int(local.Weekday())*dates.SecondsPerDay + secondOfDay(local)
	for _, s := range w.week {
		if s.from <= now && now < s.to {
			return s.to - now
		}
	}
	return 0
}

// secondOfDay returns what a local clock shows.
func secondOfDay(local time.Time) int {
	hour, minute, second := local.Clock()
	return hour*3600 + minute*60 + second
}

const weeklyForm = `"sat,sun 02:00..04:00", "daily 22:00..06:00" or "fri 18:00..mon 06:00"`

// parseWeekly parses the weekly form of a blackout. If a window ends before it
// begins, it ends on the next day.
func parseWeekly(text string) (week []weekSpan, message, hint string) {
	words := strings.Fields(strings.ReplaceAll(strings.ToLower(text), "..", " .. "))
	mark := slices.Index(words, "..")
	if mark != 2 || len(words) < 4 || len(words) > 5 {
		return nil, fmt.Sprintf("%q is not a valid weekly window", text), weeklyForm
	}
	first, message := weekdays(words[0])
	if message != "" {
		return nil, message, weeklyForm
	}
	from, ok := clock(words[1])
	to, good := clock(words[len(words)-1])
	switch {
	case !ok || from == dates.SecondsPerDay:
		return nil, fmt.Sprintf("%q is not a time of day", words[1]), "00:00 to 23:59"
	case !good:
		return nil, fmt.Sprintf("%q is not a time of day", words[len(words)-1]), "00:00 to 24:00"
	}
	if len(words) == 5 {
		last, message := weekdays(words[3])
		if message != "" || len(first) != 1 || len(last) != 1 {
			return nil, fmt.Sprintf("%q is not a valid weekly window", text), "a window over several days needs one first and one last day; valid forms are " + weeklyForm
		}
		begin, end := first[0]*dates.SecondsPerDay+from, last[0]*dates.SecondsPerDay+to
		if begin == end {
			return nil, "the window is empty", ""
		}
		if end < begin {
			end += secondsPerWeek
		}
		return wrap(nil, begin, end), "", ""
	}
	if from == to {
		return nil, "the window starts and ends at the same time", "for the whole day, write 00:00..24:00"
	}
	if to < from {
		to += dates.SecondsPerDay
	}
	for _, d := range first {
		week = wrap(week, d*dates.SecondsPerDay+from, d*dates.SecondsPerDay+to)
	}
	return week, "", ""
}

// wrap adds a span that may cross the end of the week.
func wrap(week []weekSpan, from, to int) []weekSpan {
	week = append(week, weekSpan{from, min(to, secondsPerWeek)})
	if to > secondsPerWeek {
		week = append(week, weekSpan{0, to - secondsPerWeek})
	}
	return week
}

// weekdays parses daily, sat, mon-fri or sat,sun into days, where Sunday is 0.
func weekdays(text string) (all []int, message string) {
	names := []string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}
	if text == "daily" {
		return []int{0, 1, 2, 3, 4, 5, 6}, ""
	}
	for item := range strings.SplitSeq(text, ",") {
		first, last, found := strings.Cut(item, "-")
		if !found {
			last = first
		}
		from, to := slices.Index(names, first), slices.Index(names, last)
		if from < 0 || to < 0 {
			return nil, fmt.Sprintf("%q is not a day of the week", item)
		}
		for d := from; ; d = (d + 1) % 7 {
			if slices.Contains(all, d) {
				return nil, fmt.Sprintf("%q names a day twice", text)
			}
			all = append(all, d)
			if d == to {
				break
			}
		}
	}
	return all, ""
}

// clock parses 00:00 to 24:00 into seconds of the day.
func clock(text string) (seconds int, ok bool) {
	hours, minutes, found := strings.Cut(text, ":")
	hour, errHour := strconv.ParseUint(hours, 10, 8)
	minute, errMinute := strconv.ParseUint(minutes, 10, 8)
	if !found || errHour != nil || errMinute != nil || len(hours) != 2 || len(minutes) != 2 || minute > 59 {
		return 0, false
	}
	seconds = int(hour)*3600 + int(minute)*60
	return seconds, seconds <= dates.SecondsPerDay
}

// blackouts checks the windows of a job or a file. field is the field that
// contains them.
func (c *Checker) blackouts(field string, all []Blackout) {
	if len(all) > MaxBlackouts {
		c.fail(field, fmt.Sprintf("has %d windows, more than %d", len(all), MaxBlackouts), "use a calendar to exclude whole days")
	}
	for i, b := range all {
		at := IndexPath(field, i)
		c.calendarName(at+".name", b.Name, "blackout")
		if b.Timezone != "" {
			if z := c.Zone(b.Timezone); z.Message != "" {
				c.fail(at+".timezone", z.Message, z.Hint)
			}
		}
		instants := !b.From.IsZero() || !b.To.IsZero()
		switch {
		case instants && b.Weekly != "":
			c.fail(at, "has both from/to and a weekly window", "write two blackouts; they can share a name")
		case b.Weekly != "":
			if _, message, hint := parseWeekly(b.Weekly); message != "" {
				c.fail(at+".weekly", message, hint)
			}
		case !instants:
			c.fail(at, "needs either from and to, or weekly", `weekly: `+weeklyForm)
		case b.From.IsZero():
			c.fail(at, "has no from", "a window needs both from and to")
		case b.To.IsZero():
			c.fail(at, `the field "to" is missing`, `a blackout needs both "from" and "to"; to stop a job indefinitely, pause it`)
		case !b.To.After(b.From):
			c.fail(at+".to", `must be later than "from"`, "")
		case b.Timezone != "":
			c.fail(at+".timezone", "is not allowed when from and to have their own UTC offset", "remove it")
		}
	}
}

// CheckBlackouts returns the problems of the blackouts that a file defines for clusters.
func (c *Checker) CheckBlackouts(all []Blackout) []Finding {
	c.findings = nil
	c.blackouts("blackouts", all)
	return c.findings
}
