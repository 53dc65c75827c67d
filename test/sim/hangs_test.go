package sim_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/sim"
	"github.com/belfry-cron/belfry/test/sim/check"
)

func TestHangSeeds(t *testing.T) {
	t.Parallel()
	for seed := uint64(1); seed <= 12; seed++ {
		r, err := sim.Run(sim.WithHangs(seed))
		require.NoError(t, err)
		require.Equal(t, check.Pass, r.Report.Verdict, "again with: go run ./test/sim/run -hangs -seed %d\n%s", seed, r.Report)
	}
}

func TestWaitSeeds(t *testing.T) {
	t.Parallel()
	for seed := uint64(1); seed <= 4; seed++ {
		r, err := sim.Run(sim.WithWaits(seed))
		require.NoError(t, err)
		require.Equal(t, check.Pass, r.Report.Verdict, "seed %d\n%s", seed, r.Report)
	}
}

func TestHangsWithoutSpareSlotsAreFound(t *testing.T) {
	t.Parallel()
	c := sim.WithHangs(1)
	c.Overload.Hung, c.Overload.Defaults = 30, false
	r, err := sim.Run(c)
	require.NoError(t, err)
	require.Contains(t, fmt.Sprint(r.Report), "while other jobs hung")
}

// TestDefaultsDelayNoRun runs each overload twice. With default settings, every run must start at the same instant
// as on workers without a reserve.
func TestDefaultsDelayNoRun(t *testing.T) {
	t.Parallel()
	for seed := uint64(1); seed <= 4; seed++ {
		withDefaults, err := sim.Run(sim.WithDefaultSlots(seed))
		require.NoError(t, err)
		require.Equal(t, check.Pass, withDefaults.Report.Verdict, "seed %d\n%s", seed, withDefaults.Report)

		c := sim.WithoutKeptSlots(seed)
		c.Overload.Computes = true
		withoutReserve, err := sim.Run(c)
		require.NoError(t, err)
		require.Equal(t, withoutReserve.Hash, withDefaults.Hash, "seed %d", seed)
	}
}
