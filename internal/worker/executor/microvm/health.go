package microvm

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// probeEvery is the pause between the probes of an unhealthy executor.
const probeEvery = 5 * time.Second

// bootFailed returns the outcome of an attempt whose machine did not boot. The fault may be the job's,
// such as more memory than the host has, so the executor is only unhealthy if a probe fails too.
func (e *Executor) bootFailed(ctx context.Context, err error) run.Outcome {
	if ctx.Err() == nil && e.Health() == nil {
		if _, broken := e.Probe(ctx); broken != nil && ctx.Err() == nil {
			e.SetHealth(broken)
			select {
			case e.broke <- struct{}{}:
			default:
			}
		}
	}
	if broken := e.Health(); broken != nil && ctx.Err() == nil {
		return executor.Unavailable(broken)
	}
	return unlessCancelled(ctx, err)
}

// watchHealth probes while the executor is unhealthy, until ctx ends.
func (e *Executor) watchHealth(ctx context.Context) {
	for {
		var due <-chan time.Time
		if e.Health() != nil {
			due = time.After(probeEvery)
		}
		select {
		case <-ctx.Done():
			return
		case <-e.broke:
		case <-due:
			_, err := e.Probe(ctx)
			e.SetHealth(err)
		}
	}
}
