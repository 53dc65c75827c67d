package importer

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// maxEvents limits the jobs that one timer becomes.
const maxEvents = 100

// disjoint returns events with the same instants, of which no two have one in common: a timer
// elapses once, however many of its lines match. If exact is false, it could not rule that out.
// It gives up once there are more than maxEvents.
func disjoint(events []event) (out []event, exact bool) {
	exact = true
	for _, e := range events {
		rest := []event{e}
		for _, earlier := range out {
			var next []event
			for _, piece := range rest {
				pieces, ok := piece.minus(earlier)
				next, exact = append(next, pieces...), exact && ok
			}
			if rest = next; len(rest) > maxEvents {
				return rest, false
			}
		}
		for _, piece := range rest {
			out = joinEvent(out, piece)
		}
		if len(out) > maxEvents {
			break
		}
	}
	return out, exact
}

// minus returns e without the instants of other. If they cannot be compared, it returns e and false.
func (e *event) minus(other event) (pieces []event, ok bool) {
	if e.zone != other.zone {
		return []event{*e}, false
	}
	common := *e
	if e.whole(days) {
		common.fromEnd = other.fromEnd
	}
	ok = common.fromEnd == other.fromEnd || other.whole(days)
	for _, c := range []int{seconds, minutes, hours, years, months, weekdays, days} {
		piece := common
		piece.values[c] = without(e.values[c], other.values[c])
		switch {
		case c == days && !ok:
			const shortestMonth = 28
			return []event{*e}, slices.Max(e.values[c])+slices.Max(other.values[c]) <= shortestMonth
		case len(piece.values[c]) == len(e.values[c]):
			return []event{*e}, true
		case len(piece.values[c]) > 0:
			pieces = append(pieces, piece)
		}
		common.values[c] = without(e.values[c], piece.values[c])
	}
	return pieces, true
}

// joinEvent adds e to events, as part of one that differs in a single component if there is one.
func joinEvent(events []event, e event) []event {
	if _, ok := e.firstDate(); !ok {
		return events
	}
	for i, other := range events {
		differing := slices.DeleteFunc(sequence(0, components-1, 1), func(c int) bool { return slices.Equal(e.values[c], other.values[c]) })
		if len(differing) == 1 && e.zone == other.zone && e.fromEnd == other.fromEnd {
			c := differing[0]
			e.values[c] = union(e.values[c], other.values[c])
			return joinEvent(slices.Delete(events, i, i+1), e)
		}
	}
	return append(events, e)
}

// firstDate returns the first date that matches. There is none for 30 February.
func (e *event) firstDate() (time.Time, bool) {
	for _, y := range e.values[years] {
		for _, m := range e.values[months] {
			for _, d := range e.values[days] {
				date := time.Date(y, time.Month(m), d, 0, 0, 0, 0, time.UTC)
				if e.fromEnd {
					date = time.Date(y, time.Month(m+1), 1-d, 0, 0, 0, 0, time.UTC)
				}
				if int(date.Month()) == m && slices.Contains(e.values[weekdays], (int(date.Weekday())+6)%7+1) {
					return date, true
				}
			}
		}
	}
	return time.Time{}, false
}

// instant returns the only instant of an event that names one.
func (e *event) instant() (time.Time, bool) {
	for c, values := range e.values {
		if c != weekdays && len(values) > 1 {
			return time.Time{}, false
		}
	}
	date, ok := e.firstDate()
	zone, err := tzdata.Load(e.zone)
	if err != nil {
		return time.Time{}, false
	}
	return time.Date(date.Year(), date.Month(), date.Day(), e.values[hours][0], e.values[minutes][0], e.values[seconds][0], 0, zone), ok
}

