package sim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/sim"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// TestAdmissionSeeds runs worlds in which all features meet. `go run ./test/sim/run -admission` runs more.
func TestAdmissionSeeds(t *testing.T) {
	t.Parallel()
	const seeds = 20
	timers, repaired := 0, 0
	for seed := uint64(1); seed <= seeds; seed++ {
		r, err := sim.Run(sim.WithAdmission(seed))
		require.NoError(t, err)
		require.NotEqual(t, check.Fail, r.Report.Verdict, "again with: go run ./test/sim/run -admission -seed %d\n%s", seed, r.Report)
		timers, repaired = timers+r.Report.Timers, repaired+r.Report.Repaired
	}
	require.Greater(t, timers, 15*seeds)
	require.Greater(t, repaired, 2*seeds)
}
