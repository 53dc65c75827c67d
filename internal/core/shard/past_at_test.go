package shard_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

func TestPastAtDoesNotRunAgainAfterARestore(t *testing.T) {
	j, now := job.Default(), midnight().Add(time.Minute)
	j.Name, j.Cluster, j.Command, j.Schedule = "once", "cluster-a", []string{"true"}, "@at "+midnight().Format(time.RFC3339)
	j = j.WithDefaults()
	for runs, gaps := range map[int]run.Gaps{1: nil, 0: {{From: now.Add(-time.Hour), To: now, Reason: run.ReasonRestored}}} {
		s := shard.New(shard.Config{By: "s1"}, nil)
		s.SetGaps(gaps)
		require.Len(t, s.CheckedStep([]shard.Input{shard.JobsLoaded{}, shard.JobChanged{Name: j.Name, Job: &j}}, now).Enqueue, runs)
	}
}
