package mutate_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/belfry-cron/belfry/internal/admin/mutate"
	"github.com/belfry-cron/belfry/internal/admin/query"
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
	topics := &query.Topics{Kafka: kafka.Options{Brokers: broker.ListenAddrs()}, Names: topic.Names{Prefix: topic.DefaultPrefix}, Shards: 1}
	topics.Client, err = topics.Kafka.Client()
	require.NoError(t, err)
	defer topics.Client.Close()
	ctx, cluster := t.Context(), acl.NewAdmin(topics.Client, topics.Names)
	_, err = topics.Admin().EnsureTopics(ctx, nil, 1, topicadmin.EnsureOptions{})
	require.NoError(t, err)
	require.NoError(t, cluster.CreateUser(ctx, "SCRAM-SHA-512", user, "password"))
	require.NoError(t, cluster.Grant(ctx, "User:"+user, acl.WorkerRights(topics.Names, "cluster-a")))
	require.NoError(t, cluster.Grant(ctx, "User:"+host.UserPrefix+"web.1.ofothers", acl.WorkerRights(topic.Names{Prefix: "other."}, "cluster-a")))

	hosts, err := mutate.New(mutate.Options{Topics: topics}).Hosts(ctx, access.Principal{Name: "ann", Role: access.Admin})
	require.NoError(t, err)
	revoked, err := hosts.RevokeUnlisted(ctx, "web.1")
	require.NoError(t, err)
	require.Equal(t, []string{user}, revoked)
	require.Empty(t, topics.UnlistedHosts(ctx, &hosts.Registry))
	exists, err := cluster.HasUser(ctx, user)
	require.NoError(t, err)
	require.False(t, exists)
}
