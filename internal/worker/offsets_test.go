package worker_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/test/harness/staleleader"
)

// TestAStaleLeaderRepeatsNoRunAfterARebalance refuses the first fetch of a worker that takes over
// a partition. It knows nothing of what the other worker has claimed since it joined.
func TestAStaleLeaderRepeatsNoRunAfterARebalance(t *testing.T) {
	inWorld(t, func(w *world) {
		w.mute.Store(true)
		s := newScript()
		stopFirst := w.start(s, nil)
		defer w.start(s, func(o *worker.Options) { o.Name = "w2" })()
		done := newRun("done", 0)
		w.stage(done)
		require.Equal(t, "w1", w.awaitEvent(run.EventFinished, done).By)
		stopFirst()

		stale := staleleader.RefuseFetch(w.broker, w.names.Runs(cluster), 0)
		require.NoError(t, stale.Wait(w.t.Context(), 1))
		fresh := newRun("fresh", 0)
		w.stage(fresh)
		w.awaitEvent(run.EventFinished, fresh)
		require.Len(t, s.started, 2)
	})
}

// TestAStaleLeaderRepeatsNoRunAfterARestart tells a starting worker that the queue ends before the
// committed offset.
func TestAStaleLeaderRepeatsNoRunAfterARestart(t *testing.T) {
	inWorld(t, func(w *world) {
		w.mute.Store(true)
		s := newScript()
		stop := w.start(s, nil)
		done := newRun("done", 0)
		w.stage(done)
		w.awaitEvent(run.EventFinished, done)
		stop()

		staleleader.ListEmpty(w.broker)
		defer w.start(s, nil)()
		fresh := newRun("fresh", 0)
		w.stage(fresh)
		w.awaitEvent(run.EventFinished, fresh)
		require.Len(t, s.started, 2)
	})
}
