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

// In this world, a job has six of its host's eight slots, and its next run waits beside the two kept ones.
func TestKeptSlotsAreNotIdle(t *testing.T) {
	t.Parallel()
	r, err := sim.Run(sim.WithOverload(747598395))
	require.NoError(t, err)
	require.Equal(t, check.Pass, r.Report.Verdict, r.Report)
}

func TestRareOverloads(t *testing.T) {
	t.Parallel()
	for name, seed := range map[string]uint64{
		"a slot comes free while a job's oldest run has just arrived": 644914132,
		"a backfill gets a slot that is kept from two busy jobs":      385628740,
		"a backfill waits elsewhere while only kept slots are free":   157231891,
		"a new worker gets the earlier runs of a job one at a time":   855203115,
		"a run moves twice while later ones start":                    385628734,
		"a backfill's run waits after the backlog has ended":          135470762,
		"a run is dispatched just before another worker has a slot":   947554658,
		"a run is recalled after it has got a slot":                   308838747,
		"a recalled run comes back together with a snapshot":          719754491,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, err := sim.Run(sim.WithOverload(seed))
			require.NoError(t, err)
			require.Equal(t, check.Pass, r.Report.Verdict, r.Report)
		})
	}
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
