package scheduler_test

import (
	"errors"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// slowJobs moves the jobs topic to its own broker. Between calls of hold and
// release, this broker answers no fetches. When hold returns, the fetches of
// all shards are waiting.
func (w *world) slowJobs(c *kfake.Cluster) (hold, release func()) {
	w.t.Helper()
	topics, err := kadm.NewClient(w.cl).ListTopics(w.t.Context())
	require.NoError(w.t, err)
	const jobsBroker, otherBroker = 0, 1
	for _, p := range topics.TopicsSet().Sorted() {
		for _, partition := range p.Partitions {
			broker := int32(otherBroker)
			if p.Topic == w.names.Jobs() {
				broker = jobsBroker
			}
			require.NoError(w.t, c.MoveTopicPartition(p.Topic, partition, broker))
		}
	}
	var held atomic.Bool
	waiting, released := make(chan struct{}, 100), make(chan struct{})
	c.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if held.Load() && c.CurrentNode() == jobsBroker {
			c.SleepControl(func() {
				waiting <- struct{}{}
				<-released
			})
		}
		return nil, nil, false
	})
	hold = func() {
		held.Store(true)
		for range shards {
			<-waiting
		}
	}
	release = func() { held.Store(false); close(released) }
	return hold, release
}

// awaitHeartbeats waits until the schedulers have sent n more heartbeats.
func (w *world) awaitHeartbeats(n int) {
	w.t.Helper()
	since, enough := time.Now(), errors.New("enough")
	err := fetch.Follow(w.t.Context(), w.kafka, w.names.Members(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		b, err := topic.DecodeHeartbeat(r.Value)
		if err == nil && b.Role == member.RoleScheduler && b.At.After(since) {
			n--
		}
		if n == 0 {
			return enough
		}
		return err
	})
	require.ErrorIs(w.t, err, enough)
}

// delayedJob applies a job, whose record reaches the scheduler only after release.
func delayedJob(t *testing.T) (w *world, release func()) {
	t.Parallel()
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.SleepOutOfOrder())
	require.NoError(t, err)
	t.Cleanup(c.Close)
	w = newWorld(t, c.ListenAddrs())
	hold, release := w.slowJobs(c)
	w.follow()
	w.start("one")
	hold()
	w.define("asked", "")
	return w, release
}

// TestACommandFindsTheJobAppliedBeforeIt applies a job immediately before a
// command, and delays the record of the job. The command must wait for it.
func TestACommandFindsTheJobAppliedBeforeIt(t *testing.T) {
	w, release := delayedJob(t)
	value, err := topic.EncodeRequest(run.Request{Type: run.RequestRun, ID: "now", Job: "asked", At: time.Now().UTC()})
	require.NoError(t, err)
	w.produce(w.names.Commands(), "asked", value)
	w.awaitHeartbeats(4) // by then the command would have been answered
	release()
	require.Equal(t, run.TriggerManual, w.receive("asked", 1)[0].Trigger)
}

// TestManyCommandsDoNotStopTheShard sends more batches of commands than may wait
// while a definition is delayed.
func TestManyCommandsDoNotStopTheShard(t *testing.T) {
	w, release := delayedJob(t)
	const many = 100
	for i := range many {
		value, err := topic.EncodeRequest(run.Request{Type: run.RequestRun, ID: strconv.Itoa(i), Job: "asked", At: time.Now().UTC()})
		require.NoError(t, err)
		w.produce(w.names.Commands(), "asked", value)
	}
	w.awaitHeartbeats(2)
	release()
	require.Len(t, w.receive("asked", many), many)
}
