package admin_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// A run has waited for an hour. Whether that makes its job late depends on the reason.
func TestHealthFollowsTheTableOfReasons(t *testing.T) {
	now := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	due, compiler := now.Add(-time.Hour), job.NewCompiler()
	def := job.Default()
	def.Name, def.Cluster, def.Command = "a", "east", []string{"true"}
	for reason, want := range map[run.Reason]string{
		run.ReasonNoWorker:    "late",
		run.ReasonOverlap:     "late",
		run.ReasonPaused:      "ok",
		run.ReasonRate:        "ok",
		run.ReasonMaxParallel: "ok",
		run.ReasonHostDown:    "ok",
		"lock: db":            "ok",
	} {
		waiting := jobstate.Active{ID: run.NewID("a", due, "1"), Due: due, NotBefore: due, Trigger: run.TriggerManual, Attempt: 1}
		waiting.Wait(reason)
		j := jobs.JobState{JobStatus: jobs.NewStatus(compiler, topic.Job{Job: def.WithDefaults()}, false, "", now)}
		j.Judge(compiler, &jobstate.JobState{Job: "a", Active: []jobstate.Active{waiting}}, now)
		require.Equal(t, []string{want}, j.Health().Words(), reason)
	}
}
