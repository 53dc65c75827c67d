package scheduler_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// elsewhere is a cluster whose messages are not in the first partition of
// control.
const elsewhere = "cluster-b"

// heartbeat writes a heartbeat of a worker.
func (w *world) heartbeat(b member.Heartbeat) {
	w.t.Helper()
	b.Role, b.At, b.Cluster = member.RoleWorker, time.Now().UTC(), elsewhere
	value, err := topic.EncodeHeartbeat(b)
	require.NoError(w.t, err)
	r := &kgo.Record{Topic: w.names.Members(), Partition: 0, Key: []byte(b.ID), Value: value}
	require.NoError(w.t, w.cl.ProduceSync(w.t.Context(), r).FirstErr())
}

// told waits for a control message and returns its partition.
func (w *world) told(which func(run.Control) bool) int32 {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 30*time.Second)
	defer cancel()
	found := int32(-1)
	err := fetch.Follow(ctx, w.kafka, w.names.Control(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		if c, err := topic.DecodeControl(r.Value); err == nil && which(c) {
			found = r.Partition
			return context.Canceled
		}
		return nil
	})
	require.NotEqual(w.t, int32(-1), found, "nobody was told: %v", err)
	return found
}

// TestAWorkersOlderProcessIsTold checks that a replaced worker gets several
// messages, but is counted once, even if its successor is replaced at once.
func TestAWorkersOlderProcessIsTold(t *testing.T) {
	conform(t, func(w *world) {
		w.metrics = prometheus.NewRegistry()
		w.start("one")
		w.heartbeat(member.Heartbeat{ID: "w1", Incarnation: 1, Seq: 77})
		w.heartbeat(member.Heartbeat{ID: "w1", Incarnation: 4, Seq: 1})
		w.heartbeat(member.Heartbeat{ID: "w1", Incarnation: 5, Seq: 1})
		replaced := func(c run.Control) bool {
			return c.Type == run.ControlReplaced && c.Member == "w1" && c.Incarnation == 5 && c.Cluster == elsewhere
		}
		p := w.told(replaced)
		tick := time.NewTicker(member.WorkerEvery)
		defer tick.Stop()
		for times := 0; times < 2; {
			<-tick.C
			w.heartbeat(member.Heartbeat{ID: "w1", Incarnation: 1, Seq: 78}) // it has not heard
			times = 0
			require.NoError(t, fetch.ReadAll(t.Context(), w.kafka, w.names.Control(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
				c, err := topic.DecodeControl(r.Value)
				if replaced(c) {
					times++
				}
				return err
			}))
		}
		require.Equal(t, topic.ControlPartition(elsewhere, topic.ControlPartitions), p)
		require.NoError(t, testutil.GatherAndCompare(w.metrics, strings.NewReader(`# HELP belfry_scheduler_replaced_total Workers replaced by another process of the same name before they shut down. Each is counted by two schedulers.
# TYPE belfry_scheduler_replaced_total counter
belfry_scheduler_replaced_total 2
`), "belfry_scheduler_replaced_total"))
	})
}

// TestRecallsGoToTheirCluster checks that the messages of a shard are in the
// partition that the workers of the cluster read.
func TestRecallsGoToTheirCluster(t *testing.T) {
	conform(t, func(w *world) {
		w.start("one")
		id := run.NewID("gone", time.Now(), "")
		value, err := topic.EncodeEvent(run.Event{
			Type: run.EventClaimed, Job: "gone", Run: id, Cluster: elsewhere, Fence: 3, Attempt: 1, By: "w1", At: time.Now().UTC(),
		})
		require.NoError(t, err)
		w.produce(w.names.Events(), "gone", value)
		p := w.told(func(c run.Control) bool { return c.Type == run.ControlRecall && c.Run == id && c.Cluster == elsewhere })
		require.Equal(t, topic.ControlPartition(elsewhere, topic.ControlPartitions), p)
		require.NotZero(t, p)
	})
}

