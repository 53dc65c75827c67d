package auth

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
)

// TestTokensFollowRetries checks that a broker which does not know the topic yet,
// as after its restart, does not end the server.
func TestTokensFollowRetries(t *testing.T) {
	b, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "belfry.access"))
	require.NoError(t, err)
	defer b.Close()
	ctx, cancel := context.WithCancel(t.Context())
	var fetches atomic.Int32
	b.ControlKey(kmsg.Fetch.Int16(), func(asked kmsg.Request) (kmsg.Response, error, bool) {
		b.KeepControl()
		if fetches.Add(1) > 1 {
			cancel() // it has tried again
		}
		req := asked.(*kmsg.FetchRequest)
		resp := req.ResponseKind().(*kmsg.FetchResponse)
		of := kmsg.NewFetchResponseTopic()
		of.Topic, of.TopicID = req.Topics[0].Topic, req.Topics[0].TopicID
		partition := kmsg.NewFetchResponseTopicPartition()
		partition.ErrorCode = kerr.UnknownTopicOrPartition.Code
		of.Partitions = append(of.Partitions, partition)
		resp.Topics = append(resp.Topics, of)
		return resp, nil, true
	})
	o := kafka.Options{Brokers: b.ListenAddrs(), Log: slog.New(slog.DiscardHandler)}
	require.ErrorIs(t, NewTokens().Follow(ctx, o, topic.Names{Prefix: "belfry."}), context.Canceled)
	require.Greater(t, fetches.Load(), int32(1))
}

func TestTokensEndWithTheirTopic(t *testing.T) {
	t.Parallel()
	c, o := kafkatest.Fake(t, 1, 1, kfake.SeedTopics(1, "access"))
	o.Log = slog.New(slog.DiscardHandler)
	tokens := NewTokens()
	ctx, stop := context.WithCancel(t.Context())
	var following sync.WaitGroup
	following.Go(func() { _ = tokens.Follow(ctx, o, topic.Names{Prefix: ""}) })
	defer following.Wait()
	defer stop()
	create := func(name string) (id string) {
		token, _, err := access.NewToken(access.Token{Name: name, Role: access.Viewer, MadeAt: time.Now().UTC()}, [access.TokenBytes]byte{name[0]})
		require.NoError(t, err)
		value, err := topic.EncodeToken(token)
		require.NoError(t, err)
		require.NoError(t, kafkatest.Client(t, o).ProduceSync(ctx, &kgo.Record{Topic: "access", Key: []byte(token.ID), Value: value}).FirstErr())
		require.Eventually(t, func() bool { return tokens.Has(token.ID, time.Now()) }, time.Minute, 10*time.Millisecond)
		return token.ID
	}

	old := create("old")
	kafkatest.Recreate(t, c, "access")
	create("new")
	require.False(t, tokens.Has(old, time.Now()))
}
