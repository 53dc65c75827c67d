package diagnosis

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
)

func TestJobsAtTheirShareAreNamed(t *testing.T) {
	f := healthy()
	w := &f.Members.Members[2]
	w.Runs.Limited = []member.LimitedJob{{Job: "a", Running: 6}}
	require.Empty(t, problems(t, f), "none of its runs waits")

	w.Runs.Limited[0].Overdue, w.OverBudget = 3, []string{"b"}
	found := problems(t, f)
	require.Len(t, found, 2)
	require.Contains(t, found[0], `job "a" has reached its share of the slots, with 6 running and 3 waiting`)
	require.Contains(t, found[1], `job "b" prints more than its hourly budget on w-1`)
	require.False(t, slices.ContainsFunc(Check(f), Blocks), "the other jobs run")
}
