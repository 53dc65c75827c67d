package sim_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/sim"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// TestMutantsAreFound plants one fault at a time. Several of a few seeds must reveal it, because the
// next change of the simulator would take a single lucky seed away.
func TestMutantsAreFound(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("some four hundred worlds")
	}
	const wanted, seeds = 2, 20
	mutants := sim.Mutants()
	t.Cleanup(func() {
		if !t.Failed() {
			t.Logf("figure: %d planted faults, each found %d times within %d seeds", len(mutants), wanted, seeds)
		}
	})
	for _, m := range mutants {
		t.Run(m.Name, func(t *testing.T) {
			t.Parallel()
			var found []uint64
			for seed := uint64(1); seed <= seeds && len(found) < wanted; seed++ {
				if reveals(t, m.World(seed)) {
					found = append(found, seed)
				}
			}
			t.Logf("%s: seeds %v", m.What, found)
			require.Len(t, found, wanted, "give the fault a world or a trap in which it matters more often")

			control := m.World(found[0])
			control.Mutant = sim.Mutant{Trap: m.Trap}
			r, err := sim.Run(control)
			require.NoError(t, err)
			require.Equal(t, check.Pass, r.Report.Verdict, "the world must pass without the fault: %s", r.Report)
		})
	}
}

// reveals reports whether a world breaks the rule that its planted fault must break.
func reveals(t *testing.T, c sim.Config) bool {
	r, err := sim.Run(c)
	if errors.Is(err, sim.ErrLostAlive) || errors.Is(err, sim.ErrSpins) {
		return true
	}
	require.NoError(t, err)
	rule := c.Mutant.Breaks()
	return slices.ContainsFunc(r.Report.Violations, func(v check.Violation) bool { return rule == "" || v.Rule == rule })
}
