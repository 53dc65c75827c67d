package kafkatest

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// Conform runs f on an in-process broker and, if BELFRY_TEST_BROKERS is set, on
// those brokers. Each run has its own topics.
func Conform(t *testing.T, f func(t *testing.T, o kafka.Options, names topic.Names)) {
	t.Helper()
	names := topic.Names{Prefix: fmt.Sprintf("t%d.", time.Now().UnixNano())}
	t.Run("in process", func(t *testing.T) { f(t, InProcess(t), names) })
	t.Run("real", func(t *testing.T) { f(t, RealKafka(t), names) })
}

// RealKafka returns the way to a real Kafka, and skips the test where there is none.
func RealKafka(t *testing.T) kafka.Options {
	t.Helper()
	brokers := os.Getenv("BELFRY_TEST_BROKERS")
	if brokers == "" {
		t.Skip("BELFRY_TEST_BROKERS names no brokers")
	}
	return kafka.Options{Brokers: strings.Split(brokers, ",")}
}

// InProcess starts three brokers in this process.
func InProcess(t *testing.T, opts ...kfake.Opt) kafka.Options {
	t.Helper()
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(3), kfake.SleepOutOfOrder()}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return kafka.Options{Brokers: c.ListenAddrs()}
}

// Limited returns a context that ends after a minute, or with the test.
func Limited(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// Client returns a client that is closed with the test.
func Client(t *testing.T, o kafka.Options, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := o.Client(opts...)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

// WithTopics creates the topics of cluster-a with two partitions per queue.
func WithTopics(t *testing.T, o kafka.Options, names topic.Names) (*kgo.Client, *topicadmin.Admin) {
	t.Helper()
	cl := Client(t, o)
	admin := topicadmin.NewAdmin(cl, names)
	_, err := admin.EnsureTopics(Limited(t), []string{"cluster-a"}, 2, topicadmin.EnsureOptions{QueuePartitions: 2})
	require.NoError(t, err)
	return cl, admin
}

// Record returns a record with a fixed key.
func Record(name string, partition int32, value string) *kgo.Record {
	return &kgo.Record{Topic: name, Partition: partition, Key: []byte("key"), Value: []byte(value)}
}

// ReadAll returns the values of a topic's records.
func ReadAll(t *testing.T, o kafka.Options, name string, isolation fetch.Isolation) []string {
	t.Helper()
	var values []string
	require.NoError(t, fetch.ReadAll(Limited(t), o, name, nil, isolation, func(r *kgo.Record) error {
		values = append(values, string(r.Value))
		return nil
	}))
	return values
}

// Transact writes the records in one transaction, and commits or aborts it.
func Transact(t *testing.T, cl *kgo.Client, end kgo.TransactionEndTry, records ...*kgo.Record) {
	t.Helper()
	require.NoError(t, cl.BeginTransaction())
	require.NoError(t, cl.ProduceSync(Limited(t), records...).FirstErr())
	require.NoError(t, cl.EndTransaction(Limited(t), end))
}

// Fake starts brokers in this process, for a test that makes them misbehave. They have the topic "t".
func Fake(t *testing.T, brokers int, partitions int32, opts ...kfake.Opt) (*kfake.Cluster, kafka.Options) {
	t.Helper()
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(append(opts, kfake.NumBrokers(brokers), kfake.SeedTopics(partitions, "t"), kfake.SleepOutOfOrder())...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c, kafka.Options{Brokers: c.ListenAddrs()}
}

// Write writes values to partition 0 of a topic, with a client that knows the current leader.
func Write(t *testing.T, c *kfake.Cluster, name string, values ...string) {
	t.Helper()
	cl, err := kafka.Options{Brokers: []string{c.ListenAddrs()[c.LeaderFor(name, 0)]}}.Client()
	require.NoError(t, err)
	defer cl.Close()
	for _, value := range values {
		require.NoError(t, cl.ProduceSync(Limited(t), Record(name, 0, value)).FirstErr())
	}
}

// Recreate deletes a topic and creates it again.
func Recreate(t *testing.T, c *kfake.Cluster, name string) {
	t.Helper()
	partitions := len(c.PartitionInfos(name))
	require.NoError(t, c.DeleteTopic(name))
	require.NoError(t, c.CreateTopic(name, int32(partitions), nil))
}
