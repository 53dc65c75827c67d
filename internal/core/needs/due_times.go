package needs

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// DueTimes are those of a schedule that its exclusions leave. Without a schedule there are none.
type DueTimes struct {
	Schedule *schedule.Schedule
	Except   *job.Exclusions
}

// Next returns the first due time after an instant, or zero.
func (d DueTimes) Next(after time.Time) time.Time {
	if d.Schedule == nil {
		return time.Time{}
	}
	due, _, _ := d.Except.Next(d.Schedule, after)
	return due.UTC()
}

// lookBack is how far Previous searches. The 29th of February can be eight years ago.
const lookBack = 9 * 366 * 24 * time.Hour

// Previous returns the last due time before an instant, or zero. Schedules only know their next
// due time, so it bisects the time from which that is still before the instant.
func (d DueTimes) Previous(before time.Time) (previous time.Time) {
	low, high := before.Add(-lookBack), before
	for probe := low; ; probe = low.Add(high.Sub(low) / 2) {
		if due := d.Next(probe); !due.IsZero() && due.Before(before) {
			previous, low = due, due
		} else {
			high = probe
		}
		if high.Sub(low) < time.Second { // due times are whole seconds
			break
		}
	}
	if due := d.Next(low); !due.IsZero() && due.Before(before) {
		return due
	}
	return previous
}

// LatestStandIn returns up to when a due time of a need may stand in for a missed one, for the run of due
// that waits from since to until: half way to the next due time. A run that is late also takes any that had
// come before it, as it would see that one's work without the need. A backfill does not, because it is about
// its own day, so its since is zero.
func (d DueTimes) LatestStandIn(due, since, until time.Time) time.Time {
	if next := d.Next(due); !next.IsZero() {
		until = due.Add(next.Sub(due) / 2)
	}
	return instant.Latest(until, since)
}
