package shard

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// TestOverdue checks that runs count for their cluster if they should have
// started and have not, in any state, and that other runs do not count.
func TestOverdue(t *testing.T) {
	now := time.Date(2026, 3, 29, 3, 0, 0, 0, time.UTC)
	active := func(cluster string, state phase.Phase, age time.Duration) jobstate.Active {
		return jobstate.Active{Cluster: cluster, Phase: state, NotBefore: now.Add(-age)}
	}
	s := New(Config{}, nil)
	s.store.Index(&store.Job{Name: "a", State: &jobstate.JobState{Active: []jobstate.Active{
		active("c-1", phase.Dispatched, time.Second), active("c-1", phase.Claimed, time.Minute),
		active("c-1", phase.Running, time.Hour), active("c-2", phase.Waiting, time.Second),
		active("c-3", phase.Waiting, -time.Second),
	}}})
	require.Equal(t, map[string]Overdue{
		"c-1": {Runs: 2, Oldest: now.Add(-time.Minute)}, "c-2": {Runs: 1, Oldest: now.Add(-time.Second)},
	}, s.Overdue(now))
}

func TestBusiest(t *testing.T) {
	started := jobstate.Active{Cluster: "c-1", Phase: phase.Running, Attempt: 1}
	claimed, retry, elsewhere := started, started, started
	claimed.Phase, retry.Attempt, elsewhere.Cluster = phase.Claimed, 2, "c-2"
	s := New(Config{}, nil)
	for name, runs := range map[string][]jobstate.Active{"a": {started, claimed, retry, elsewhere}, "b": {started, started}, "c": {started, started}} {
		s.store.Index(&store.Job{Name: name, State: &jobstate.JobState{Active: runs}})
	}
	require.Equal(t, map[string]Busiest{"c-1": {"b", 2}, "c-2": {"a", 1}}, s.Busiest())
}
