package scheduler

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func survivor(id string) []member.Member {
	return []member.Member{{Heartbeat: member.Heartbeat{ID: id}}}
}

func newLoop(p int32) *loop {
	s := &scheduler{metrics: newMetrics(prometheus.NewRegistry())}
	return &loop{scheduler: s, shard: p, snapshots: make(chan snapshotted, 1)}
}

// TestASnapshotWithoutAnEndIsNotDelivered checks that a shard gets no membership snapshot if
// the end of its events is unknown, because it would use the membership snapshot too early.
func TestASnapshotWithoutAnEndIsNotDelivered(t *testing.T) {
	w := newWatcher(newLoop(0).scheduler)
	w.loops[1], w.loops[2] = newLoop(1), newLoop(2)
	w.deliver(snapshot{members: survivor("w"), ends: map[int32]int64{1: 7}})
	require.Equal(t, snapshotted{heartbeats: shard.Heartbeats{Workers: survivor("w")}, end: 7}, <-w.loops[1].snapshots)
	require.Empty(t, w.loops[2].snapshots)
}

// TestTwoSchedulersSpeakToEachWorker checks that two schedulers send messages
// to each worker, so that one of them can die.
func TestTwoSchedulersSpeakToEachWorker(t *testing.T) {
	speakers := func(id string, owners []string) (said []string) {
		for _, s := range []string{"s1", "s2", "s3"} {
			if responsibleFor(s, id, owners) {
				said = append(said, s)
			}
		}
		return said
	}
	owners := []string{"s1", "s1", "s2", "s3"}
	for _, id := range []string{"w1", "w2", "w3", "w4", "w5"} {
		said := speakers(id, owners)
		require.Len(t, said, 2)
		require.Contains(t, said, owners[topic.Partition(id, 4)])
	}
	require.Equal(t, []string{"s1"}, speakers("w1", []string{"s1", "s1"}))
	require.Empty(t, speakers("w1", []string{"", ""}))
	require.Empty(t, speakers("w1", nil))
}
