package sim_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/sim"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// TestHostSeeds runs worlds with each and locks. `go run ./test/sim/run -hosts` runs more.
func TestHostSeeds(t *testing.T) {
	t.Parallel()
	const seeds = 20
	parents, permits := 0, 0
	for seed := uint64(1); seed <= seeds; seed++ {
		r, err := sim.Run(sim.WithHosts(seed))
		require.NoError(t, err)
		require.NotEqual(t, check.Fail, r.Report.Verdict, "again with: go run ./test/sim/run -hosts -seed %d\n%s", seed, r.Report)
		parents, permits = parents+r.Report.Parents, permits+r.Report.Permits
	}
	require.Greater(t, min(parents, permits), 20*seeds)
}

// BenchmarkFleet shows how the cost of a host changes with their number.
func BenchmarkFleet(b *testing.B) {
	for _, hosts := range []int{10, 50, 250} {
		b.Run(fmt.Sprint(hosts), func(b *testing.B) {
			for b.Loop() {
				r, err := sim.Run(sim.WithFleet(hosts))
				require.NoError(b, err)
				require.Equal(b, check.Pass, r.Report.Verdict, r.Report)
				require.Equal(b, 2*hosts, r.Report.Starts)
				b.ReportMetric(float64(r.Steps)/float64(hosts), "steps/host")
			}
			b.ReportMetric(b.Elapsed().Seconds()*1000/float64(b.N*hosts), "ms/host")
		})
	}
}