// schedule gives a job the due times of the event. Calendars say what a cron expression
// cannot: the years, and that both the day and the weekday must match.
func (e *event) schedule(j *job.Job) {
	j.Timezone = e.zone
	if at, ok := e.instant(); ok {
		j.Schedule = "@at " + at.Format(time.RFC3339)
		return
	}
	dom, dow := e.field(days), e.field(weekdays)
	if dom != "*" && dow != "*" {
		if nth := e.nthWeekdays(); nth != "" {
			dom, dow = "*", nth
		} else {
			j.ExceptOn, dow = []job.Calendar{e.otherWeekdays()}, "*"
		}
	}
	j.Schedule = strings.Join([]string{e.field(minutes), e.field(hours), dom, e.field(months), dow}, " ")
	if second := e.field(seconds); second != "0" {
		j.Schedule, j.Seconds = second+" "+j.Schedule, true
	}
	if !e.whole(years) {
		var spans []string
		for _, r := range ranges(e.values[years]) {
			spans = append(spans, fmt.Sprintf("%d-01-01..%d-12-31", r[0], r[1]))
		}
		c := job.Calendar{Name: "years-" + e.field(years), Days: strings.Join(spans, " ")}
		if len(spans) > 1 {
			c.Name = fmt.Sprintf("years-%08x", crc32.ChecksumIEEE([]byte(c.Days)))
		}
		j.OnlyOn = []job.Calendar{c}
	}
}

// ranges returns the first and the last of each stretch of consecutive values.
func ranges(values []int) (all [][2]int) {
	for i, v := range values {
		if i == 0 || values[i-1] != v-1 {
			all = append(all, [2]int{v, v})
		}
		all[len(all)-1][1] = v
	}
	return all
}

func weekdayName(d int) string { return strings.ToLower(time.Weekday(d % 7).String()[:3]) }

// field returns a component as a field of a cron expression.
func (e *event) field(c int) string {
	var items []string
	values, name := e.values[c], strconv.Itoa
	switch lo, hi := bounds(c); {
	case e.whole(c):
		return "*"
	case c >= minutes && len(values) > 2 && slices.Equal(values, sequence(lo, hi, values[1])):
		return "*/" + name(values[1])
	case c == days && e.fromEnd:
		for _, v := range values {
			items = append(items, strings.TrimSuffix("L-"+name(v-1), "-0"))
		}
		return strings.Join(items, ",")
	case c == weekdays:
		name = weekdayName
	}
	for _, r := range ranges(values) {
		items = append(items, strings.Join(slices.Compact([]string{name(r[0]), name(r[1])}), "-"))
	}
	return strings.Join(items, ",")
}

// nthWeekdays returns a field such as sun#1 or friL if the days are whole weeks of the month, or else "".
func (e *event) nthWeekdays() string {
	var items []string
	rest := e.values[days]
	for n := 1; n <= 5; n++ {
		week, suffix := sequence(7*n-6, min(7*n, 31), 1), "#"+strconv.Itoa(n)
		if len(without(week, rest)) > 0 || e.fromEnd && n > 1 {
			continue
		}
		if rest = without(rest, week); e.fromEnd {
			suffix = "L"
		}
		for _, d := range e.values[weekdays] {
			items = append(items, weekdayName(d)+suffix)
		}
	}
	if len(rest) > 0 {
		return ""
	}
	return strings.Join(items, ",")
}

// otherWeekdays returns a calendar of the weekdays that do not match.
func (e *event) otherWeekdays() job.Calendar {
	name := []string{"all-but"}
	var others []string
	for d := 1; d <= 7; d++ {
		if slices.Contains(e.values[weekdays], d) {
			name = append(name, weekdayName(d))
		} else {
			others = append(others, strings.ToUpper(weekdayName(d)[:2]))
		}
	}
	return job.Calendar{Name: strings.Join(name, "-"), Rules: []job.Rule{{RRule: "FREQ=WEEKLY;BYDAY=" + strings.Join(others, ",")}}}
}

// window returns a catch-up window that reaches back to the last due time, or else a year.
func (e *event) window() time.Duration {
	switch {
	case !e.whole(months) || !e.whole(days) && !e.whole(weekdays):
		return 366 * day
	case !e.whole(days):
		return 62 * day
	case !e.whole(weekdays):
		return 7 * day
	}
	return day
}
