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

func TestRareAdmissionSeeds(t *testing.T) {
	t.Parallel()
	for name, seed := range map[string]uint64{
		"a job that a timer needs is deleted in its blackout": 1617,
		"a job with a dependant is deleted in its blackout":   1675,
		"Kafka is away while timers are paused":               1876,
		"skips of an earlier schedule are repaired":           2783,
		"a follower gets a schedule and match: all":           2890,
		"needs time out while Kafka is away at the end":       700553,
		"a rate would move a start into a blackout":           810468,
		"retries without a rate start in any order":           810248,
		"a requested run falls on a later schedule":           810475,
		"match: all reaches across a blackout further up":     810681,
		"a job begins to follow another in its blackout":      810997,
		"a repair requeues a failure of an earlier schedule":  229373282,
		"a worker learns late that it was fenced":             164465150,
		"a teardown's need has only a skipped backfill":       308794805,
	} {
		r, err := sim.Run(sim.WithAdmission(seed))
		require.NoError(t, err)
		require.NotEqual(t, check.Fail, r.Report.Verdict, "%s\n%s", name, r.Report)
	}
}
