package shard_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

func TestAResumeThatWaitedCatchesUpNothingOfThePause(t *testing.T) {
	at := func(minutes int) time.Time { return midnight().Add(time.Duration(minutes) * time.Minute) }
	ask := func(what run.RequestType, minutes int) shard.Input {
		return shard.Requested{Request: run.Request{Type: what, ID: string(what), Job: "a", At: at(minutes)}}
	}
	j := job.Default()
	j.Name, j.Cluster, j.Schedule, j.Command = "a", "cluster-a", "30 * * * *", []string{"true"}
	s := shard.New(shard.Config{By: "s"}, nil)
	s.CheckedStep([]shard.Input{shard.JobChanged{Name: "a", Job: new(j.WithDefaults())}, shard.JobsLoaded{}, ask(run.RequestPause, 0)}, at(0))

	decided := s.CheckedStep([]shard.Input{ask(run.RequestResume, 40)}, at(50))
	require.Empty(t, decided.Enqueue)
	require.Len(t, decided.Events, 1)
	require.Equal(t, run.ReasonPaused, decided.Events[0].Reason)
}