// TestControlOfOnePartition checks installations of earlier releases, which
// have one partition of control for all clusters.
func TestControlOfOnePartition(t *testing.T) {
	conform(t, func(w *world) {
		w.names.Prefix += "old."
		_, err := kadm.NewClient(w.cl).CreateTopic(t.Context(), 1, -1, nil, w.names.Control())
		require.NoError(t, err)
		_, err = topicadmin.NewAdmin(w.cl, w.names).EnsureTopics(t.Context(), []string{"cluster-a"}, shards, topicadmin.EnsureOptions{QueuePartitions: 1})
		require.NoError(t, err)
		w.start("one")
		w.heartbeat(member.Heartbeat{ID: "w1", Incarnation: 1, Seq: 1, Runs: member.Slots{Total: 3, Free: 3, Partitions: []int32{0}}})
		p := w.told(func(c run.Control) bool { return c.Type == run.ControlFree && c.FreeSlots == 3 })
		require.Zero(t, p)
	})
}

// TestOnlyOwnTopicsAreAskedAbout checks that a scheduler only asks for its own
// topics, because there may be thousands of others.
func TestOnlyOwnTopicsAreAskedAbout(t *testing.T) {
	t.Parallel()
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SleepOutOfOrder(), kfake.SeedTopics(1, "someone-elses"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	w := newWorld(t, c.ListenAddrs())
	var asked, all, others atomic.Int64
	c.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		asked.Add(1)
		topics := req.(*kmsg.MetadataRequest).Topics
		if topics == nil {
			all.Add(1)
		}
		for _, t := range topics {
			if t.Topic != nil && *t.Topic == "someone-elses" {
				others.Add(1)
			}
		}
		return nil, nil, false
	})
	w.follow()
	w.start("one")
	w.apply("ticking")
	requireRow(t, w.receive("ticking", 8)) // beyond the time after which counts are asked for again
	require.Positive(t, asked.Load())
	require.Zero(t, all.Load(), "all topics of the Kafka were asked for")
	require.Zero(t, others.Load())
}

// TestEachSchedulerKeepsAHeartbeatItCannotRead checks that every scheduler writes a
// dead letter, because the owners of shards can change at any time.
func TestEachSchedulerKeepsAHeartbeatItCannotRead(t *testing.T) {
	conform(t, func(w *world) {
		w.start("one")
		w.start("two")
		r := &kgo.Record{Topic: w.names.Members(), Key: []byte("x"), Value: []byte("{not json")}
		require.NoError(t, w.cl.ProduceSync(t.Context(), r).FirstErr())
		by := map[string]int{}
		for limit := time.Now().Add(30 * time.Second); len(by) < 2 && time.Now().Before(limit); {
			clear(by)
			require.NoError(t, fetch.ReadAll(t.Context(), w.kafka, w.names.Dead(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
				d, err := topic.DecodeDeadLetter(r.Value)
				by[d.By]++
				return err
			}))
		}
		require.Equal(t, map[string]int{"one": 1, "two": 1}, by)
	})
}

// TestWhatADeadWorkerLeftOpenIsEnded leaves a claim open that Kafka itself would abort
// only minutes later. It would hide all later records from readers.
func TestWhatADeadWorkerLeftOpenIsEnded(t *testing.T) {
	conform(t, func(w *world) {
		w.start("one")
		cl, err := txn.NewClient(w.kafka, w.names.Claims("w9", "runs"), kgo.TransactionTimeout(5*time.Minute))
		require.NoError(t, err)
		defer cl.Close()
		require.NoError(t, cl.BeginTransaction())
		claimed := &kgo.Record{Topic: w.names.Audit(), Value: []byte("claimed")}
		require.NoError(t, cl.ProduceSync(t.Context(), claimed).FirstErr())
		w.produceTo(w.names.Audit(), claimed.Partition, "", []byte("reported by another"))
		w.heartbeat(member.Heartbeat{ID: "w9", Incarnation: 1, Seq: 1})
		require.Eventually(t, func() bool {
			var seen []string
			require.NoError(t, fetch.ReadAll(t.Context(), w.kafka, w.names.Audit(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
				seen = append(seen, string(r.Value))
				return nil
			}))
			return len(seen) == 1 && seen[0] == "reported by another"
		}, time.Minute, 100*time.Millisecond)
	})
}
