package client

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/status"
)

// Status asks the server how the jobs are, and which need attention.
func (c Reader) Status(ctx context.Context) (status.Status, error) {
	var s status.Status
	err := c.client.do(ctx, callTo(routes.GetStatus), &s)
	return s, err
}

// JobStatus asks the server for one job with its health, but without its runs, or returns a *jobs.NotFoundError.
func (c Reader) JobStatus(ctx context.Context, name string) (jobs.JobState, error) {
	var row jobRow
	err := c.client.do(ctx, callTo(routes.GetJob, name), &row)
	state := jobs.JobState{JobStatus: row.status(), Failed: new(row.Failures > 0), Late: row.Late, NotInTime: row.NotInTime, Wait: row.Wait, PendingTimers: row.Timers}
	state.Deadline = row.Deadline
	return state, ifMissing(err, &jobs.NotFoundError{Job: name})
}
