package sim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/sim"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// TestTimerSeeds runs worlds with timers. `go run ./test/sim/run -timers` runs more.
func TestTimerSeeds(t *testing.T) {
	t.Parallel()
	const seeds = 20
	fired := 0
	for seed := uint64(1); seed <= seeds; seed++ {
		r, err := sim.Run(sim.WithTimers(seed))
		require.NoError(t, err)
		require.NotEqual(t, check.Fail, r.Report.Verdict, "again with: go run ./test/sim/run -timers -seed %d\n%s", seed, r.Report)
		fired += r.Report.Timers
	}
	require.Greater(t, fired, 40*seeds)
}
