package past

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// DueTimes are those of a schedule that its exclusions leave. Without a schedule there are none.
// After With, they also have the job's earlier schedules.
type DueTimes struct {
	Schedule *schedule.Schedule
	Except   *job.Exclusions
	earlier  *earlier
}

// earlier compiles each period when it is first needed, because most questions are about the present.
type earlier struct {
	Record
	compiler *job.Compiler
	compiled map[int]DueTimes
}

// With returns d with the earlier schedules of a record, which may be nil.
func (d DueTimes) With(r *Record, c *job.Compiler) DueTimes {
	d.earlier = nil
	if r != nil {
		d.earlier = &earlier{Record: *r, compiler: c}
	}
	return d
}

// Current returns d without the earlier schedules.
func (d DueTimes) Current() DueTimes { return d.With(nil, nil) }

// Rules returns the current schedule and exclusions in the form in which they are stored.
func (d DueTimes) Rules() Rules {
	return Rules{Timing: job.TimingOf(d.Schedule), Excluded: d.Except.All()}
}

func (d DueTimes) periods() []Period {
	if d.earlier == nil {
		return nil
	}
	return d.earlier.Periods
}

// during returns the due times of period i. It has none if this release cannot read its schedule.
func (e *earlier) during(i int) DueTimes {
	times, known := e.compiled[i]
	if known {
		return times
	}
	p := &e.Periods[i]
	zone := e.compiler.Location(p.Timezone)
	if p.Timezone == "" {
		zone = time.FixedZone("", int(p.Offset.Seconds()))
	}
	if p.Schedule != "" {
		times.Schedule, times.Except, _ = e.compiler.InheritIn(zone, &job.Job{}, p.Schedule, p.Excluded)
	}
	if e.compiled == nil {
		e.compiled = map[int]DueTimes{}
	}
	e.compiled[i] = times
	return times
}

// periodAt returns the index of the period that has an instant, or -1.
func (d DueTimes) periodAt(at time.Time) int {
	return slices.IndexFunc(d.periods(), func(p Period) bool { return at.After(p.After) && !at.After(p.Until) })
}

// At returns the schedule and the exclusions that applied at an instant.
func (d DueTimes) At(at time.Time) DueTimes {
	if i := d.periodAt(at); i >= 0 {
		return d.earlier.during(i)
	}
	return d.Current()
}

// IsEarlier reports whether an instant is in a recorded period.
func (d DueTimes) IsEarlier(at time.Time) bool { return d.periodAt(at) >= 0 }

// Known reports whether it is known which due times the job had around an instant.
func (d DueTimes) Known(at time.Time) bool {
	return d.earlier == nil || at.After(d.earlier.UnknownUntil) || d.IsEarlier(at)
}

// Exist reports whether the job has a schedule, or has had one.
func (d DueTimes) Exist() bool {
	return d.Schedule != nil || slices.ContainsFunc(d.periods(), func(p Period) bool { return p.Schedule != "" })
}

// Has reports whether an instant is a due time.
func (d DueTimes) Has(at time.Time) bool { return d.At(at).next(at.Add(-1)).Equal(at) }

// Excludes returns the calendar or the blackout that excluded an instant, or "".
func (d DueTimes) Excludes(at time.Time) string {
	if i := d.periodAt(at); i >= 0 {
		return d.earlier.during(i).Except.Inherited(at)
	}
	return d.Except.Reason(at)
}

// next is like Next without the earlier schedules.
func (d DueTimes) next(after time.Time) time.Time {
	if d.Schedule == nil {
		return time.Time{}
	}
	due, _, _ := d.Except.Next(d.Schedule, after)
	return due.UTC()
}

// Next returns the first due time after an instant, or zero.
func (d DueTimes) Next(after time.Time) time.Time {
	for i := range d.periods() {
		p := &d.earlier.Periods[i]
		if !after.Before(p.Until) {
			continue
		}
		if after.Before(p.After) {
			if due := d.next(after); !due.IsZero() && !due.After(p.After) {
				return due
			}
			after = p.After
		}
		if due := d.earlier.during(i).next(after); !due.IsZero() && !due.After(p.Until) {
			return due
		}
		after = p.Until
	}
	return d.next(after)
}

// lookBack is how far Previous searches. The 29th of February can be eight years ago.
const lookBack = 9 * 366 * 24 * time.Hour

// Previous returns the last due time before an instant, or zero. Schedules only know their next
// due time, so it bisects the time from which that is still before the instant.
func (d DueTimes) Previous(before time.Time) (previous time.Time) {
	low, high := before.Add(-lookBack), before
	// Each run asks, and most schedules are regular. So the first try goes back by the distance to the next due time.
	probe := low
	if next := d.Next(before); !next.IsZero() {
		probe = instant.Latest(low, before.Add(-next.Sub(before)-time.Second/2))
	}
	for high.Sub(low) >= time.Second { // due times are whole seconds
		if due := d.Next(probe); due.IsZero() || !due.Before(before) {
			high = probe
		} else if next := d.Next(due); next.IsZero() || !next.Before(before) {
			return due
		} else {
			previous, low = next, next
		}
		probe = low.Add(high.Sub(low) / 2)
	}
	if due := d.Next(low); !due.IsZero() && due.Before(before) {
		return due
	}
	return previous
}

// Offset returns how far the job's zone was ahead of UTC at an instant.
func (d DueTimes) Offset(at time.Time) (offset time.Duration, hadSchedule bool) {
	s := d.At(at).Schedule
	if s == nil {
		return 0, false
	}
	_, seconds := at.In(s.Location()).Zone()
	return time.Duration(seconds) * time.Second, true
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
