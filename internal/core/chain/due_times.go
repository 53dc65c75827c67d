package chain

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// MaxDueTimes limits the due times of a plan. To find them, it examines at most maxExamined.
const (
	MaxDueTimes = 1_000_000
	maxExamined = 4 * MaxDueTimes
)

// dueSet is a set of due times, which must be in UTC.
type dueSet map[time.Time]bool

func setOf(due []time.Time) dueSet {
	set := make(dueSet, len(due))
	for _, at := range due {
		set[at] = true
	}
	return set
}

func (s dueSet) sorted() []time.Time { return slices.SortedFunc(maps.Keys(s), time.Time.Compare) }

// dueTimes returns those of a job. A missing or invalid job has none.
func (f *Facts) dueTimes(name string) needs.DueTimes {
	times, known := f.times[name]
	if j := f.Graph.Job(name); !known && j != nil {
		times.Schedule, times.Except, _ = f.compiler.DueTimes(j)
		f.times[name] = times
	}
	return times
}

// Zone returns the time zone of a job's due times.
func (f *Facts) Zone(name string) *time.Location {
	if s := f.dueTimes(name).Schedule; s != nil {
		return s.Location()
	}
	return time.UTC
}

func (f *Facts) isDue(name string, at time.Time) bool {
	return f.dueTimes(name).Next(at.Add(-1)).Equal(at)
}

// dueAtOrBefore returns zero if there is no such due time.
func (f *Facts) dueAtOrBefore(name string, at time.Time) time.Time {
	switch {
	case at.Unix() <= 0:
		return time.Time{}
	case f.isDue(name, at):
		return at.UTC()
	}
	return f.dueTimes(name).Previous(at)
}

// between returns the past due times of a job in a period, and at most one more than MaxDueTimes.
func (f *Facts) between(name string, from, to time.Time) (due []time.Time) {
	times := f.dueTimes(name)
	if times.Schedule == nil {
		return nil
	}
	to = instant.Earliest(to, f.Now)
	for at, ok := times.Schedule.Next(from.Add(-1)); ok && !at.After(to); at, ok = times.Schedule.Next(at) {
		if f.examined++; f.examined > maxExamined || len(due) > MaxDueTimes {
			f.examined = maxExamined + 1
			break
		}
		if times.Except.Reason(at) == "" {
			due = append(due, at.UTC())
		}
	}
	return due
}

// lastToNeed returns an instant after which no due time of a job needs one of upstream up to at.
func (f *Facts) lastToNeed(name, upstream string, at time.Time) time.Time {
	return instant.Latest(cmp.Or(f.dueTimes(upstream).Next(at), f.Now), f.dueTimes(name).Next(at))
}

// needsOf returns the needs of a job. With depends_on_past, it is its own last need.
func (f *Facts) needsOf(name string) []job.Need {
	if j := f.Graph.Job(name); j != nil && j.DependsOnPast {
		return append(slices.Clone(j.Needs), job.Need{Job: name})
	}
	return f.Graph.Needs(name)
}

// ranges returns the periods that contain exactly these due times.
func ranges(times needs.DueTimes, due []time.Time) (all []run.Range) {
	for _, at := range due {
		if last := len(all) - 1; last >= 0 && times.Next(all[last].To).Equal(at) {
			all[last].To = at
		} else {
			all = append(all, run.Range{From: at, To: at})
		}
	}
	return all
}
