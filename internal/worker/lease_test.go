package worker_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// remote is a script whose attempts other workers can adopt.
type remote struct {
	*script

	released chan string
}

func (remote) Capabilities() run.Capabilities { return run.Capabilities{Adoptable: true} }

func (r remote) Run(ctx context.Context, a executor.Attempt, out executor.Output) run.Outcome {
	o := r.script.Run(ctx, a, out)
	if run.HandsOver(o.Reason) {
		o.State = run.StateLost
	}
	return o
}

func (r remote) Release(_ context.Context, a executor.Attempt) error {
	r.released <- a.Identity.Job
	return nil
}

// TestAdoptableAttempts checks what a worker releases, stops and leaves running.
func TestAdoptableAttempts(t *testing.T) {
	inWorld(t, func(w *world) {
		e := remote{newScript("stopped", "left"), make(chan string, 4)}
		stop := w.start(e, func(o *worker.Options) { o.Drain = job.MaxDuration })
		own, adopted, stopped, left := newRun("own", 0), newRun("adopted", 0), newRun("stopped", 0), newRun("left", 0)
		adopted.Takeovers, stopped.Takeovers, stopped.Stop = 1, 1, run.ReasonReplaced
		for _, r := range []run.Run{own, adopted, stopped} {
			w.stage(r)
			require.Equal(t, r.Stop, w.awaitEvent(run.EventFinished, r).Outcome.Reason)
			require.Equal(t, r.Takeovers > 0, (<-e.started).command.Lease.Takeover)
		}
		w.stage(left)
		<-e.started
		stop()
		o := w.awaitEvent(run.EventFinished, left).Outcome
		require.Equal(t, run.StateLost, o.State)
		require.Equal(t, run.ReasonDraining, o.Reason)
		require.Len(t, e.released, 1)
		require.Equal(t, "own", <-e.released)

		for _, value := range w.read(w.names.Output(cluster)) {
			chunk, err := topic.DecodeOutput(value)
			require.NoError(t, err)
			require.Equal(t, chunk.Run == adopted.ID || chunk.Run == stopped.ID, chunk.Seq > 1000, "an adopter's output follows that of the first worker")
			require.False(t, chunk.Run == left.ID && chunk.Last, "the output goes on elsewhere")
		}
	})
}
