package fetch_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

func TestReadAllEndsAfterTrailingMarkers(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		kafkatest.WithTopics(t, o, names)
		require.Empty(t, kafkatest.ReadAll(t, o, names.Events(), fetch.ReadCommitted), "an empty topic")

		cl, err := txn.NewClient(o, names.Prefix+"reader")
		require.NoError(t, err)
		defer cl.Close()
		kafkatest.Transact(t, cl, kgo.TryCommit, kafkatest.Record(names.Events(), 0, "one"), kafkatest.Record(names.Events(), 1, "two"))
		kafkatest.Transact(t, cl, kgo.TryAbort, kafkatest.Record(names.Events(), 0, "never"))
		require.ElementsMatch(t, []string{"one", "two"}, kafkatest.ReadAll(t, o, names.Events(), fetch.ReadCommitted), "ends in markers")
		require.ElementsMatch(t, []string{"one", "two", "never"}, kafkatest.ReadAll(t, o, names.Events(), fetch.ReadUncommitted))

		adm := kadm.NewClient(kafkatest.Client(t, o))
		ends, err := adm.ListEndOffsets(kafkatest.Limited(t), names.Events())
		require.NoError(t, err)
		_, err = adm.DeleteRecords(kafkatest.Limited(t), ends.Offsets())
		require.NoError(t, err)
		require.Empty(t, kafkatest.ReadAll(t, o, names.Events(), fetch.ReadCommitted), "all deleted")
	})
}

func TestReadAllWaitsForAnOpenTransaction(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		plain, _ := kafkatest.WithTopics(t, o, names)
		cl, err := txn.NewClient(o, names.Prefix+"reader")
		require.NoError(t, err)
		defer cl.Close()
		require.NoError(t, cl.BeginTransaction())
		require.NoError(t, cl.ProduceSync(kafkatest.Limited(t), kafkatest.Record(names.Events(), 0, "open")).FirstErr())
		require.NoError(t, plain.ProduceSync(kafkatest.Limited(t), kafkatest.Record(names.Events(), 0, "hidden")).FirstErr())

		other, err := txn.NewClient(o, names.Prefix+"other")
		require.NoError(t, err)
		defer other.Close()
		kafkatest.Transact(t, other, kgo.TryAbort, kafkatest.Record(names.Events(), 0, "never"))
		require.NoError(t, other.BeginTransaction())
		require.NoError(t, other.ProduceSync(kafkatest.Limited(t), kafkatest.Record(names.Events(), 0, "slow")).FirstErr())
		require.NoError(t, plain.ProduceSync(kafkatest.Limited(t), kafkatest.Record(names.Events(), 0, "last")).FirstErr())
		require.NoError(t, other.EndTransaction(kafkatest.Limited(t), kgo.TryCommit))

		begin := time.Now()
		require.Equal(t, []string{"hidden", "slow", "last"}, kafkatest.ReadAll(t, o, names.Events(), fetch.ReadCommitted), "reads past it, in order")
		require.Greater(t, time.Since(begin), 2*time.Second, "but not at once")

		next, err := fetch.ReadWith(kafkatest.Limited(t), plain, nil, names.Events(), map[int32]int64{0: 0}, fetch.ReadCommitted, func(r *kgo.Record) error {
			return fmt.Errorf("a follower would get %s twice", r.Value)
		})
		require.NoError(t, err)
		require.Equal(t, map[int32]int64{0: 0}, next)

		ended := make(chan error)
		go func() { ended <- cl.EndTransaction(kafkatest.Limited(t), kgo.TryCommit) }()
		require.Equal(t, []string{"open", "hidden", "slow", "last"}, kafkatest.ReadAll(t, o, names.Events(), fetch.ReadCommitted))
		require.NoError(t, <-ended)
	})
}

func TestReadResolvedPassesOpenTransaction(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		plain, _ := kafkatest.WithTopics(t, o, names)
		open, err := txn.NewClient(o, names.Prefix+"open")
		require.NoError(t, err)
		defer open.Close()
		cl, err := txn.NewClient(o, names.Prefix+"reader")
		require.NoError(t, err)
		defer cl.Close()
		require.NoError(t, open.BeginTransaction())
		require.NoError(t, open.ProduceSync(kafkatest.Limited(t), kafkatest.Record(names.Events(), 0, "open")).FirstErr())
		kafkatest.Transact(t, cl, kgo.TryCommit, kafkatest.Record(names.Events(), 0, "one"), kafkatest.Record(names.Events(), 0, "two"))
		kafkatest.Transact(t, cl, kgo.TryAbort, kafkatest.Record(names.Events(), 0, "never"))
		require.NoError(t, plain.ProduceSync(kafkatest.Limited(t), kafkatest.Record(names.Events(), 0, "plain")).FirstErr())
		require.Equal(t, []string{"one", "two", "plain"}, kafkatest.ReadAll(t, o, names.Events(), fetch.ReadResolved))
		require.NoError(t, open.EndTransaction(kafkatest.Limited(t), kgo.TryCommit))
		// Kafka answers before the commit marker is in the log, but a client
		// can begin its next transaction only after it.
		kafkatest.Transact(t, open, kgo.TryAbort, kafkatest.Record(names.Events(), 0, "never"))
		require.ElementsMatch(t, []string{"open", "one", "two", "plain"}, kafkatest.ReadAll(t, o, names.Events(), fetch.ReadResolved))
	})
}

