package embedded

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/server/history"
)

func TestCleanerKeepsWhatIsUnread(t *testing.T) {
	s := newStore(t)
	ctx, names, other, admin := t.Context(), s.Names, topic.Names{Prefix: "other."}, kadm.NewClient(s.Client)
	for _, n := range []topic.Names{names, other} {
		_, err := topicadmin.NewAdmin(s.Client, n).EnsureTopics(ctx, []string{"a"}, s.Shards, topicadmin.EnsureOptions{})
		require.NoError(t, err)
	}
	records := []*kgo.Record{{Topic: names.Output("a")}, {Topic: names.Output("a")}, {Topic: names.Output("a"), Partition: 1}}
	for _, shard := range []topic.ShardRecord{
		{Shard: 0, Jobs: 1, Commands: 1, Events: 1, Replay: 1},
		{Shard: 0, Jobs: 2, Commands: 3, Events: 50, Replay: 40},
		{Shard: 1, Events: 20, Replay: 30},
		{Shard: 2, Events: 9, Replay: 9},
	} {
		value, err := topic.EncodeShard(shard)
		require.NoError(t, err)
		records = append(records, &kgo.Record{Topic: names.State(), Partition: shard.Shard, Key: []byte(topic.ShardKey), Value: value})
	}
	records = append(records, &kgo.Record{Topic: names.State(), Partition: 2, Key: []byte(topic.ShardKey), Value: []byte("unreadable")})
	require.NoError(t, s.Client.ProduceSync(ctx, records...).FirstErr())
	var claimed kadm.Offsets
	claimed.AddOffset(names.Runs("a"), 1, 7, -1)
	require.NoError(t, admin.CommitAllOffsets(ctx, names.Group("a", "runs"), claimed))

	r := readers{kafka: s.Kafka, admin: admin, names: names, history: filepath.Join(t.TempDir(), "history.db")}
	db, err := history.Open(ctx, history.Options{Path: r.history})
	require.NoError(t, err)
	defer func() { require.NoError(t, db.Close()) }()
	_, err = db.Fold(ctx, []history.Record{
		{Topic: names.Events(), Offset: 44, Marker: true},
		{Topic: names.Events(), Partition: 1, Offset: 9, Marker: true},
		{Topic: names.Output("a"), Marker: true},
	})
	require.NoError(t, err)
	p, err := r.positions(ctx)
	require.NoError(t, err)
	require.Equal(t, broker.Offsets{
		names.Jobs(): {0: 2, 1: 0}, names.Commands(): {0: 3, 1: 0}, names.Events(): {0: 40, 1: 20},
		other.Jobs(): {}, other.Commands(): {}, other.Events(): {},
	}, p.Pinned)
	require.Equal(t, broker.Offsets{
		names.Events(): {0: 40, 1: 10}, names.Output("a"): {0: 2, 1: 1, 2: 0}, names.Runs("a"): {1: 7}, names.Retries("a"): {},
	}, p.Deletable)
	require.Equal(t, []string{names.Output("a")}, p.Output)
}

// newStore returns the jobs topic of a new broker.
func newStore(t *testing.T) *scan.Topics {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	s := &scan.Topics{
		Kafka: kafka.Options{Brokers: cluster.ListenAddrs()},
		Names: topic.Names{Prefix: topic.DefaultPrefix}, Shards: 4,
	}
	s.Client, err = s.Kafka.Client()
	require.NoError(t, err)
	t.Cleanup(s.Client.Close)
	_, err = topicadmin.NewAdmin(s.Client, s.Names).EnsureTopics(t.Context(), nil, s.Shards, topicadmin.EnsureOptions{})
	require.NoError(t, err)
	return s
}
