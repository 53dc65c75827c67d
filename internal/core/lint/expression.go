package lint

import (
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"
)

// expression examines the text of a schedule.
func (c *checker) expression(s *subject) {
	if len(s.fields) == 0 {
		return
	}
	c.seconds(s)
	c.everyMinute(s)
	c.starMinute(s)
	c.eitherDay(s)
	c.quartzDay(s)
	c.steps(s)
}

// seconds finds a sixth field that makes a job run many times within a chosen
// minute, and a sixth field that is probably missing.
func (c *checker) seconds(s *subject) {
	if !s.Seconds {
		return
	}
	if len(s.words) == 5 {
		c.found(s, Seconds, "schedule", `the job has "seconds: true", but the expression has only five fields, so the first is read as minutes`,
			`remove "seconds: true", or add a field for seconds: 0 `+strings.TrimSpace(s.Schedule))
		return
	}
	n := bits.OnesCount64(expand(s.fields[second], 0, 59))
	if w, ok := s.column(second); ok && n > 1 && s.fields[minute] != "*" {
		c.foundIn(s, Seconds, "schedule", w, fmt.Sprintf("the job runs %d times within each minute that matches", n),
			"the first field is for seconds; set it to 0 to run once")
	}
}

// everyMinute finds schedules with a chosen hour and a star for the minute.
func (c *checker) everyMinute(s *subject) {
	w, ok := s.column(minute)
	hours := expand(s.fields[hour], 0, 23)
	if !ok || s.fields[minute] != "*" || bits.OnesCount64(hours) != 1 {
		return
	}
	at := bits.TrailingZeros64(hours)
	c.foundIn(s, EveryMinute, "schedule", w, fmt.Sprintf("the job runs 60 times, every minute from %02d:00 to %02d:59", at, at),
		"write 0 as the minute to run once, or */5 to run every five minutes")
}

// starMinute finds schedules such as "* */2 * * *", which is often written for "every two hours". Adjacent hours
// or days are left alone, because "* 9-11,13-17 * * *" is meant to run all the time in those periods.
func (c *checker) starMinute(s *subject) {
	w, ok := s.column(minute)
	allMinutes := bits.OnesCount64(expand(s.fields[minute], 0, 59)) == 60
	if !ok || !allMinutes {
		return
	}
	hours, days := expand(s.fields[hour], 0, 23), expand(s.fields[dayOfMonth], 1, 31)
	n := bits.OnesCount64(hours)
	acrossMidnight := hours&1 != 0 && hours&(1<<23) != 0
	switch {
	case n > 1 && !hasAdjacent(hours) && !acrossMidnight: // everyMinute reports a single hour
		c.foundIn(s, StarMinute, "schedule", w, fmt.Sprintf("the job runs every minute of %d separate hours, not once in each of them", n),
			"write 0 as the minute to run once in each of those hours")
	case n == 24 && days != 0 && !hasAdjacent(days):
		c.foundIn(s, StarMinute, "schedule", w, "the job runs every minute of each day that matches, not once a day",
			"write 0 as the minute and as the hour to run once on each of those days")
	}
}

// hasAdjacent reports whether a result of expand has two consecutive values.
func hasAdjacent(values uint64) bool { return values&(values>>1) != 0 }

// eitherDay finds two day fields that are joined by or.
func (c *checker) eitherDay(s *subject) {
	dom, ok := s.column(dayOfMonth)
	dow, both := s.column(dayOfWeek)
	starred := func(field string) bool { return field[0] == '*' }
	if !ok || !both || starred(s.fields[dayOfMonth]) || starred(s.fields[dayOfWeek]) {
		return
	}
	hint := "to require both, set one of them to *, and let the job's command test it. For a day such as the second Friday of the month, write 5#2 as the weekday"
	words := strings.TrimPrefix(s.plain.Describe(), "at ")
	if _, days, found := strings.Cut(words, " on "); found {
		words = "on " + days
	} else {
		words = "every day"
	}
	part := word{s.Schedule[dom.offset : dow.offset+len(dow.text)], dom.offset}
	c.foundIn(s, EitherDay, "schedule", part, fmt.Sprintf("the job runs if either the day of the month or the weekday matches, so it runs %s", words), hint)
}

