package past

import (
	"reflect"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// The limits of a Record. It is part of the job's state, which must fit into one Kafka record.
const (
	MaxPeriods = 50
	MaxBytes   = 32 << 10
)

// Period has the due times of a job after one instant, and up to another.
type Period struct {
	After time.Time `json:"after,omitzero"`
	Until time.Time `json:"until"`
	Rules
}

// Rules give due times. Without a schedule, there are none.
type Rules struct {
	job.Timing
	// Offset applies if there is no Timezone. It is how far the zone was ahead of UTC in earlier time zone data.
	Offset   time.Duration  `json:"offset_ms,omitzero" bound:"zoneOffset"`
	Excluded []job.Excluded `json:"excluded,omitempty" bound:"2*jobstate.MaxVia"`
}

// Record has the earlier schedules of a job. It is never changed in place, and nil is an empty one.
type Record struct {
	// Periods are in order, and do not overlap.
	Periods []Period `json:"periods,omitempty" bound:"past.MaxPeriods"`
	// UnknownUntil is up to when the due times outside of Periods are not known, or zero.
	UnknownUntil time.Time `json:"unknown_until,omitzero"`
	// Rescheduled is the latest change of the schedule that the record knows of.
	Rescheduled time.Time `json:"rescheduled,omitzero"`
}

func (r *Record) copy() *Record {
	if r == nil {
		return &Record{}
	}
	return new(*r)
}

// All returns the periods.
func (r *Record) All() []Period {
	if r == nil {
		return nil
	}
	return r.Periods
}

// End returns when the last period ends, or zero.
func (r *Record) End() time.Time {
	if r == nil || len(r.Periods) == 0 {
		return time.Time{}
	}
	return r.Periods[len(r.Periods)-1].Until
}

// With returns r with these periods, which replace what r says about their time. It forgets the oldest
// periods that exceed the limits.
func (r *Record) With(periods ...Period) *Record {
	if len(periods) == 0 {
		return r
	}
	r = r.copy()
	r.Periods = Join(slices.Concat(r.Periods, periods))
	for len(r.Periods) > MaxPeriods || size(r.Periods) > MaxBytes {
		r.UnknownUntil = instant.Latest(r.UnknownUntil, r.Periods[0].Until)
		r.Periods = r.Periods[1:]
	}
	return r
}

// Until returns r without what it says about the time after an instant.
func (r *Record) Until(end time.Time) *Record {
	if r == nil {
		return nil
	}
	r = r.copy()
	r.Periods = Before(r.Periods, end)
	r.UnknownUntil = instant.Earliest(r.UnknownUntil, end).UTC()
	return r
}

// WithOffset returns r with a fixed offset in place of a zone, for the time after an instant. It is called when new
// time zone data gives that zone another offset.
func (r *Record) WithOffset(zone string, offset time.Duration, after time.Time) *Record {
	var fixed []Period
	for _, p := range clip(r.All(), after, r.End()) {
		if p.Timezone == zone {
			p.Timezone, p.Offset = "", offset
			fixed = append(fixed, p)
		}
	}
	return r.With(fixed...)
}

// Noting returns r with a change of the schedule that was recorded.
func (r *Record) Noting(rescheduled time.Time) *Record {
	r = r.copy()
	r.Rescheduled = rescheduled
	return r
}

// Missing returns r with a change of the schedule that was not recorded.
func (r *Record) Missing(rescheduled time.Time) *Record {
	r = r.Noting(rescheduled)
	r.UnknownUntil = instant.Latest(r.UnknownUntil, rescheduled)
	return r
}

// Before returns the parts of the periods up to an instant.
func Before(periods []Period, until time.Time) []Period { return clip(periods, time.Time{}, until) }

// clip returns the parts of the periods after one instant, and up to another.
func clip(periods []Period, after, until time.Time) (parts []Period) {
	for _, p := range periods {
		p.After = instant.Latest(p.After, after).UTC()
		p.Until = instant.Earliest(p.Until, until).UTC()
		if p.Until.After(p.After) {
			parts = append(parts, p)
		}
	}
	return parts
}

// Join puts periods in order. Where they overlap, the later one in the list applies.
func Join(periods []Period) (joined []Period) {
	for _, p := range periods {
		joined = overlay(joined, p)
	}
	return joined
}

// overlay returns the periods with p in place of what they say about its time.
func overlay(periods []Period, p Period) (joined []Period) {
	if !p.Until.After(p.After) {
		return periods
	}
	p.After, p.Until = p.After.UTC(), p.Until.UTC()
	end := (&Record{Periods: periods}).End()
	for _, next := range slices.Concat(Before(periods, p.After), []Period{p}, clip(periods, p.Until, end)) {
		last := len(joined) - 1
		if last >= 0 && joined[last].Until.Equal(next.After) && reflect.DeepEqual(joined[last].Rules, next.Rules) {
			joined[last].Until = next.Until
		} else {
			joined = append(joined, next)
		}
	}
	return joined
}

// size returns about how many bytes the schedules and calendars of the periods take in a record.
func size(periods []Period) (bytes int) {
	for i := range periods {
		bytes += len(periods[i].Schedule) + job.SizeOfExcluded(periods[i].Excluded)
	}
	return bytes
}
