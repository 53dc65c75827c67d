package health

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Missing returns the due times that a job still lacks although it may be succeeding again, oldest first, and the sorted
// dependants that wait for them. These are its blocked and lost due times, and those without a success that a dependant
// needs. A failure at or after since also counts if a follower has given up waiting for it.
func Missing(st *jobstate.JobState, since time.Time) (missing []run.Missing, dependants []string) {
	l := st.Links
	if l == nil {
		return nil, nil
	}
	for i := range l.Results {
		e := &l.Results[i]
		if e.Result != run.ResultFailed && e.Result != run.ResultSkipped {
			continue
		}
		waiting := WaitingFor(st, i)
		if e.Result == run.ResultFailed && !e.At.Before(since) {
			waiting = append(waiting, followers(l)...)
		}
		if len(waiting) > 0 {
			dependants = jobstate.Union(dependants, waiting)
			missing = append(missing, run.Missing{Due: e.Due, Through: e.Through, Result: e.Result})
		}
	}
	for i := range l.Waiting {
		if w := &l.Waiting[i]; w.Blocked() {
			missing = append(missing, run.Missing{Due: w.Due.UTC(), Result: run.ResultPending})
		}
	}
	for _, lost := range l.Lost {
		listed := slices.ContainsFunc(missing, func(m run.Missing) bool { return m.Covers(lost.Due) })
		if !lost.Routine && !listed {
			missing = append(missing, run.Missing{Due: lost.First().UTC(), Through: lost.Due.UTC(), Result: run.ResultSkipped})
		}
	}
	slices.SortStableFunc(missing, func(a, b run.Missing) int { return a.Due.Compare(b.Due) })
	slices.Sort(dependants)
	return missing, dependants
}

// followers returns the dependants that have the job's due times, and need the success of each.
func followers(l *jobstate.Links) (names []string) {
	for _, d := range l.Dependants {
		if d.Follows && d.Need.Result() == job.OnSuccess {
			names = append(names, d.Job)
		}
	}
	return names
}

// WaitingFor returns the dependants that wait, or will wait at their next due time, for the success of a failed or
// skipped entry of the job's results. i is the index of that entry.
func WaitingFor(st *jobstate.JobState, i int) (names []string) {
	results := st.Links.Results
	e := &results[i]
	last := instant.Latest(e.Due, e.Through)
	for _, d := range st.Links.Dependants {
		if d.Job == st.Job || d.Need.Result() != job.OnSuccess {
			continue
		}
		needsAll := d.Need.Match == job.MatchAll
		asksForIt := func(q needs.OpenQuery) bool {
			if needsAll && !q.After.IsZero() {
				return last.After(q.After) && !e.Due.After(q.Due)
			}
			replaces := func(later needs.Entry) bool { return later.Result != run.ResultNotDue && !later.Due.After(q.Due) }
			return e.Result == run.ResultFailed && !e.Due.After(q.Due) && !slices.ContainsFunc(results[i+1:], replaces)
		}
		willAsk := needsAll && !d.Wants.From.IsZero() && last.After(d.Wants.From)
		if willAsk || slices.ContainsFunc(d.Queries, asksForIt) {
			names = append(names, d.Job)
		}
	}
	return names
}
