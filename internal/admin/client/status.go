package client

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/routes"
)

// Status implements admin.Reader.
func (c *Client) Status(ctx context.Context) (admin.Status, error) {
	var s admin.Status
	err := c.do(ctx, callTo(routes.GetStatus), &s)
	return s, err
}

// JobStatus implements admin.Inspector.
func (c *Client) JobStatus(ctx context.Context, name string) (admin.JobState, error) {
	var row jobRow
	err := c.do(ctx, callTo(routes.GetJob, name), &row)
	state := admin.JobState{JobStatus: row.status(), Failed: new(row.Failures > 0), Late: row.Late, NotInTime: row.NotInTime, Wait: row.Wait, PendingTimers: row.Timers}
	state.Deadline = row.Deadline
	return state, ifMissing(err, &admin.NoJobError{Job: name})
}
