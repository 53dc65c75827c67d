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

// In this world, a job is due every 10 s and its need answers later than that, so one of its runs is always asking.
func TestBackfillBesideASlowNeedEnds(t *testing.T) {
	t.Parallel()
	r, err := sim.Run(sim.WithGraph(747598382))
	require.NoError(t, err)
	require.Equal(t, check.Pass, r.Report.Verdict, r.Report)
}

// In this world, a backfill visits two due times in a blackout while the next one waits with match: all.
func TestBackfillOfExcludedDueTimesKeepsTheWindowOfMatchAll(t *testing.T) {
	t.Parallel()
	r, err := sim.Run(sim.WithAdmission(198912945))
	require.NoError(t, err)
	require.Equal(t, check.Pass, r.Report.Verdict, r.Report)
}

// In this world, a repair needs a job that has lost its schedule, and so uses that job's last run.
func TestRepairUsesTheLastRunOfAJobWithoutDueTimes(t *testing.T) {
	t.Parallel()
	r, err := sim.Run(sim.WithAdmission(170555169))
	require.NoError(t, err)
	require.Equal(t, check.Pass, r.Report.Verdict, r.Report)
}

// In this world, one step learns that a due time does not count, and then asks about the next with match: all.
func TestWindowOfMatchAllUsesNewsOfTheSameStep(t *testing.T) {
	t.Parallel()
	r, err := sim.Run(sim.WithAdmission(69346723))
	require.NoError(t, err)
	require.Equal(t, check.Pass, r.Report.Verdict, r.Report)
}

// In this world, a paused job skips a due time just before it learns of a follower that has that due time too.
func TestSkipBeforeTheFirstDependantIsNotRecorded(t *testing.T) {
	t.Parallel()
	r, err := sim.Run(sim.WithGraph(690355623))
	require.NoError(t, err)
	require.Equal(t, check.Pass, r.Report.Verdict, r.Report)
}

// In this world, a follower learns after an outage that its paused dependency has skipped a series of due times.
func TestFollowerSkipsASeriesWithItsDependency(t *testing.T) {
	t.Parallel()
	r, err := sim.Run(sim.WithGraph(155169721))
	require.NoError(t, err)
	require.Equal(t, check.Pass, r.Report.Verdict, r.Report)
}

// In this world, a run is late on its queue when its job gets its first needs.
func TestNewNeedsDoNotRepeatALateNotice(t *testing.T) {
	t.Parallel()
	r, err := sim.Run(sim.WithAdmission(572032278))
	require.NoError(t, err)
	require.Equal(t, check.Pass, r.Report.Verdict, r.Report)
}

// In this world, a backfill adopts a scheduled run of a job with overlap: allow, and is paused before the need is met.
func TestRunOfAPausedBackfillIsExplained(t *testing.T) {
	t.Parallel()
	r, err := sim.Run(sim.WithGraph(3010006))
	require.NoError(t, err)
	require.Equal(t, check.Pass, r.Report.Verdict, r.Report)
}
