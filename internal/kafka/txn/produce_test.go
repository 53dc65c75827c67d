package txn_test

import (
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// requests notes the broker whenever a request to produce is sent or answered.
type requests struct {
	mu  sync.Mutex
	all []string
}

func (r *requests) OnBrokerWrite(b kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	r.note(b, key)
}

func (r *requests) OnBrokerRead(b kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	r.note(b, key)
}

func (r *requests) note(b kgo.BrokerMetadata, key int16) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if key == kmsg.Produce.Int16() {
		r.all = append(r.all, strconv.Itoa(int(b.NodeID)))
	}
}

func (r *requests) take() (all []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all, r.all = r.all, nil
	return all
}

func TestProduceInTurns(t *testing.T) {
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(6, "t"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	for p := range int32(6) {
		require.NoError(t, c.MoveTopicPartition("t", p, p%3))
	}
	o, seen := kafka.Options{Brokers: c.ListenAddrs()}, &requests{}
	cl, err := txn.NewClient(o, "turns", kgo.WithHooks(seen))
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	kafkatest.Transact(t, cl, kgo.TryAbort, kafkatest.Record("t", 0, "so that the leaders are known"))
	seen.take()

	// Requests that are sent at once may follow each other by chance, but not each time.
	const rounds, each = 20, 60
	for range rounds {
		var records []*kgo.Record
		for i := range int32(each) {
			records = append(records, kafkatest.Record("t", i%6, "x"))
		}
		require.NoError(t, cl.BeginTransaction())
		_, err = txn.ProduceByLeader(kafkatest.Limited(t), cl, records)
		require.NoError(t, err)
		require.NoError(t, cl.EndTransaction(kafkatest.Limited(t), kgo.TryCommit))

		require.Equal(t, []string{"0", "1", "2"}, slices.Compact(seen.take()))
		for i, r := range records[6:] {
			require.Equal(t, records[i].Offset+1, r.Offset)
		}
	}
	require.Len(t, kafkatest.ReadAll(t, o, "t", fetch.ReadCommitted), rounds*each)
}

func TestProduceToAPartitionThatWasJustAdded(t *testing.T) {
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(3, "t"))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	o := kafka.Options{Brokers: c.ListenAddrs()}
	cl, err := txn.NewClient(o, "growth")
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	kafkatest.Transact(t, cl, kgo.TryAbort, kafkatest.Record("t", 0, "so that three partitions are known"))
	other, err := o.Client()
	require.NoError(t, err)
	t.Cleanup(other.Close)
	added, err := kadm.NewClient(other).UpdatePartitions(kafkatest.Limited(t), 4, "t")
	require.NoError(t, err)
	require.NoError(t, added.Error())

	require.NoError(t, cl.BeginTransaction())
	_, err = txn.ProduceByLeader(kafkatest.Limited(t), cl, []*kgo.Record{kafkatest.Record("t", 3, "x")})
	require.NoError(t, err)
	require.NoError(t, cl.EndTransaction(kafkatest.Limited(t), kgo.TryCommit))
	require.Len(t, kafkatest.ReadAll(t, o, "t", fetch.ReadCommitted), 1)
}
