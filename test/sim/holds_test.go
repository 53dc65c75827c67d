package sim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/sim"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// TestHoldSeeds runs worlds with drains, timed pauses, skips and mutes. `go run ./test/sim/run -holds` runs more.
func TestHoldSeeds(t *testing.T) {
	t.Parallel()
	const seeds = 15
	held := 0
	for seed := uint64(1); seed <= seeds; seed++ {
		r, err := sim.Run(sim.WithHolds(seed))
		require.NoError(t, err)
		require.NotEqual(t, check.Fail, r.Report.Verdict, "again with: go run ./test/sim/run -holds -seed %d\n%s", seed, r.Report)
		held += r.Report.Held
	}
	require.Greater(t, held, 3*seeds)
}
