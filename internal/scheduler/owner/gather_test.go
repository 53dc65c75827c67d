package owner

import (
	"log/slog"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/ownership"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/scheduler/hostclock"
	"github.com/belfry-cron/belfry/internal/scheduler/metrics"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
)

// TestOverdueShardTakesWaitingInputs checks that a shard whose next step is due at once still gets the
// snapshot and the events that are ready. Left to select, it would get both in a third of the rounds.
func TestOverdueShardTakesWaitingInputs(t *testing.T) {
	p := &process.Process{Metrics: metrics.New(prometheus.NewRegistry()), Clock: hostclock.New("s", "", hostclock.Machine{}, slog.New(slog.DiscardHandler))}
	for range 100 {
		batches, snapshots := make(chan batch, 1), make(chan Snapshot, 1)
		in := &inbox{
			p: p, status: new(status.Shard), batches: batches, snapshots: snapshots,
			state: &ownership.State{Core: shard.New(shard.Config{}, nil), Intake: shard.NewIntake(0)},
			pace:  &pace{changesRead: time.Hour}, // there is no Kafka to ask, however long the test takes
		}
		in.state.Intake.Take([]shard.Input{shard.JobsLoaded{}}, shard.Offsets{})
		batches <- batch{read: shard.Offsets{Events: 7}}
		snapshots <- Snapshot{End: 7}

		inputs, err := in.gather(t.Context())
		require.NoError(t, err)
		require.Contains(t, inputs, shard.EventsRead{Next: 7})
		require.IsType(t, shard.Heartbeats{}, inputs[len(inputs)-1])
	}
}
