package queues

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestQueueTargets(t *testing.T) {
	owner, idle := member.Slots{Total: 1, Partitions: []int32{0}}, member.Slots{Total: 1}
	workers := func(n int, status member.Status, runs, retries member.Slots) []member.Member {
		b := member.Heartbeat{Role: member.RoleWorker, Cluster: "c", Runs: runs, Retries: retries}
		return slices.Repeat([]member.Member{{Heartbeat: b, Status: status}}, n)
	}
	members := slices.Concat(workers(4, member.StatusLive, owner, owner), workers(9, member.StatusGone, idle, idle))
	require.Empty(t, queueTargets(topic.Names{}, members, 64))

	members = slices.Concat(members, workers(1, member.StatusLive, idle, idle), workers(2, member.StatusLive, idle, member.Slots{}))
	const command = "belfry topics resize runs.c retries.c --partitions 7"
	require.Equal(t, map[queueTarget]bool{{"runs.c", 7, command}: true, {"retries.c", 5, command}: true}, queueTargets(topic.Names{}, members, 64))
	require.Equal(t, map[queueTarget]bool{{"runs.c", 6, command}: true, {"retries.c", 5, command}: true}, queueTargets(topic.Names{}, members, 6))
	require.Empty(t, queueTargets(topic.Names{}, members, 0))
}
