package chain

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Where a job's earlier schedule is not known, or a backfill has replaced it, the ledger has runs at other times than
// the job's due times. A run needs those too, unless a backfill replaces them (needs.Results.Replace).

// wasDue reports whether a schedule has made r due, and it counts.
func (f *Facts) wasDue(r *ledger.Run) bool {
	withdrawn := r.Ended() && saysNotDue(r.Reason)
	return r.ID == run.NewID(r.Job, r.Due, "") && f.dueTimes(r.Job).Excludes(r.Due) == "" && !withdrawn
}

func saysNotDue(reason string) bool {
	return run.Reason(reason).Is(run.ReasonEdited, run.ReasonUpstreamNotDue)
}

// endsOf returns the first and the last due time of a series of skips, if they count. Without them, a dependant would
// use the success before the series once the schedule is edited. A series without a count need not end at a due time.
func (f *Facts) endsOf(s *ledger.Skip) []time.Time {
	if s.Count == 0 || saysNotDue(s.Reason) {
		return nil
	}
	excluded := func(due time.Time) bool { return f.dueTimes(s.Job).Excludes(due) != "" }
	return slices.DeleteFunc([]time.Time{s.Due.UTC(), s.Through.UTC()}, excluded)
}

// recorded returns the due times of a job in a period that the ledger names, in order.
func (f *Facts) recorded(name string, from, to time.Time) []time.Time {
	all := f.resultsOf(name).recorded
	begin, _ := slices.BinarySearchFunc(all, from, time.Time.Compare)
	end, _ := slices.BinarySearchFunc(all, to.Add(1), time.Time.Compare)
	return all[begin:end]
}

// neverDue reports whether a due time of a job's schedule is only a guess, and gets no run.
func (f *Facts) neverDue(name string, at time.Time, planned dueSet) bool {
	return !f.dueTimes(name).Known(at) && !planned[at] && f.resultOf(name, at).state == unknown
}

// replaces reports whether the plan runs a due time in place of all up to the next one.
func (p *planner) replaces(at time.Time, planned dueSet) bool {
	return p.Kind == Backfill && !p.OnlyMissed && planned[at]
}

// latestDue returns the latest due time of a job up to an instant. scheduled is that of its schedule.
func (p *planner) latestDue(name string, scheduled, to time.Time, planned dueSet) time.Time {
	all := p.recorded(name, time.Time{}, to)
	if len(all) == 0 || p.replaces(scheduled, planned) {
		return scheduled
	}
	if last := all[len(all)-1]; last.After(scheduled) || p.neverDue(name, scheduled, planned) {
		return last
	}
	return scheduled
}

// allDue returns the due times of a job in a period, in order.
func (p *planner) allDue(name string, from, to time.Time, planned dueSet) []time.Time {
	all, recorded := p.between(name, from, to), p.recorded(name, from, to)
	if len(recorded) == 0 || from.After(p.States[name].Rescheduled) {
		return all
	}
	set := setOf(slices.DeleteFunc(all, func(at time.Time) bool { return p.neverDue(name, at, planned) }))
	for _, at := range recorded {
		if !p.replaces(p.dueAtOrBefore(name, at), planned) {
			set[at] = true
		}
	}
	return set.sorted()
}
