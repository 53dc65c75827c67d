package chain

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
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

// inheritedTimes returns the due times of a job as its shard knows them, which is without the calendars
// of the job that it follows.
func (f *Facts) inheritedTimes(name string) needs.DueTimes {
	times := f.dueTimes(name)
	if j := f.Graph.Job(name); j.Follows() != "" && times.Except != nil {
		times.Schedule, times.Except, _ = f.compiler.Inherit(j, job.TimingOf(times.Schedule))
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

// timesForRanges returns the schedule by which the periods of a backfill are cut. A job asks the one that it
// follows whether a due time counts. If that has it from a third and has forgotten, an excluded one
// could run, or release a teardown. So the periods then leave those out.
func (f *Facts) timesForRanges(r *run.Request, due []time.Time) needs.DueTimes {
	followed := f.Graph.Job(f.Graph.Job(r.Job).Follows())
	if followed == nil || followed.Follows() == "" {
		return f.dueTimes(r.Job)
	}
	inherited := f.inheritedTimes(r.Job)
	wouldRun := slices.ContainsFunc(r.Known, func(k run.Known) bool { return k.Job == followed.Name })
	if wouldRun || len(ranges(inherited, due)) <= run.MaxRanges {
		return inherited
	}
	return f.dueTimes(r.Job)
}

// notDueAfter returns the past due times right after each part that the shard of a job takes for due, although
// a job that it follows excludes them.
func (f *Facts) notDueAfter(name string, parts []run.Range) (all []run.Range) {
	actual, inherited := f.dueTimes(name), f.inheritedTimes(name)
	for _, part := range parts {
		first := inherited.Next(part.To)
		end := instant.Earliest(cmp.Or(actual.Next(part.To), f.Now), f.Now)
		if !first.IsZero() && first.Before(end) {
			all = append(all, run.Range{From: first, To: inherited.Previous(end)})
		}
	}
	return all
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
