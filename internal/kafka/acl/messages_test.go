package acl_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/acl"
)

func TestMessageRights(t *testing.T) {
	names := topic.Names{Prefix: "ops.cron."}
	rights, err := acl.MessageRights(names, []string{"ticks", "billing.*"})
	require.NoError(t, err)
	require.Len(t, rights, 2)
	require.Equal(t, "kafka-acls.sh --add --allow-principal User:w --operation write --topic ticks", rights[0].Command("User:w"))
	require.Contains(t, rights[1].Command("User:w"), "--topic billing. --resource-pattern-type prefixed")

	for _, pattern := range []string{"*", "*.ticks", "ops.*", "b*", "ops.cron.jobs", "ops.cron.runs.*"} {
		_, err := acl.MessageRights(names, []string{pattern})
		require.ErrorContains(t, err, "it includes Belfry's own topics", pattern)
	}
}
