package cmdutil

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// overloaded is a backend that can read definitions, but not the state.
type overloaded struct{ admin.Inspector }

func (overloaded) Jobs(ctx context.Context, _ jobs.Filter) ([]jobs.JobStatus, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (overloaded) Definitions(context.Context) (map[string]topic.Job, error) {
	return map[string]topic.Job{"bulk/a": {Job: job.Job{Name: "bulk/a"}}, "other": {Job: job.Job{Name: "other"}}}, nil
}

func TestAPatternDoesNotWaitForASlowState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said strings.Builder
		targets := JobTargets{Jobs: []string{"bulk/*"}}
		jobs, err := targets.Choose(t.Context(), NewSession("info", "text", &said, &said), overloaded{}, "pause")
		require.NoError(t, err)
		require.Len(t, jobs, 1)
		require.Equal(t, "bulk/a", jobs[0].Job.Job.Name)
		require.False(t, targets.KnowsState())
		require.Contains(t, said.String(), "could not check the state of the jobs")
	})
}
