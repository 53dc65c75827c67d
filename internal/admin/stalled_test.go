package admin_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestStalledJobsAreGroupedByTheirCause(t *testing.T) {
	b := newBackends(t)
	since := b.ago(120)
	hung := run.NewID("extract", since, "")
	missed := jobstate.Deadline{When: job.WhenNoSuccess, Until: b.ago(5), Cluster: "east"}
	for _, st := range []jobstate.JobState{
		{Job: "extract", Stall: &jobstate.Stall{Since: since, Run: hung, Attempt: 1, Running: true}},
		{Job: "load", Stall: &jobstate.Stall{Since: since, Dependency: "extract"}},
		{Job: "report", Stall: &jobstate.Stall{Since: since, Dependency: "load"}},
		{Job: "overdue", Stall: &jobstate.Stall{Since: since}, Watch: &jobstate.Watch{Overdue: []jobstate.Deadline{missed}}},
		// An earlier release has kept the field after a rollback.
		{Job: "recovered", Stall: &jobstate.Stall{Since: since}, Recent: []jobstate.Summary{{State: run.StateSucceeded, EndedAt: b.now}}},
	} {
		b.define(hourly(st.Job, "east"))
		st.Through = b.now
		value, err := topic.EncodeState(st)
		b.put(b.kafka.Topics.Names.State(), st.Job, value, err)
	}

	want := []status.StalledJobs{{Cause: "extract", Run: hung, Since: since, Jobs: []string{"extract", "load", "report"}}}
	for name, reader := range b.readers() {
		summary, err := reader.Status(t.Context())
		require.NoError(t, err)
		require.JSONEq(t, b.json(want), b.json(summary.Stalled), name)
		require.Equal(t, 3, summary.Counts.Stalled, name)
		require.Contains(t, b.json(summary.Problems), "belfry cancel "+string(hung[:8]), name)
		require.Len(t, summary.Jobs, 1, name)
		require.Contains(t, summary.Jobs[0].Why, "A success was expected by", name)
	}
	_, page := b.send(http.MethodGet, "/jobs/extract", "")
	require.Contains(t, page, "is still running")
}
