package worker_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker"
)

// intercom is a doorbell whose attempts are calls.
type intercom struct{ doorbell }

func (intercom) Capabilities() run.Capabilities { return run.Capabilities{Call: true} }

// TestCallsPassCommandsOnTheQueue puts a call behind more commands than a full worker claims otherwise.
func TestCallsPassCommandsOnTheQueue(t *testing.T) {
	inWorld(t, func(w *world) {
		host := newScript("long")
		stop := w.start(host, func(o *worker.Options) { o.Slots, o.CallSlots, o.Executors[kindDoorbell] = 1, 5, intercom{} })
		defer stop()
		first := newRun("long", 0)
		w.stage(first)
		w.awaitEvent(run.EventStarting, first)
		for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
			w.stage(newRun(name, 0))
		}
		call := newRun("call", 0)
		call.Action = ring("friend")
		w.stage(call)
		require.Equal(t, run.StateSucceeded, w.awaitEvent(run.EventFinished, call).Outcome.State)
		require.Len(t, host.started, 1)
		w.await("a heartbeat with call slots", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			last := heartbeats[len(heartbeats)-1]
			return last.Calls.Total == 5 && last.Calls.Free == 5 && slices.Equal(last.CallExecutors, []job.Kind{kindDoorbell})
		})
	})
}