func TestReadManyFromSomePartitions(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		cl, _ := kafkatest.WithTopics(t, o, names)
		var records []*kgo.Record
		for i := range 5000 {
			records = append(records, kafkatest.Record(names.Events(), int32(i%2), fmt.Sprint(i)))
		}
		require.NoError(t, cl.ProduceSync(kafkatest.Limited(t), records...).FirstErr())
		next := 0
		require.NoError(t, fetch.ReadAll(kafkatest.Limited(t), o, names.Events(), []int32{0}, fetch.ReadCommitted, func(r *kgo.Record) error {
			require.Equal(t, fmt.Sprint(next), string(r.Value))
			next += 2
			return nil
		}))
		require.Equal(t, 5000, next)

		stop := errors.New("enough")
		after, err := fetch.ReadFrom(kafkatest.Limited(t), o, names.Events(), map[int32]int64{1: 10}, fetch.ReadCommitted, func(r *kgo.Record) error {
			if r.Offset == 12 {
				return stop
			}
			return nil
		})
		require.ErrorIs(t, err, stop)
		require.Equal(t, map[int32]int64{1: 12}, after)

		var offsets []int64
		part := fetch.Range{From: map[int32]int64{1: 10}, Until: map[int32]int64{1: 13}}
		after, err = fetch.ReadRange(kafkatest.Limited(t), cl, names.Events(), part, func(r *kgo.Record) error {
			offsets = append(offsets, r.Offset)
			return nil
		})
		require.NoError(t, err)
		require.Equal(t, []int64{10, 11, 12}, offsets)
		require.Equal(t, part.Until, after)

		_, err = fetch.ReadFrom(kafkatest.Limited(t), o, names.Events(), map[int32]int64{7: 0}, fetch.ReadCommitted, nil)
		require.ErrorContains(t, err, "no partition 7")
		err = fetch.ReadAll(kafkatest.Limited(t), o, names.Prefix+"nothing", nil, fetch.ReadCommitted, nil)
		require.Equal(t, kafka.ClassTopicGone, kafka.Classify(err), "%v", err)
	})
}

func TestFollowReadsNewRecords(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		cl, _ := kafkatest.WithTopics(t, o, names)
		require.NoError(t, cl.ProduceSync(kafkatest.Limited(t), kafkatest.Record(names.Events(), 1, "0")).FirstErr())
		ctx, cancel := context.WithCancel(kafkatest.Limited(t))
		seen := 0
		err := fetch.Follow(ctx, o, names.Events(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			require.Equal(t, fmt.Sprint(seen), string(r.Value))
			if seen++; seen == 5 {
				cancel()
				return nil
			}
			return cl.ProduceSync(ctx, kafkatest.Record(names.Events(), int32(seen%2), fmt.Sprint(seen))).FirstErr()
		})
		require.ErrorIs(t, err, context.Canceled)
		require.Equal(t, 5, seen)
	})
}

// A broker with ZooKeeper knows no brokers until it has heard of its controller.
func TestABrokerThatKnowsNobodyIsNoEmptyTopic(t *testing.T) {
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	o := kafka.Options{Brokers: c.ListenAddrs()}
	writer := kafkatest.Client(t, o)
	require.NoError(t, writer.ProduceSync(kafkatest.Limited(t), kafkatest.Record("t", 0, "there")).FirstErr())
	c.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) { return req.ResponseKind(), nil, true })

	require.Equal(t, []string{"there"}, kafkatest.ReadAll(t, o, "t", fetch.ReadCommitted))
}

func TestEndsOfSelectedPartitions(t *testing.T) {
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(3, "t"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	cl := kafkatest.Client(t, kafka.Options{Brokers: c.ListenAddrs()})
	require.NoError(t, cl.ProduceSync(kafkatest.Limited(t), kafkatest.Record("t", 0, "a"), kafkatest.Record("t", 2, "b"), kafkatest.Record("t", 2, "c")).FirstErr())

	all, err := fetch.EndOffsets(kafkatest.Limited(t), cl, "t")
	require.NoError(t, err)
	require.Equal(t, map[int32]int64{0: 1, 1: 0, 2: 2}, all)
	one, err := fetch.EndOffsets(kafkatest.Limited(t), cl, "t", 2)
	require.NoError(t, err)
	require.Equal(t, map[int32]int64{2: 2}, one)
}

// The metadata names the leader of a new partition before that broker has opened it.
func TestHighWatermarkWaitsForANewLeader(t *testing.T) {
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	cl := kafkatest.Client(t, kafka.Options{Brokers: c.ListenAddrs()})
	require.NoError(t, cl.ProduceSync(kafkatest.Limited(t), kafkatest.Record("t", 0, "a")).FirstErr())
	c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.NotLeaderForPartition, Count: 2})

	end, err := fetch.HighWatermark(kafkatest.Limited(t), cl, "t", 0)
	require.NoError(t, err)
	require.EqualValues(t, 1, end)
}
