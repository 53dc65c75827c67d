package lint

import (
	"fmt"
	"math/bits"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// dues examines the due times of a schedule.
func (c *checker) dues(s *subject) {
	c.never(s)
	c.limits(s)
	c.catchUp(s)
	c.calendarEnds(s)
}

// follower examines the due times that a job has from another, as far as its own fields bear on them.
func (c *checker) follower(s *subject) {
	_, reason, _ := s.except.Next(s.schedule, c.now)
	if reason != "" && !strings.HasPrefix(reason, job.ReasonUpstreamNotDue) {
		c.never(s)
	}
	c.limits(s)
	c.catchUp(s)
	c.calendarEnds(s)
}

// never finds jobs that will never run, because their time has passed or every
// due time is excluded.
func (c *checker) never(s *subject) {
	_, reason, ok := s.except.Next(s.schedule, c.now)
	if ok {
		return
	}
	if reason == "" {
		c.found(s, Never, "schedule", "the job never runs again, because its time has passed", "remove the job, or give it another time")
		return
	}
	field := "except_on"
	switch {
	case strings.HasPrefix(reason, job.ReasonBlackout):
		field = "blackouts"
	case len(s.OnlyOn) > 0:
		field = "only_on"
	}
	kind, name, _ := strings.Cut(reason, ":")
	c.found(s, Never, field, fmt.Sprintf("the job never runs, because the %s %q excludes all its scheduled times", kind, name), "change the schedule or the "+kind)
}

// often is the longest gap between due times that does not count as rare: a
// year.
const often = 367 * 24 * time.Hour

// rare finds schedules that are due once in several years, or on days that some
// months do not have.
func (c *checker) rare(s *subject) {
	if len(s.fields) == 0 {
		return
	}
	first, ok := s.plain.Next(c.now)
	second, more := s.plain.Next(first)
	if ok && more && (first.Sub(c.now) > often || second.Sub(first) > often) {
		c.found(s, Rare, "schedule", fmt.Sprintf("the job runs rarely: on %s, then on %s", first.Format(time.DateOnly), second.Format(time.DateOnly)), "")
		return
	}
	if s.fields[dayOfWeek] != "*" {
		return
	}
	if without := s.monthsWithout(c.now.Year() + 1); len(without) > 0 {
		w, _ := s.column(dayOfMonth)
		hint := "to run on the last day of each month, write L as the day"
		if strings.ContainsAny(w.text, "Ww") {
			hint = "to run on the last weekday of each month, write LW as the day"
		}
		c.foundIn(s, Rare, "schedule", w, "the job does not run in months that are too short for its day: "+strings.Join(without, ", "), hint)
	}
}

// monthsWithout lists the months of the expression that do not have its day, in
// the first common year from year on.
func (s *subject) monthsWithout(year int) []string {
	if year%4 == 0 {
		year++
	}
	var names []string
	for rest := expand(s.fields[month], 1, 12); rest != 0; rest &= rest - 1 {
		m := time.Month(bits.TrailingZeros64(rest))
		first := time.Date(year, m, 1, 0, 0, 0, 0, time.UTC)
		if due, ok := s.plain.Next(first.Add(-time.Second)); !ok || !due.Before(first.AddDate(0, 1, 0)) {
			names = append(names, m.String())
		}
	}
	return names
}

// limits finds durations that contradict the gap between due times.
func (c *checker) limits(s *subject) {
	if s.gap == 0 {
		return
	}
	kind, unbounded := s.Kind().Properties(), s.Overlap == job.OverlapAllow && s.MaxParallel == 0
	if unbounded && s.Timeout == 0 && kind.DefaultTimeout > s.gap {
		c.found(s, NoTimeout, "schedule", fmt.Sprintf("the job runs every %s, but its HTTP request may take %s (the default timeout), so runs can pile up", plain(s.gap), plain(kind.DefaultTimeout)),
			`set a shorter timeout, or "overlap: skip"`)
	}
	if unbounded && !kind.Transactional && s.Timeout > s.gap {
		at := int((s.Timeout + s.gap - 1) / s.gap)
		// Report it at the schedule, because the timeout is often a default.
		c.found(s, Overlapping, "schedule", fmt.Sprintf("the job runs every %s, but a run may take %s, so up to %d can run at once", plain(s.gap), plain(s.Timeout), at),
			"use overlap: skip, queue or replace to prevent that, or set a shorter timeout")
	}
	if s.Jitter > s.gap {
		c.found(s, WideJitter, "schedule", fmt.Sprintf("jitter is longer than the %s between runs, so they may start out of order", plain(s.gap)), "shorten jitter")
	}
}

// plain formats a duration without units that are zero.
func plain(d time.Duration) string {
	text := d.String()
	if d%time.Minute == 0 {
		text = strings.TrimSuffix(text, "0s")
	}
	if d%time.Hour == 0 {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// many is more runs than anybody wants to catch up on at once.
const many = 1000

// catchUp finds catch-up windows that could contain thousands of missed due
// times.
func (c *checker) catchUp(s *subject) {
	if s.CatchUp.Policy != job.CatchUpAll || s.gap == 0 || s.CatchUp.Window < many*s.gap {
		return
	}
	from := c.now
	for range many {
		due, ok := s.plain.Next(from)
		if !ok || due.Sub(c.now) > s.CatchUp.Window {
			return
		}
		from = due
	}
	n := int(s.CatchUp.Window / (from.Sub(c.now) / many))
	c.found(s, LongCatchUp, "catch_up", fmt.Sprintf("after an outage as long as the window of %s, about %d missed runs would start", plain(s.CatchUp.Window), n),
		"use policy: last to run only one, or shorten the window")
}

// ahead is how long before its last day a calendar is reported.
const ahead = 30 * 24 * time.Hour

// calendarEnds finds calendars that have ended or will end soon.
func (c *checker) calendarEnds(s *subject) {
	for _, list := range []struct {
		field, then string
		all         []job.Calendar
	}{
		{"only_on", "after that, the job does not run", s.OnlyOn},
		{"except_on", "after that, it excludes no day", s.ExceptOn},
	} {
		for i, cal := range list.all {
			end, known := c.ends[cal.Name]
			if !known {
				end.last, end.ends = cal.Last()
				c.ends[cal.Name] = end
			}
			if end.ends && !cal.Final && end.last.Before(c.now.Add(ahead)) {
				c.found(s, CalendarsLast, fmt.Sprintf("%s[%d]", list.field, i),
					fmt.Sprintf("the calendar %q ends on %s: %s", cal.Name, end.last.Format(time.DateOnly), list.then), `add days to it, or a rule without an end date. If it is meant to end, add the entry "final: true"`)
			}
		}
	}
}
