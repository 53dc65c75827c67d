package sim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/sim"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// TestSlowCommitSeeds runs worlds in which runs are moved while transactions stall.
// `go run ./test/sim/run -slow-commits` runs more.
func TestSlowCommitSeeds(t *testing.T) {
	t.Parallel()
	const seeds = 18
	withdrawn := 0
	for seed := uint64(1); seed <= seeds; seed++ {
		r, err := sim.Run(sim.WithSlowCommits(seed))
		require.NoError(t, err)
		require.Equal(t, check.Pass, r.Report.Verdict, "again with: go run ./test/sim/run -slow-commits -seed %d\n%s", seed, r.Report)
		withdrawn += r.Withdrawn
	}
	require.Greater(t, withdrawn, 3*seeds)
}
