package direct_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/acl"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

func TestAHostWhoseRecordIsGoneCanBeRevoked(t *testing.T) {
	const user = host.UserPrefix + "web.1.abcd2345"
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	defer broker.Close()
	topics := &scan.Topics{Kafka: kafka.Options{Brokers: broker.ListenAddrs()}, Names: topic.Names{Prefix: topic.DefaultPrefix}, Shards: 1}
	topics.Client, err = topics.Kafka.Client()
	require.NoError(t, err)
	defer topics.Client.Close()
	ctx, cluster := t.Context(), acl.NewAdmin(topics.Client, topics.Names)
	_, err = topics.Admin().EnsureTopics(ctx, nil, 1, topicadmin.EnsureOptions{})
	require.NoError(t, err)
	require.NoError(t, cluster.CreateUser(ctx, "SCRAM-SHA-512", user, "password"))
	require.NoError(t, cluster.Grant(ctx, "User:"+user, acl.WorkerRights(topics.Names, "cluster-a")))
	require.NoError(t, cluster.Grant(ctx, "User:"+host.UserPrefix+"web.1.ofothers", acl.WorkerRights(topic.Names{Prefix: "other."}, "cluster-a")))

	writer, err := hosts.NewWriter(ctx, change.NewAuthor(topics, access.Principal{Name: "ann", Role: access.Admin}, change.Options{}))
	require.NoError(t, err)
	revoked, err := writer.RevokeUnlisted(ctx, "web.1")
	require.NoError(t, err)
	require.Equal(t, []string{user}, revoked)
	require.Empty(t, hosts.Unlisted(ctx, topics, &writer.Registry))
	exists, err := cluster.HasUser(ctx, user)
	require.NoError(t, err)
	require.False(t, exists)
}
