package read

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// CountUnstarted returns how many runs of a job, or of all (""), are due and have not started.
func (d *Reader) CountUnstarted(ctx context.Context, name string, now time.Time) (int, error) {
	where := condition("r.waits IS NOT NULL AND j.digest IS NOT NULL AND r.due <= ? AND "+model.NotChild, model.Micros(now))
	if name != "" {
		where.and("r.job = (SELECT id FROM jobs WHERE name = ?)", name)
	}
	return view(ctx, d, func(q *snapshot) (n int) {
		if q.visibility == nil {
			q.Query("SELECT count(*) FROM runs r INDEXED BY runs_waits CROSS JOIN jobs j ON j.id = r.job WHERE "+where.String(), where.args...).First(&n)
			return n
		}
		for row := range q.RunRows("runs_waits", where.String(), where.args...) {
			if q.visibility.Job(row.Job) && q.rowVisible(row) {
				n++
			}
		}
		return n
	})
}

// retrying returns the number of jobs that wait for a retry, and status.Survey.Retries.
func (q *snapshot) retrying() (jobs int, sample []ledger.Run) {
	const attempted = "r.waits IS NOT NULL AND r.begun <> 0 AND j.digest IS NOT NULL"
	ids := map[string]int64{}
	for row := range q.RunRows("runs_waits", attempted) {
		if _, counted := ids[row.Job]; counted || !q.visibility.Job(row.Job) {
			continue
		}
		if r := q.visibleRun(row); r != nil && runs.AwaitsRetry(r) {
			ids[row.Job] = row.JobID
		}
	}
	for _, name := range slices.Sorted(maps.Keys(ids))[:min(len(ids), runs.MaxRetrySample)] {
		var latest *ledger.Run // a job can have thousands of timers that wait for a retry
		for row := range q.RunRows("runs_waits", attempted+" AND r.job = ?", ids[name]) {
			if r := q.visibleRun(row); r != nil && runs.AwaitsRetry(r) {
				latest = runs.FailedLast(latest, r)
			}
		}
		if latest != nil {
			sample = append(sample, *latest)
		}
	}
	return len(ids), sample
}
