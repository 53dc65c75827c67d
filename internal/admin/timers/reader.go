package timers

import (
	"context"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Reader is the part of admin.Inspector that is about timers.
type Reader interface {
	// Timers lists timers of a job, or returns a *jobs.NotFoundError. It reads all timers of the job's shard.
	Timers(ctx context.Context, f Filter) (List, error)
}

// Changer is the part of admin.Writer that is about timers.
type Changer interface {
	ChangeTimers(ctx context.Context, name string, requests []run.TimerRequest) ([]Result, error)
}
