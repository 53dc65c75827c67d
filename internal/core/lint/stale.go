package lint

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/past"
)

const (
	week = 7 * day
	year = 366 * day
	// maxCompared limits how many due times of one period are compared with those of a need.
	maxCompared = 400
)

// dueTimes identifies the due times of a job.
type dueTimes struct {
	facts  *facts
	except *job.Exclusions
}

// staleness is a due time with the due time of a need that it takes, and the one that it just misses.
type staleness struct{ due, taken, missed time.Time }

// staleInputs finds needs that are due shortly after the job, which then takes their previous result.
func (c *checker) staleInputs(s *subject) {
	for i, need := range s.Needs {
		def := c.graph.Job(need.Job)
		if def == nil || need.Job == s.Follows() {
			continue
		}
		up, ok := c.subject(def)
		if !ok || up.facts == s.facts || up.gap == 0 || up.gap < min(day, s.gap) {
			continue
		}
		key := [2]dueTimes{{s.facts, s.except}, {up.facts, up.except}}
		at, known := c.stale[key]
		if !known {
			at = c.firstStale(s, up)
			c.stale[key] = at
		}
		if at.due.IsZero() {
			continue
		}
		hint := fmt.Sprintf("schedule this job at or after %s in the time zone %s", clockOf(at.missed.In(up.zone)), up.zone)
		if s.Follows() != "" && c.firstStale(up, s).due.IsZero() {
			hint = fmt.Sprintf("list %q first in needs, so that this job follows its schedule, or %s", up.Name, hint)
		} else if s.Follows() != "" {
			hint = "the order of the dependencies changes during the year, as with daylight saving time. " +
				"Schedule this job after all of them, or use one time zone for them"
		}
		stamp := func(t time.Time) string { return t.In(s.zone).Format("2006-01-02 ") + clockOf(t.In(s.zone)) }
		c.found(s, StaleInput, needField(i), fmt.Sprintf("the run at %s would use an old result of the job %q, from %s, because that job only runs again %s later",
			stamp(at.due), up.Name, stamp(at.taken), plain(at.missed.Sub(at.due))), hint)
	}
}

// firstStale looks a year ahead. The two schedules repeat until a clock changes, so it
// compares one period from now and one from each change.
func (c *checker) firstStale(s, up *subject) staleness {
	period := max(s.period(), up.period())
	starts := []time.Time{c.now}
	if s.zone != up.zone || len(s.fields) == 0 || len(up.fields) == 0 {
		starts = slices.Concat(starts, changesOf(s.zone, c.now), changesOf(up.zone, c.now))
		slices.SortFunc(starts, time.Time.Compare)
	}
	own, theirs := past.DueTimes{Schedule: s.schedule, Except: s.except}, past.DueTimes{Schedule: up.schedule, Except: up.except}
	for _, start := range starts {
		next := theirs.Next(start)
		end := next.Add(period)
		for n := 0; n < maxCompared && !next.IsZero() && !next.After(end); n++ {
			// Only the first run to take a result counts: an hourly job takes a daily one all day.
			due := own.Next(next.Add(-time.Second))
			if due.IsZero() {
				break
			}
			if next = theirs.Next(due); next.IsZero() || next.Sub(due) > up.gap/4 {
				continue
			}
			if at := (staleness{due, theirs.Previous(next), next}); !at.takesToday(s.zone) {
				return at
			}
		}
	}
	return staleness{}
}

// takesToday reports whether the run takes the result of its own day, hours before that of the next.
func (at staleness) takesToday(zone *time.Location) bool {
	date := func(t time.Time) string { return t.In(zone).Format(time.DateOnly) }
	return at.missed.Sub(at.due) > time.Hour && date(at.taken) == date(at.due) && date(at.missed) != date(at.due)
}

// period returns after how long a schedule repeats, at most a year.
func (f *facts) period() time.Duration {
	switch {
	case len(f.fields) == 0 || f.fields[dayOfMonth] != "*" || f.fields[month] != "*" || f.gap > week:
		return year
	case f.fields[dayOfWeek] != "*":
		return week
	case f.fields[hour] != "*":
		return day
	}
	return time.Hour
}

// changesOf returns the clock changes of the coming year.
func changesOf(zone *time.Location, now time.Time) (changes []time.Time) {
	for at := now.In(zone); ; {
		_, end := at.ZoneBounds()
		if end.IsZero() || end.Sub(now) > year {
			return changes
		}
		if !end.After(at) { // Go can return it on 31 December of a leap year
			end = at.Add(day)
		}
		at, changes = end, append(changes, end)
	}
}
