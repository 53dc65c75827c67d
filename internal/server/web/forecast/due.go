package forecast

import (
	"time"

	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/core/plan"
)

// Due is a group with its due times in a period.
type Due struct {
	*Group
	periods.DueTimes
}

// DueIn returns the groups that have due times in a window, even if these are skipped.
func DueIn(groups []Group, w plan.Window) (due []Due) {
	var c Counter
	for i := range groups {
		times := periods.DueIn(groups[i].due, w, c.allowed())
		c.counted += times.Count + times.Excluded
		if times.Count+times.Excluded > 0 {
			due = append(due, Due{&groups[i], times})
		}
	}
	return due
}

// CountJobs returns the number of different jobs. One can have both a schedule and timers.
func CountJobs(due []Due) int {
	names := map[string]bool{}
	for _, d := range due {
		for _, j := range d.Jobs {
			names[j.Name] = true
		}
	}
	return len(names)
}

// NextDue returns the next due times in Unix seconds, by the names of the jobs that have one.
func (f *Forecast) NextDue(now time.Time) map[string]int64 {
	next := make(map[string]int64, len(f.Jobs))
	for _, g := range f.Groups {
		if due := g.next(now); !due.IsZero() {
			for _, j := range g.Jobs {
				next[j.Name] = due.Unix()
			}
		}
	}
	return next
}

// Counter holds one page to maxCounted.
type Counter struct {
	counted int
	Cut     bool // some due times were not counted
}

// allowed returns how many due times of the next group may be computed.
func (c *Counter) allowed() int { return max(leastCounted, maxCounted-c.counted) }

// Each calls visit for the due times of a group in a window, in order.
func (c *Counter) Each(g *Group, w plan.Window, visit func(at time.Time, skipped bool)) {
	left := c.allowed()
	for at, ok := g.due.Next(w.From.Add(-1)); ok && at.Before(w.To); at, ok = g.due.Next(at) {
		if left--; left < 0 {
			c.Cut = true
			return
		}
		c.counted++
		visit(at, g.due.Skipped != nil && g.due.Skipped(at))
	}
}
