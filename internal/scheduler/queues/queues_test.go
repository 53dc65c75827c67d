package queues

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestATopicIsMissingOnlyIfKafkaSaysSo(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(3, "runs", "retries"))
	require.NoError(t, err)
	cl, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.RequestRetries(0))
	require.NoError(t, err)
	defer cl.Close()
	q := New(Options{Client: cl, Log: slog.New(slog.DiscardHandler)})

	for name, want := range map[string]int32{"runs": 3, "missing": 0} {
		n, err := q.Partitions(name, "a")
		require.NoError(t, err)
		require.Equal(t, want, n)
	}
	cluster.Close()
	_, err = q.Partitions("retries", "a")
	require.ErrorContains(t, err, "Kafka has not answered")
}
