package embedded

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
)

func TestUpSyncsStartsAndChanges(t *testing.T) {
	names, at := topic.Names{Prefix: "belfry."}, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	event := func(kind run.EventType) []byte {
		value, err := topic.EncodeEvent(run.Event{
			Type: kind, At: at, By: "w", Job: "starting", Run: run.NewID("starting", at, ""), Due: at, Attempt: 1, Fence: 1, Cluster: "a",
		})
		require.NoError(t, err)
		return value
	}
	heartbeat := func(announced ...run.Row) []byte {
		value, err := topic.EncodeHeartbeat(member.Heartbeat{
			ID: "w", Role: member.RoleWorker, Incarnation: 1, Seq: 1, At: at, Cluster: "a", Claims: run.Claims{Announced: announced},
		})
		require.NoError(t, err)
		return value
	}
	options := BrokerOptions(Options{Names: names})
	durable := func(name string, values ...[]byte) bool {
		return options.Durable(broker.Write{Topic: name, Values: slices.Values(values)})
	}

	require.True(t, durable(names.Events(), event(run.EventReturned), event(run.EventStarting)))
	require.False(t, durable(names.Events(), event(run.EventReturned)))
	require.True(t, durable(names.Members(), heartbeat(run.Row{1, 1})))
	require.False(t, durable(names.Members(), heartbeat()))
	require.False(t, durable(names.Control()))
	for _, name := range []string{names.Jobs(), names.Commands(), names.Timers(), names.Access(), names.Dead()} {
		require.True(t, durable(name), name)
	}
	require.True(t, options.SyncSoon(broker.Write{Topic: names.Events(), Values: slices.Values([][]byte{event(run.EventFinished)})}))
	require.False(t, options.SyncSoon(broker.Write{Topic: names.Events(), Values: slices.Values([][]byte{event(run.EventClaimed)})}))
	require.True(t, options.Bulk(names.Output("a")))
	require.False(t, options.Bulk(names.Runs("a")))
	require.Subset(t, options.ExpireLater, []string{names.Members(), names.Control()})
}
