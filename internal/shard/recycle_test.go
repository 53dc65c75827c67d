package shard_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/job"
	"github.com/belfry-cron/belfry/internal/shard"
)

func TestOnlyRecycledEffectsAreOverwritten(t *testing.T) {
	j := job.Job{Name: "a", Schedule: "* * * * *", Cluster: "cluster-a", Command: []string{"true"}}.WithDefaults()
	s := shard.New(shard.Config{By: "s"}, nil)
	s.Step([]shard.Input{shard.JobsLoaded{}, shard.JobChanged{Name: j.Name, Job: &j}}, midnight())
	minute := func(n int) shard.Effects {
		f := s.Step(nil, midnight().Add(time.Duration(n)*time.Minute))
		require.Len(t, f.Enqueue, 1)
		require.Len(t, f.Events, 1)
		return f
	}
	first := minute(1)
	s.Recycle(first)
	second := minute(2)
	require.Same(t, &first.Enqueue[0], &second.Enqueue[0])
	third := minute(3)
	require.NotEqual(t, second.Enqueue[0].Run.ID, third.Enqueue[0].Run.ID)
}
