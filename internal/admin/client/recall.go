package client

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// dispatchedRuns returns the runs that are on a queue or claimed by a worker, so that a pause,
// hold, skip or deletion can wait until they are taken back. It is a recalls.Reader, but cannot
// tell the settings of a run, and so does not serve for edits.
func (c Reader) dispatchedRuns(ctx context.Context, recalls []recalls.Recall) ([]ledger.Run, error) {
	f := runs.Filter{States: []run.State{run.StateQueued, run.StateClaimed}, Since: time.Now().Add(-dispatchedWithin)}
	if len(recalls) == 1 {
		f.Job = recalls[0].Job
	}
	list, err := c.Runs(ctx, f)
	return list.Runs, err
}

// dispatchedWithin is how long ago the last event of such a run may be.
const dispatchedWithin = 24 * time.Hour
