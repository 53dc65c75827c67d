package read

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// PastJob counts the rows of a job that were due in a period.
type PastJob struct {
	Job         string
	First, Last time.Time
	Ran         int // also those that have not ended
	Skipped     int
}

// PastJobs returns the jobs that had runs or skips due from an instant and before another, in no
// order. cluster may be empty.
func (d *Reader) PastJobs(ctx context.Context, cluster string, from, before time.Time) ([]PastJob, error) {
	return view(ctx, d, func(q *snapshot) (all []PastJob) {
		if q.visibility != nil {
			return q.visiblePastJobs(cluster, from, before)
		}
		where := condition("due >= ? AND due < ?", model.Micros(from), model.Micros(before))
		where.equal("cluster", cluster)
		where.and(model.NotChild)
		query := `SELECT (SELECT name FROM jobs WHERE id = job), min(due), max(due), state, sum(max(coalesce(count, 1), 1))
			FROM runs WHERE ` + where.String() + " GROUP BY job, state ORDER BY job"
		var name string
		var first, last, n int64
		var state any
		for range q.Query(query, where.args...).Rows(&name, &first, &last, &state, &n) {
			if len(all) == 0 || all[len(all)-1].Job != name {
				all = append(all, PastJob{Job: name})
			}
			all[len(all)-1].add(model.Instant(first), model.Instant(last), model.StateOf(state) == run.StateSkipped, n)
		}
		return all
	})
}

// visiblePastJobs is PastJobs for a scope, which may hide single rows.
func (q *snapshot) visiblePastJobs(cluster string, from, before time.Time) (all []PastJob) {
	for _, name := range q.jobsNamed("") {
		j := PastJob{Job: name}
		q.results(name, cluster, from, before, func(r *result) {
			skipped := r.tally[model.ClassSkipped]
			j.add(r.due, r.due, skipped > 0, max(skipped, 1))
		})
		if !j.First.IsZero() {
			all = append(all, j)
		}
	}
	return all
}

func (j *PastJob) add(first, last time.Time, skipped bool, n int64) {
	j.First, j.Last = instant.Sooner(j.First, first), instant.Latest(j.Last, last)
	if skipped {
		j.Skipped += int(n)
	} else {
		j.Ran += int(n)
	}
}

// JobNames returns the first names of the visible jobs, also deleted ones, that match a search as in phrase.HasWords.
func (d *Reader) JobNames(ctx context.Context, search string, most int) ([]string, error) {
	return view(ctx, d, func(q *snapshot) []string {
		where := condition("name <> ''")
		where.hasWords("lower(name)", search)
		names := schema.Column[string](q.Query("SELECT name FROM jobs WHERE "+where.String()+" ORDER BY name", where.args...))
		names = slices.DeleteFunc(names, func(name string) bool { return !q.visibility.Past(name) })
		return names[:min(len(names), most)]
	})
}
