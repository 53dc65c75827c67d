package heartbeat_test

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
)

func TestReadReturnsExactlyTheRange(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		cl, _ := kafkatest.WithTopics(t, o, names)
		ctx := kafkatest.Limited(t)
		for _, value := range []string{"a", "b", "c", "d"} {
			require.NoError(t, cl.ProduceSync(ctx, kafkatest.Record(names.Members(), 0, value)).FirstErr())
		}
		sender, err := heartbeat.New(heartbeat.Options{Kafka: o, Topic: names.Members(), Lanes: 1, Log: slog.New(slog.DiscardHandler)})
		require.NoError(t, err)
		defer sender.Close()
		require.True(t, sender.Last(member.Heartbeat{ID: "w", Role: member.RoleWorker, Incarnation: 1}))

		var values []string
		collect := func(r *kgo.Record) { values = append(values, string(r.Value)) }
		require.NoError(t, sender.Read(ctx, 0, 1, 2, collect))
		require.Equal(t, []string{"b", "c"}, values)
		require.Error(t, sender.Read(ctx, 0, 4, 5, collect), "it does not wait for records that the lane lacks")
	})
}
