package sim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/sim"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// TestGraphSeeds runs worlds in which jobs need each other. `go run ./test/sim/run -graph` runs more.
func TestGraphSeeds(t *testing.T) {
	t.Parallel()
	const seeds = 40
	needs := 0
	for seed := uint64(1); seed <= seeds; seed++ {
		r, err := sim.Run(sim.WithGraph(seed))
		require.NoError(t, err)
		require.NotEqual(t, check.Fail, r.Report.Verdict, "again with: go run ./test/sim/run -graph -seed %d\n%s", seed, r.Report)
		needs += r.Report.Needs
		if seed <= 3 {
			again, err := sim.Run(sim.WithGraph(seed))
			require.NoError(t, err)
			require.Equal(t, r.Hash, again.Hash, "seed %d", seed)
		}
	}
	t.Logf("%d needs of dispatched runs", needs)
	require.Greater(t, needs, 20*seeds)
}
