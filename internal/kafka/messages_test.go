package kafka_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

func TestReservedCoversEveryTopicOfBelfry(t *testing.T) {
	for _, prefix := range []string{topic.DefaultPrefix, "cron-", ""} {
		names := topic.Names{Prefix: prefix}
		for _, s := range topic.Settings(names, []string{"a"}, 1, 3) {
			require.True(t, kafka.Reserved(names, s.Name), s.Name)
		}
		require.True(t, kafka.Reserved(names, names.Passive()))
		require.True(t, kafka.Reserved(names, "belfry.jobs"))
		require.False(t, kafka.Reserved(names, "billing.jobs"))
	}
}

func TestMessageRights(t *testing.T) {
	names := topic.Names{Prefix: "ops.cron."}
	rights, err := kafka.MessageRights(names, []string{"ticks", "billing.*"})
	require.NoError(t, err)
	require.Len(t, rights, 2)
	require.Equal(t, "kafka-acls.sh --add --allow-principal User:w --operation write --topic ticks", rights[0].Command("User:w"))
	require.Contains(t, rights[1].Command("User:w"), "--topic billing. --resource-pattern-type prefixed")

	for _, pattern := range []string{"*", "*.ticks", "ops.*", "b*", "ops.cron.jobs", "ops.cron.runs.*"} {
		_, err := kafka.MessageRights(names, []string{pattern})
		require.ErrorContains(t, err, "would include Belfry's own topics", pattern)
	}
}
