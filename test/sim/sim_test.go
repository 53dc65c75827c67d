package sim_test

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/sim"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// TestSeeds runs as many seeds as an ordinary test run has time for. `make sim
// SEEDS=10000` runs more.
func TestSeeds(t *testing.T) {
	const all, sample = 300, 60
	var next, ran atomic.Uint64
	var starts, dues, faults, adopted, invalid atomic.Int64
	// Few worlds restart a worker while a command outlives it, so the sample goes on until one has.
	wanted := func(seed uint64) bool {
		sampleDone := repo.InSample() && seed > sample && adopted.Load() > 0
		return seed <= all && !sampleDone
	}
	var group sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		group.Go(func() {
			for seed := next.Add(1); wanted(seed) && !t.Failed(); seed = next.Add(1) {
				ran.Add(1)
				r, err := sim.Run(sim.Small(seed))
				switch {
				case err != nil:
					t.Error(err)
				case r.Report.Verdict == check.Fail:
					fail(t, sim.Small(seed))
				case r.Report.Verdict == check.Invalid:
					invalid.Add(1)
				}
				starts.Add(int64(r.Report.Starts))
				dues.Add(int64(r.Report.Dues))
				faults.Add(int64(r.Faults))
				adopted.Add(int64(r.Adopted))
			}
		})
	}
	group.Wait()
	if t.Failed() {
		return
	}
	seeds := ran.Load()
	t.Logf("%d seeds: %d due times, %d starts, %d faults, %d commands taken over, %d seeds without load",
		seeds, dues.Load(), starts.Load(), faults.Load(), adopted.Load(), invalid.Load())
	// Without enough due times, passing would prove little.
	require.Greater(t, dues.Load(), int64(30*seeds))
	require.Greater(t, starts.Load(), int64(50*seeds))
	require.Greater(t, faults.Load(), int64(5*seeds))
	require.NotZero(t, adopted.Load())
	require.LessOrEqual(t, invalid.Load(), int64(seeds/20))
}

// TestMessageSeeds runs worlds in which jobs send Kafka messages. `go run ./test/sim/run -messages`
// runs more.
func TestMessageSeeds(t *testing.T) {
	t.Parallel()
	var messages, resent int
	for seed := uint64(1); seed <= 40; seed++ {
		r, err := sim.Run(sim.WithMessages(seed))
		require.NoError(t, err)
		require.NotEqual(t, check.Fail, r.Report.Verdict, "again with: go run ./test/sim/run -messages -seed %d\n%s", seed, r.Report)
		messages, resent = messages+r.Report.Messages, resent+r.Report.Resent
	}
	t.Logf("%d messages, %d of them by a later attempt", messages, resent)
	require.Greater(t, messages, 1000)
	require.Greater(t, resent, 20)
}

// TestRepeatedClaimSeeds runs worlds in which dispatches are claimed twice. `go run ./test/sim/run -repeats`
// runs more.
func TestRepeatedClaimSeeds(t *testing.T) {
	t.Parallel()
	var repeated int
	for seed := uint64(1); seed <= 40; seed++ {
		r, err := sim.Run(sim.WithRepeatedClaims(seed))
		require.NoError(t, err)
		require.NotEqual(t, check.Fail, r.Report.Verdict, "again with: go run ./test/sim/run -repeats -seed %d\n%s", seed, r.Report)
		repeated += r.RepeatedClaims
	}
	t.Logf("%d repeated claims", repeated)
	require.Greater(t, repeated, 200)
}

// fail prints the story of a seed that broke a promise.
func fail(t *testing.T, c sim.Config) {
	c.Trace = true
	r, err := sim.Run(c)
	t.Errorf("seed %d breaks a promise (again with: go run ./test/sim/run -seed %d): %v\n%s", c.Seed, c.Seed, err, r.Trace)
}

func TestSameSeedSameTrace(t *testing.T) {
	for seed := uint64(1); seed <= 5; seed++ {
		c := sim.Small(seed)
		c.Trace, c.Whole = true, true
		a, err := sim.Run(c)
		require.NoError(t, err)
		b, err := sim.Run(c)
		require.NoError(t, err)
		require.NotEmpty(t, a.Trace)
		require.Equal(t, a.Trace, b.Trace, "seed %d", seed)
		// Keeping a trace must not change the result.
		silent, err := sim.Run(sim.Small(seed))
		require.NoError(t, err)
		require.Equal(t, a.Hash, silent.Hash, "seed %d", seed)
		other, err := sim.Run(sim.Small(seed + 1000))
		require.NoError(t, err)
		require.NotEqual(t, a.Hash, other.Hash, "seed %d", seed)
	}
}

// TestStoryOfAViolation checks that a violation is shown with everything about
// its run and with the faults at that time.
func TestStoryOfAViolation(t *testing.T) {
	mutants := sim.Mutants()
	blind := mutants[slices.IndexFunc(mutants, func(m sim.Mutant) bool { return m.Name == "no-last-look" })]
	for seed := uint64(1); seed <= 100; seed++ {
		c := blind.World(seed)
		c.Trace = true
		r, err := sim.Run(c)
		require.NoError(t, err)
		if r.Report.Verdict != check.Fail {
			continue
		}
		v := r.Report.Violations[0]
		require.Contains(t, r.Trace, v.String())
		require.Contains(t, r.Trace, v.Job+" "+string(v.Run)[:8])
		require.Contains(t, r.Trace, "STARTS attempt")
		require.Contains(t, r.Trace, " fault ")
		return
	}
	require.Fail(t, "no seed failed")
}
