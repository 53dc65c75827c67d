package sim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/sim"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// TestPauseSeeds runs worlds with paused machines, expiring heartbeats and replaced workers.
// `go run ./test/sim/run -pauses` runs more.
func TestPauseSeeds(t *testing.T) {
	t.Parallel()
	for seed := uint64(1); seed <= 12; seed++ {
		r, err := sim.Run(sim.WithPauses(seed))
		require.NoError(t, err)
		require.Equal(t, check.Pass, r.Report.Verdict, "again with: go run ./test/sim/run -pauses -seed %d\n%s", seed, r.Report)
	}
}
