package kafkatest

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// DeleteTopics deletes the topics with the prefix, unless the test has failed. Each partition
// slows down the replication of all others, and those of twenty tests saturate two cores.
func DeleteTopics(t testing.TB, brokers []string, prefix string) {
	t.Helper()
	if t.Failed() {
		return
	}
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(brokers...))
	require.NoError(t, err)
	defer admin.Close()
	ctx := context.WithoutCancel(t.Context())
	topics, err := admin.ListTopics(ctx)
	require.NoError(t, err)
	names := slices.DeleteFunc(topics.Names(), func(name string) bool { return !strings.HasPrefix(name, prefix) })
	_, err = admin.DeleteTopics(ctx, names...)
	require.NoError(t, err)
}
