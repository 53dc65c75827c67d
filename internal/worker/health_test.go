package worker_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// flatDoorbell finds out at its first ring that its battery is flat.
type flatDoorbell struct {
	doorbell
	executor.HealthState

	rings atomic.Int32
}

func (d *flatDoorbell) Run(ctx context.Context, a executor.Attempt, out executor.Output) run.Outcome {
	if d.rings.Add(1) == 1 {
		d.SetHealth(errors.New("the battery is flat"))
		return executor.Unavailable(d.Health())
	}
	return d.doorbell.Run(ctx, a, out)
}

func TestUnhealthyExecutorTakesNoRuns(t *testing.T) {
	inWorld(t, func(w *world) {
		bell, observed := &flatDoorbell{}, make(chan func() readiness.Worker, 1)
		defer w.start(newScript(), func(o *worker.Options) {
			o.Executors[kindDoorbell] = bell
			o.Observe = func(state func() readiness.Worker) { observed <- state }
		})()
		awaitHealth := func(problem string) {
			w.await("a heartbeat with the executor's health", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
				last := heartbeats[len(heartbeats)-1]
				return last.Unhealthy["doorbell"] == problem && slices.Contains(last.Kinds(), kindDoorbell) == (problem == "")
			})
		}
		held, first, next := newRun("held", time.Hour), newRun("first", 0), newRun("next", 0)
		held.Action, first.Action, next.Action = ring("friend"), ring("friend"), ring("friend")
		w.stage(held)
		w.awaitEvent(run.EventClaimed, held)
		w.stage(first)
		awaitHealth("the battery is flat")
		w.stage(next)
		for _, r := range []run.Run{held, first, next} {
			require.Equal(t, run.ReasonUnhealthy, w.awaitEvent(run.EventReturned, r).Reason, r.Job)
		}
		require.EqualValues(t, 1, bell.rings.Load())
		state := <-observed
		require.True(t, slices.ContainsFunc(state().Reasons(time.Now()), func(r readiness.Reason) bool { return r.Code == readiness.ExecutorUnhealthy }))

		bell.SetHealth(nil)
		awaitHealth("")
		require.Empty(t, state().Unhealthy)
		first.Fence++
		w.stage(first)
		require.Equal(t, run.StateSucceeded, w.awaitEvent(run.EventFinished, first).Outcome.State)
	})
}
