package recovery_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/recovery"
)

func TestMoveTakesHoldsAndDrainsAlong(t *testing.T) {
	t.Parallel()
	now := time.Now().UTC().Truncate(time.Second)
	holds := jobstate.Adjustments{PausedUntil: now.Add(time.Hour), MutedUntil: now.Add(2 * time.Hour)}
	worker := jobstate.JobState{Job: run.WorkerKey("web1"), Through: now, Drain: &jobstate.Drain{Cluster: "cluster-a", Since: now, RepeatAt: now.Add(time.Hour)}}
	dir := t.TempDir()
	inFolder(t, dir, func(from *scan.Topics) {
		putJob(t, from)
		state := stateOf(t, from)
		state.Paused, state.Adjustments = true, holds
		o := recovery.ImportOptions{Kafka: from.Kafka, Names: from.Names, Shards: 1}
		require.NoError(t, recovery.Import(t.Context(), o, nil, []jobstate.JobState{state, worker}))
	})

	_, to := newKafka(t)
	_, err := recovery.Move(t.Context(), dir, to, nil)
	require.NoError(t, err)
	require.Equal(t, holds, stateOf(t, to).Adjustments)

	var moved jobstate.JobState
	require.NoError(t, fetch.ReadAll(t.Context(), to.Kafka, to.Names.State(), nil, fetch.ReadCommitted, func(r *kgo.Record) (err error) {
		if string(r.Key) == worker.Job {
			moved, err = topic.DecodeState(r.Value)
		}
		return err
	}))
	require.NotNil(t, moved.Drain)
	require.Equal(t, now, moved.Drain.Since)

	// The job must not resume by itself where it was.
	inFolder(t, dir, func(from *scan.Topics) {
		left := stateOf(t, from)
		require.True(t, left.PausedThrough(now.Add(24*time.Hour)))
	})
}
