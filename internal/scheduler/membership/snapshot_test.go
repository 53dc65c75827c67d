package membership

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/scheduler/metrics"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
)

func survivor(id string) []member.Member {
	return []member.Member{{Heartbeat: member.Heartbeat{ID: id}}}
}

func newOwner() *owner.Owner { return &owner.Owner{Snapshots: make(chan owner.Snapshot, 1)} }

// TestASnapshotWithoutAnEndIsNotDelivered checks that a shard gets no membership snapshot if
// the end of its events is unknown, because it would use the membership snapshot too early.
func TestASnapshotWithoutAnEndIsNotDelivered(t *testing.T) {
	s := shards{p: &process.Process{Metrics: metrics.New(prometheus.NewRegistry())}, owned: map[int32]*owner.Owner{1: newOwner(), 2: newOwner()}}
	s.deliver(snapshot{heartbeats: shard.Heartbeats{Workers: survivor("w")}, ends: map[int32]int64{1: 7}})
	require.Equal(t, owner.Snapshot{Heartbeats: shard.Heartbeats{Workers: survivor("w")}, End: 7}, <-s.owned[1].Snapshots)
	require.Empty(t, s.owned[2].Snapshots)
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
