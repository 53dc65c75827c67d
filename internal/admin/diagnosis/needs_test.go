package diagnosis

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
)

func TestCheckFindsBrokenNeeds(t *testing.T) {
	needing := func(name, upstream string) job.Job { return job.Job{Name: name, Needs: []job.Need{{Job: upstream}}} }
	jobs := []job.Job{{Name: "hub"}}
	for i := range job.MaxDependants {
		jobs = append(jobs, needing(fmt.Sprint("spoke-", i), "hub"))
	}
	f := healthy()
	f.Graph = job.GraphOf(jobs)
	require.Empty(t, problems(t, f))

	f.Graph = job.GraphOf(append(jobs, needing("a", "b"), needing("b", "a"), needing("c", "gone"), needing("d", "hub")))
	const cycle = "these jobs form a dependency cycle and cannot run: a needs b needs a"
	const full = "101 jobs depend on hub, but only the first 100 can run"
	require.Equal(t, []string{cycle, "there is no job gone, which these jobs need: c", full}, problems(t, f))
	f.Limited = true
	require.Equal(t, []string{cycle, full}, problems(t, f))
}
