package claim

import (
	"slices"
	"time"
)

const (
	// clockSamples is how many readings of the schedulers' time are remembered. They come
	// each second, and the least delayed one counts.
	clockSamples = 30
	// clockAhead is how far the worker's clock may be ahead of theirs before it is corrected. A
	// scheduler that is this far behind most others gives up its shards (member.Clocks).
	clockAhead = 10 * time.Second
)

// Clock keeps a worker whose wall clock is ahead from starting runs as soon as it has claimed them. It learns
// the schedulers' time from the control topic, and belongs to the worker's loop. It only ever sets the time
// back, which delays no run for longer than its lead (longestHold).
type Clock struct {
	// origins contains what the schedulers' time was at least when the monotonic clock began.
	origins [clockSamples]time.Time
	next    int
	origin  time.Time // the latest of them
}

// Observe records the schedulers' time at, which the worker has read at the monotonic time mono. The loop
// calls it for each ControlFree, about once a second. A zero time is ignored.
func (c *Clock) Observe(at time.Time, mono time.Duration) {
	if at.IsZero() {
		return
	}
	c.origins[c.next], c.next = at.Add(-mono), (c.next+1)%clockSamples
	c.origin = slices.MaxFunc(c.origins[:], time.Time.Compare)
}

// Correct returns now unchanged, unless its wall clock is more than clockAhead ahead of the schedulers' time,
// which then replaces it. The loop passes every reading of the clocks through it before State sees that.
func (c *Clock) Correct(now Now) Now {
	if theirs := c.origin.Add(now.Mono); !c.origin.IsZero() && now.Wall.Sub(theirs) > clockAhead {
		now.Wall = theirs
	}
	return now
}
