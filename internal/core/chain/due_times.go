package chain

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/past"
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

// dueTimes returns those that a job has and has had. A missing or invalid job has none.
func (f *Facts) dueTimes(name string) past.DueTimes {
	times, known := f.times[name]
	if j := f.Graph.Job(name); !known && j != nil {
		times = past.Of(j, f.compiler, f.earlier)
		f.times[name] = times
	}
	return times
}

// earlier returns the earlier schedules of a job.
func (f *Facts) earlier(name string) *past.Record {
	st := f.States[name]
	if f.Outdated(name) { // the edit may have replaced the schedule
		return st.Earlier().Missing(f.Now)
	}
	return st.Earlier()
}

// Outdated reports whether no scheduler has seen the latest edit of a job yet.
func (f *Facts) Outdated(name string) bool {
	j, version := f.Graph.Job(name), f.States[name].Version
	return j != nil && version != "" && version != j.Version()
}

// Zone returns the time zone of a job's due times.
func (f *Facts) Zone(name string) *time.Location {
	if s := f.dueTimes(name).Schedule; s != nil {
		return s.Location()
	}
	return time.UTC
}

func (f *Facts) isDue(name string, at time.Time) bool { return f.dueTimes(name).Has(at) }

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
	to = instant.Earliest(to, f.Now)
	for at := times.Next(from.Add(-1)); !at.IsZero() && !at.After(to); at = times.Next(at) {
		if f.examined++; f.examined > maxExamined || len(due) > MaxDueTimes {
			f.examined = maxExamined + 1
			break
		}
		due = append(due, at)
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
func ranges(times past.DueTimes, due []time.Time) (all []run.Range) {
	for _, at := range due {
		if last := len(all) - 1; last >= 0 && times.Next(all[last].To).Equal(at) {
			all[last].To = at
		} else {
			all = append(all, run.Range{From: at, To: at})
		}
	}
	return all
}
