package job

import (
	"slices"
	"time"
)

// CalendarEnd returns the calendar of only_on after whose last day j is never due, and the end of that day.
// It may be that of a job that j follows. Its name is empty if no calendar ends the job.
func (c *Compiler) CalendarEnd(j *Job) (ending Calendar, end time.Time) {
	origin := j
	ending, last := c.lastDay(j.OnlyOn)
	for _, origin = range c.Followed(j) {
		theirs, day := c.lastDay(origin.OnlyOn)
		sooner := ending.Name == "" || day.Before(last)
		if theirs.Name != "" && sooner {
			ending, last = theirs, day
		}
	}
	zone := c.Location(origin.Timezone)
	if ending.Name == "" || origin.Schedule == "" || zone == nil {
		return Calendar{}, time.Time{}
	}
	return ending, endOfDay(last, zone)
}

// ExceptionsEnd returns the calendar of j's except_on that runs out first, and the end of its last day.
// It passes over those that are Final. The name is empty if there is none, or if j has no due times.
func (c *Compiler) ExceptionsEnd(j *Job) (name string, end time.Time) {
	var first time.Time
	for i := range j.ExceptOn {
		ending, last := c.lastDay(j.ExceptOn[i : i+1])
		sooner := name == "" || last.Before(first)
		if ending.Name != "" && !ending.Final && sooner {
			name, first = ending.Name, last
		}
	}
	zone := c.Location(j.Timezone)
	hasDueTimes := j.Schedule != "" || j.Follows() != ""
	if name == "" || !hasDueTimes || zone == nil {
		return "", time.Time{}
	}
	return name, endOfDay(first, zone)
}

func endOfDay(day time.Time, zone *time.Location) time.Time {
	return time.Date(day.Year(), day.Month(), day.Day()+1, 0, 0, 0, 0, zone).UTC()
}

// lastDay returns the calendar that ends last, or one without a name if one of them never ends.
func (c *Compiler) lastDay(calendars []Calendar) (ending Calendar, last time.Time) {
	for _, cal := range calendars {
		known := c.checker.calendars.compile(cal)
		if known.err != nil {
			return Calendar{}, time.Time{}
		}
		day, ends := known.compiled.last()
		if !ends {
			return Calendar{}, time.Time{}
		}
		if day.After(last) {
			ending, last = cal, day
		}
	}
	return ending, last
}

// ClearFinal removes Final from the calendars of j, without changing the lists that j shares with its copies.
// Versions and signatures leave the field out, because releases up to 0.10 drop it and must compute the same ones.
func (j *Job) ClearFinal() {
	j.OnlyOn, j.ExceptOn = withoutFinal(j.OnlyOn), withoutFinal(j.ExceptOn)
}

func withoutFinal(calendars []Calendar) []Calendar {
	cleared := slices.Clone(calendars)
	for i := range cleared {
		cleared[i].Final = false
	}
	return cleared
}
