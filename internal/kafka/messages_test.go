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
