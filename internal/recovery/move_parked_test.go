package recovery_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/recovery"
)

// The retry of a timer can wait in timer-state, outside of its job's state. A move must take it along.
func TestMoveTakesParkedRetriesAlong(t *testing.T) {
	t.Parallel()
	due := time.Now().UTC().Truncate(time.Second)
	id, retryAt := run.NewID("asked", due, "timer 1"), due.Add(time.Hour)
	parked := &jobstate.ParkedRetry{V: topic.Version, Job: "asked", Run: id, At: retryAt, Active: []jobstate.Active{{
		ID: id, Due: due, NotBefore: retryAt, Trigger: run.TriggerManual, Cluster: "cluster-a", Attempt: 2, Phase: phase.Backoff,
		Override: &jobstate.Override{TimerKey: "order-1"},
	}}}
	dir := t.TempDir()
	inFolder(t, dir, func(from *scan.Topics) { putParked(t, from, parked) })

	_, to := newKafka(t)
	_, err := recovery.Move(t.Context(), dir, to, nil)
	require.NoError(t, err)

	loaded := shard.NoTimers()
	require.NoError(t, fetch.ReadAll(t.Context(), to.Kafka, to.Names.TimerState(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		return topic.RestoreTimerState(&loaded, string(r.Key), r.Value)
	}))
	require.Equal(t, parked, loaded.Parked["asked"].Find(id))
	// With another epoch or a doubt, the shard would not run the retry.
	require.Equal(t, &jobstate.TimerState{Parked: 1}, stateOf(t, to).Timers)
}

// putParked writes the job "asked" with one parked retry.
func putParked(t *testing.T, to *scan.Topics, parked *jobstate.ParkedRetry) {
	t.Helper()
	_, err := to.Admin().EnsureTopics(t.Context(), nil, 1, topicadmin.EnsureOptions{Timers: true})
	require.NoError(t, err)
	putJob(t, to)
	state := stateOf(t, to)
	state.Timers = &jobstate.TimerState{Parked: 1}
	o := recovery.ImportOptions{Kafka: to.Kafka, Names: to.Names, Shards: 1}
	require.NoError(t, recovery.Import(t.Context(), o, nil, []jobstate.JobState{state}))
	topic.EncodeTimers(&shard.Effects{Parked: []*jobstate.ParkedRetry{parked}}, func(key string, value []byte, err error) {
		require.NoError(t, err)
		record := &kgo.Record{Topic: to.Names.TimerState(), Key: []byte(key), Value: value}
		require.NoError(t, to.Client.ProduceSync(t.Context(), record).FirstErr())
	})
}