// quartzDay finds a number for the weekday next to a question mark. In Quartz,
// which uses question marks, 2 is Monday.
func (c *checker) quartzDay(s *subject) {
	w, ok := s.column(dayOfWeek)
	dom, _ := s.column(dayOfMonth)
	if !ok || !strings.Contains(dom.text, "?") {
		return
	}
	digit := strings.IndexAny(w.text, "01234567")
	if mark := strings.IndexAny(w.text, "#/"); digit < 0 || mark >= 0 && digit > mark {
		return
	}
	here := time.Weekday((w.text[digit] - '0') % 7)
	c.foundIn(s, QuartzDay, "schedule", w, fmt.Sprintf(`weekday %[1]c means %[2]s in Belfry. The "?" suggests a schedule from the Quartz scheduler, where %[1]c means %[3]s`, w.text[digit], here, (here+6)%7),
		"write the days by name; this schedule means "+named(w.text))
}

// named replaces the numbers in a field of weekdays by names. Ranges keep their
// meaning: Sunday may be 0 or 7 at the end, and 0-7 is the whole week.
func named(field string) string {
	field = strings.ReplaceAll(field, "0-7", "0-6")
	var out strings.Builder
	isDay := true
	for i := range len(field) {
		c := field[i]
		switch c {
		case '#', '/':
			isDay = false
		case ',', '-':
			isDay = true
		}
		if isDay && c >= '0' && c <= '7' {
			out.WriteString(strings.ToLower(time.Weekday((c - '0') % 7).String()[:3]))
			continue
		}
		out.WriteByte(c)
	}
	return out.String()
}

// steps finds steps that do not divide their field evenly, so that the last
// interval is shorter.
func (c *checker) steps(s *subject) {
	for _, f := range []struct {
		which, low, count int
		unit, next        string
	}{
		{second, 0, 60, "second", "minute"},
		{minute, 0, 60, "minute", "hour"},
		{hour, 0, 24, "hour", "day"},
		{dayOfMonth, 1, 31, "day", "month"},
		{month, 1, 12, "month", "year"},
		{dayOfWeek, 0, 7, "day", "week"},
	} {
		w, ok := s.column(f.which)
		if !ok {
			continue
		}
		offset := w.offset
		for item := range strings.SplitSeq(w.text, ",") {
			part := word{item, offset}
			offset += len(item) + 1
			over, step, found := strings.Cut(item, "/")
			n, err := strconv.Atoi(step)
			whole := over == "*" || strings.EqualFold(over, "h") || over == fmt.Sprintf("%d-%d", f.low, f.low+f.count-1)
			even := f.count%max(n, 1) == 0 && f.which != dayOfMonth
			if !found || err != nil || n < 2 || !whole || even {
				continue
			}
			c.uneven(s, part, n, f.unit, f.next, f.which, f.count)
		}
	}
}

func (c *checker) uneven(s *subject, part word, n int, unit, next string, which, count int) {
	message := fmt.Sprintf("the job does not run exactly every %d %ss, because the step restarts each %s", n, unit, next)
	switch {
	case which == dayOfMonth:
		message += ", on the 1st"
	case part.text[0] != 'H' && part.text[0] != 'h':
		message += fmt.Sprintf(", which shortens one gap to %d %s", count%n, unit)
		if count%n > 1 {
			message += "s"
		}
	}
	hint := fmt.Sprintf("use @every %d%s for an even interval", n, unit[:1])
	if slices.ContainsFunc(s.fields[which+1:], func(field string) bool { return field != "*" }) {
		hint = "if that is intended, list the values instead of a step" // @every has no fixed hours and days
	}
	switch which {
	case dayOfMonth:
		hint = fmt.Sprintf("use only_on with the calendar rule FREQ=DAILY;INTERVAL=%d for an even interval", n)
	case month:
		hint = fmt.Sprintf("use only_on with the calendar rule FREQ=MONTHLY;INTERVAL=%d for an even interval", n)
	case dayOfWeek:
		hint = "if that is intended, list the days by name instead of a step"
	}
	c.foundIn(s, UnevenStep, "schedule", part, message, hint)
}

// expand returns the values of a canonical field without words, with one bit
// each.
func expand(field string, low, high int) uint64 {
	var set uint64
	for item := range strings.SplitSeq(field, ",") {
		span, step, stepped := strings.Cut(item, "/")
		by := 1
		if n, err := strconv.Atoi(step); stepped && err == nil && n > 0 {
			by = n
		}
		from, to := low, high
		if span != "*" {
			first, last, ranged := strings.Cut(span, "-")
			a, errA := strconv.Atoi(first)
			b, errB := a, error(nil)
			if ranged {
				b, errB = strconv.Atoi(last)
			}
			if errA != nil || errB != nil {
				continue // L, 15W, 5#3
			}
			from, to = a, b
		}
		for v := from; v <= to && v < 64; v += by {
			set |= 1 << v
		}
	}
	return set
}
