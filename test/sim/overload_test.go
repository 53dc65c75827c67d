package sim_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/sim"
	"github.com/belfry-cron/belfry/test/sim/check"
)

func TestOverloadSeeds(t *testing.T) {
	t.Parallel()
	worst := 0.0
	for seed := uint64(1); seed <= 12; seed++ {
		r, err := sim.Run(sim.WithOverload(seed))
		require.NoError(t, err)
		require.Equal(t, check.Pass, r.Report.Verdict, "again with: go run ./test/sim/run -overload -seed %d\n%s", seed, r.Report)
		worst = max(worst, float64(r.Report.Recovery)/float64(r.Report.Backlog))
	}
	t.Logf("figure: an overload ended in at most %.2f times what its backlog needed", worst)
}

func TestOverloadWithoutKeptSlots(t *testing.T) {
	t.Parallel()
	for seed := uint64(1); seed <= 12; seed++ {
		r, err := sim.Run(sim.WithoutKeptSlots(seed))
		require.NoError(t, err)
		require.Equal(t, check.Pass, r.Report.Verdict, "seed %d\n%s", seed, r.Report)
	}
}

// TestAWrongReserveIsFound shows that the judge notices both a job that takes all slots, and one that a larger reserve starves.
func TestAWrongReserveIsFound(t *testing.T) {
	t.Parallel()
	for percent, found := range map[int]string{0: "took a reserved slot", 75: "but the slot went to"} {
		c := sim.WithOverload(1)
		c.Workers, c.Slots = 2, 4
		c.Overload = &sim.Overload{Blocked: true, Reserve: &percent}
		r, err := sim.Run(c)
		require.NoError(t, err)
		require.Contains(t, fmt.Sprint(r.Report), found, "with %d %%", percent)
	}
}
