package jobsource

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
)

func TestSourceChecksNeeds(t *testing.T) {
	s, dir := newStore(t), t.TempDir()
	write := func(name, jobs string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("jobs:\n"+strings.ReplaceAll(jobs, "}", ", command: x}")+"\n"), 0o600))
	}
	names := func() []string { return slices.Sorted(maps.Keys(current(t, s))) }
	src, _ := newSource(t, s, dir)

	write("a.yaml", "- {name: extract, schedule: '@daily'}")
	write("b.yaml", "- {name: load, needs: [extract, rates]}")
	write("c.yaml", "- {name: report, needs: load}")
	polls(t, src, pollsToApply)
	require.Equal(t, []string{"extract"}, names(), "neither the broken file, nor the one that needs it")
	require.Equal(t, []member.FileError{{File: "b.yaml", Line: 2, Column: 33}}, src.status.Problem().Errors)
	polls(t, src, pollsToRecheck)
	require.Equal(t, 1, reading(t, src.metrics.errors))

	rates := job.Job{Name: "rates", Schedule: "@daily", Cluster: "cluster-a", Action: job.Action{Command: []string{"x"}}}
	_, err := src.mutator().As(src.principal()).PutJob(t.Context(), rates, edits.NoVersion)
	require.NoError(t, err)
	polls(t, src, pollsToRecheck)
	require.Equal(t, []string{"extract", "load", "rates", "report"}, names(), "the missing job came from elsewhere")
	require.Nil(t, src.status.Problem())

	write("a.yaml", "- {name: extract, schedule: '@daily', needs: report}")
	polls(t, src, pollsToApply)
	require.Empty(t, current(t, s)["extract"].Job.Needs, "a cycle")
	require.Equal(t, "a.yaml", src.status.Problem().Errors[0].File)

	write("a.yaml", "- {name: fetch, schedule: '@daily'}")
	polls(t, src, pollsToRemove+pollsToRecheck)
	require.Equal(t, []string{"extract", "load", "rates", "report"}, names(), "a job that is needed is not renamed")
	require.Equal(t, "b.yaml", src.status.Problem().Errors[0].File)

	write("b.yaml", "- {name: load, needs: [fetch, rates]}")
	polls(t, src, pollsToApply)
	require.Nil(t, src.status.Problem())
	require.Equal(t, "extract", current(t, s)["load"].Job.Needs[0].Job, "it waits for the rename")
	polls(t, src, pollsToRemove)
	require.Equal(t, []string{"fetch", "load", "rates", "report"}, names())
	require.Equal(t, "fetch", current(t, s)["load"].Job.Needs[0].Job)
}
