package job

import "time"

// CalendarEnd returns the calendar of only_on after whose last day j is never due, and the end of that day.
// It may be that of a job that j follows. The name is empty if no calendar ends the job.
func (c *Compiler) CalendarEnd(j *Job) (name string, end time.Time) {
	origin := j
	name, last := c.lastDay(j.OnlyOn)
	for _, origin = range c.Followed(j) {
		theirs, day := c.lastDay(origin.OnlyOn)
		sooner := name == "" || day.Before(last)
		if theirs != "" && sooner {
			name, last = theirs, day
		}
	}
	zone := c.Location(origin.Timezone)
	if name == "" || origin.Schedule == "" || zone == nil {
		return "", time.Time{}
	}
	return name, time.Date(last.Year(), last.Month(), last.Day()+1, 0, 0, 0, 0, zone).UTC()
}

// lastDay returns the calendar that ends last, or "" if one of them never ends.
func (c *Compiler) lastDay(calendars []Calendar) (name string, last time.Time) {
	for _, cal := range calendars {
		known := c.checker.calendars.compile(cal)
		if known.err != nil {
			return "", time.Time{}
		}
		day, ends := known.compiled.last()
		if !ends {
			return "", time.Time{}
		}
		if day.After(last) {
			name, last = cal.Name, day
		}
	}
	return name, last
}
