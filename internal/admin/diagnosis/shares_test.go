package diagnosis

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
)

func TestStuckRunsAndJobsOverTheirBudgetAreNamed(t *testing.T) {
	f := healthy()
	w := &f.Members.Members[2]
	w.Runs.Limited = []member.LimitedJob{{Job: "a", Running: 6, Overdue: 3}}
	require.Empty(t, problems(t, f), "the job only has a queue")

	w.Runs.Stuck = []member.StuckJob{{Job: "a", Runs: 6, Oldest: "first", Age: 30_000}}
	w.Retries.Stuck = []member.StuckJob{{Job: "a", Runs: 1, Oldest: "retried", Age: 90_500}, {Job: "c", Runs: 1, Oldest: "only", Age: 25_000}}
	w.OverBudget = []string{"b"}
	found := problems(t, f)
	require.Len(t, found, 3)
	require.Contains(t, found[0], `job "a" has 7 runs that seem stuck on w-1. The oldest is retried, which started 1m30s ago`)
	require.Contains(t, found[1], `job "c" has a run that seems stuck on w-1. That is only, which started 25s ago`)
	require.Contains(t, found[2], `job "b" prints more than its hourly budget on w-1`)
	require.False(t, slices.ContainsFunc(Check(f), Blocks), "the other jobs run")
}
