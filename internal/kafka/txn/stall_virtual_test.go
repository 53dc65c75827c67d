//go:build synctests

package txn_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
)

// standstill is longer than the longest one measured after the death of a
// broker with ZooKeeper.
const standstill = 24 * time.Second

// inVirtualTime runs f in virtual time with topics on an in-process broker.
func inVirtualTime(t *testing.T, f func(t *testing.T, c *kfake.Cluster, o kafka.Options, names topic.Names)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SleepOutOfOrder(), kfake.ListenFn(network.Listen), kfake.Ports(9092))
		require.NoError(t, err)
		defer c.Close()
		o, names := kafka.Options{Brokers: c.ListenAddrs(), Dialer: network.DialContext}, topic.Names{Prefix: "v."}
		cl, err := o.Client()
		require.NoError(t, err)
		_, err = topicadmin.NewAdmin(cl, names).EnsureTopics(t.Context(), []string{"cluster-a"}, 2, topicadmin.EnsureOptions{QueuePartitions: 1})
		require.NoError(t, err)
		cl.Close()
		f(t, c, o, names)
	})
}

// stall makes the broker acknowledge no records until the given time. A leader
// with a dead follower answers when the request's timeout has passed; without a
// leader, brokers answer that they do not lead the partition.
func stall(c *kfake.Cluster, until time.Time, why *kerr.Error) {
	c.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if !time.Now().Before(until) {
			return nil, nil, false
		}
		req := r.(*kmsg.ProduceRequest)
		c.SleepControl(func() { time.Sleep(time.Duration(req.TimeoutMillis) * time.Millisecond) })
		resp := req.ResponseKind().(*kmsg.ProduceResponse)
		for _, asked := range req.Topics {
			answered := kmsg.NewProduceResponseTopic()
			answered.Topic, answered.TopicID = asked.Topic, asked.TopicID
			for _, p := range asked.Partitions {
				partition := kmsg.NewProduceResponseTopicPartition()
				partition.Partition, partition.ErrorCode = p.Partition, why.Code
				answered.Partitions = append(answered.Partitions, partition)
			}
			resp.Topics = append(resp.Topics, answered)
		}
		return resp, nil, true
	})
}

// TestTransactionSurvivesStall checks that transactions are committed
// after a standstill, whether their records were not acknowledged or their
// coordinator was unavailable.
func TestTransactionSurvivesStall(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, c *kfake.Cluster, o kafka.Options, names topic.Names) {
		shard, err := txn.NewClient(o, "shard", kgo.TransactionTimeout(txn.ShardTimeout))
		require.NoError(t, err)
		defer shard.Close()
		commit := func(value string) {
			began := time.Now()
			ctx, cancel := txn.TransactionContext(t.Context(), time.Second)
			defer cancel()
			require.NoError(t, shard.BeginTransaction())
			require.NoError(t, shard.ProduceSync(ctx, kafkatest.Record(names.State(), 0, value)).FirstErr())
			require.NoError(t, shard.EndTransaction(ctx, kgo.TryCommit))
			require.GreaterOrEqual(t, time.Since(began), standstill)
			require.Less(t, time.Since(began), standstill+5*time.Second)
		}
		_, _, err = shard.ProducerID(t.Context())
		require.NoError(t, err)
		stall(c, time.Now().Add(standstill), kerr.RequestTimedOut)
		commit("follower")
		stall(c, time.Now().Add(standstill), kerr.NotLeaderForPartition)
		commit("leader")
		began := time.Now()
		c.ControlKey(kmsg.EndTxn.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			resp := r.ResponseKind().(*kmsg.EndTxnResponse)
			resp.ErrorCode = kerr.NotCoordinator.Code
			return resp, nil, time.Since(began) < standstill
		})
		commit("coordinator")
		require.Equal(t, []string{"follower", "leader", "coordinator"}, kafkatest.ReadAll(t, o, names.State(), fetch.ReadCommitted))
	})
}

// TestStallDoesNotDelayReplacedClient checks that a client that was replaced
// does not wait for the end of a standstill.
func TestStallDoesNotDelayReplacedClient(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, c *kfake.Cluster, o kafka.Options, names topic.Names) {
		first, err := txn.NewClient(o, "shard")
		require.NoError(t, err)
		defer first.Close()
		ours, end := context.WithCancel(t.Context())
		defer end()
		ctx, cancel := txn.TransactionContext(ours, 3*time.Second)
		defer cancel()
		require.NoError(t, first.BeginTransaction())
		require.NoError(t, first.ProduceSync(ctx, kafkatest.Record(names.State(), 0, "first")).FirstErr())
		second, err := txn.NewClient(o, "shard")
		require.NoError(t, err)
		defer second.Close()
		_, _, err = second.ProducerID(ctx)
		require.NoError(t, err)
		began := time.Now()
		require.Equal(t, kafka.ClassFenced, kafka.Classify(first.ProduceSync(ctx, kafkatest.Record(names.State(), 0, "zombie")).FirstErr()))
		require.Less(t, time.Since(began), time.Second)

		began = time.Now()
		end()
		<-ctx.Done()
		require.Equal(t, 3*time.Second, time.Since(began))
	})
}
