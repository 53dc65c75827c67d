package topicadmin_test

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
)

func TestEnsureTopicsCreatesMissing(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		cl := kafkatest.Client(t, o)
		admin := topicadmin.NewAdmin(cl, names)
		_, err := admin.Shards(kafkatest.Limited(t))
		require.ErrorIs(t, err, topicadmin.ErrNoTopics)

		created, err := admin.EnsureTopics(kafkatest.Limited(t), []string{"cluster-a"}, 0, topicadmin.EnsureOptions{})
		require.NoError(t, err)
		require.Len(t, created, 14)
		shards, err := admin.Shards(kafkatest.Limited(t))
		require.NoError(t, err)
		require.Equal(t, topic.DefaultShards, shards)

		created, err = admin.EnsureTopics(kafkatest.Limited(t), []string{"cluster-a", "cluster-b"}, 0, topicadmin.EnsureOptions{QueuePartitions: 5})
		require.NoError(t, err)
		require.Equal(t, []string{names.DeadOf("cluster-b"), names.Output("cluster-b"), names.Retries("cluster-b"), names.Runs("cluster-b")}, created)

		created, err = admin.EnsureTopics(kafkatest.Limited(t), []string{"cluster-a", "cluster-b"}, 0, topicadmin.EnsureOptions{})
		require.NoError(t, err)
		require.Empty(t, created)

		_, err = admin.EnsureTopics(kafkatest.Limited(t), nil, 3, topicadmin.EnsureOptions{})
		require.ErrorContains(t, err, "8 shards, not 3")

		topics, err := admin.ListTopics(kafkatest.Limited(t))
		require.NoError(t, err)
		require.Len(t, topics, 18)
		byName := map[string]topicadmin.Topic{}
		for _, listed := range topics {
			byName[listed.Name] = listed
			if listed.Name == names.Members() {
				require.EqualValues(t, 2, listed.Replication)
				require.EqualValues(t, topic.DefaultLanes, listed.Partitions)
				continue
			}
			require.EqualValues(t, 3, listed.Replication)
		}
		require.Equal(t, topicadmin.Topic{
			Name: names.Runs("cluster-b"), Cluster: "cluster-b", Partitions: 5, Replication: 3,
			Group: names.Group("cluster-b", "runs"),
		}, byName[names.Runs("cluster-b")])

		configs, err := kadm.NewClient(cl).DescribeTopicConfigs(kafkatest.Limited(t), names.State())
		require.NoError(t, err)
		got := map[string]string{}
		for _, c := range configs[0].Configs {
			got[c.Key] = c.MaybeValue()
		}
		require.Equal(t, "compact", got["cleanup.policy"])
		require.Equal(t, "2", got["min.insync.replicas"])
	})
}

func TestEnsureTopicsConcurrently(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		var wg sync.WaitGroup
		errs := make([]error, 4)
		counts := make([]int, 4)
		for i := range errs {
			cl := kafkatest.Client(t, o)
			wg.Go(func() {
				var created []string
				created, errs[i] = topicadmin.NewAdmin(cl, names).EnsureTopics(kafkatest.Limited(t), []string{"cluster-a"}, 2, topicadmin.EnsureOptions{})
				counts[i] = len(created)
			})
		}
		wg.Wait()
		total := 0
		for i := range errs {
			require.NoError(t, errs[i])
			total += counts[i]
		}
		require.Equal(t, 14, total, "each topic is made by one of them")
	})
}

func TestReplicationFollowsTheBrokers(t *testing.T) {
	o := kafkatest.InProcess(t, kfake.NumBrokers(1))
	_, admin := kafkatest.WithTopics(t, o, topic.Names{Prefix: "x."})
	topics, err := admin.ListTopics(kafkatest.Limited(t))
	require.NoError(t, err)
	require.NotEmpty(t, topics)
	for _, listed := range topics {
		require.EqualValues(t, 1, listed.Replication)
	}
}

func TestShardsRejectsDifferentPartitionCounts(t *testing.T) {
	names := topic.Names{Prefix: "x."}
	o := kafkatest.InProcess(t, kfake.SeedTopics(4, names.Jobs(), names.Commands(), names.Events()), kfake.SeedTopics(5, names.State()))
	_, err := topicadmin.NewAdmin(kafkatest.Client(t, o), names).Shards(kafkatest.Limited(t))
	require.ErrorContains(t, err, "x.jobs 4")
	require.ErrorContains(t, err, "x.state 5")
}

func TestResize(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		_, admin := kafkatest.WithTopics(t, o, names)
		require.NoError(t, admin.Resize(kafkatest.Limited(t), "runs.cluster-a", 6))
		require.NoError(t, kafkatest.Client(t, o).ProduceSync(kafkatest.Limited(t), kafkatest.Record(names.Runs("cluster-a"), 5, "x")).FirstErr())
		require.ErrorContains(t, admin.Resize(kafkatest.Limited(t), names.Runs("cluster-a"), 3), "already has 6 partitions")
		require.ErrorContains(t, admin.Resize(kafkatest.Limited(t), "jobs", 16), "cannot be resized")
		require.ErrorContains(t, admin.Resize(kafkatest.Limited(t), "runs.nowhere", 6), "does not exist")
	})
}
