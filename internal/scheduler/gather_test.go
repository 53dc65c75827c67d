package scheduler

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/shard"
)

// TestOverdueShardTakesWaitingInputs checks that a shard whose next step is due at once still gets the
// snapshot and the events that are ready. Left to select, it would get both in a third of the rounds.
func TestOverdueShardTakesWaitingInputs(t *testing.T) {
	s := &scheduler{metrics: newMetrics(prometheus.NewRegistry()), born: time.Now()}
	for range 100 {
		te := &term{
			loop: &loop{scheduler: s, snapshots: make(chan snapshotted, 1)},
			core: shard.New(shard.Config{}, nil), intake: shard.NewIntake(0),
			changesRead: time.Hour, // there is no Kafka to ask, however long the test takes
		}
		te.intake.Take([]shard.Input{shard.JobsLoaded{}}, shard.Offsets{})
		batches := make(chan batch, 1)
		batches <- batch{read: shard.Offsets{Events: 7}}
		te.snapshots <- snapshotted{end: 7}

		inputs, err := te.gather(t.Context(), batches)
		require.NoError(t, err)
		require.Contains(t, inputs, shard.EventsRead{Next: 7})
		require.IsType(t, shard.Heartbeats{}, inputs[len(inputs)-1])
	}
}
