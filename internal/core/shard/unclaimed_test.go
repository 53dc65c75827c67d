package shard_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// TestUnclaimed checks that an overdue run on its queue only counts while a
// worker of this queue has free slots.
func TestUnclaimed(t *testing.T) {
	start := time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC)
	s := shard.New(shard.Config{By: "s", Lead: 5 * time.Second}, nil)
	j := job.Default()
	j.Name, j.Cluster, j.Schedule, j.Command = "a", "cluster-a", "* * * * *", []string{"true"}
	j = j.WithDefaults()
	s.CheckedStep([]shard.Input{shard.JobChanged{Name: "a", Job: &j, AppliedAt: start}, shard.JobsLoaded{}}, start)
	due := start.Add(time.Minute)
	staged := s.CheckedStep(nil, due.Add(-time.Second)).Enqueue
	require.Len(t, staged, 1)

	heartbeats := func(cluster string, free int) {
		w := member.Member{Status: member.StatusLive, Heartbeat: member.Heartbeat{
			ID: "w", Role: member.RoleWorker, Incarnation: 1, Cluster: cluster,
			Runs: member.Slots{Total: 2, Free: free, Partitions: []int32{0}},
		}}
		s.CheckedStep([]shard.Input{shard.Heartbeats{Workers: []member.Member{w}}}, due.Add(time.Second))
	}
	unclaimed := func(before time.Time) int {
		n, oldest := s.Unclaimed(before)
		if n > 0 {
			require.True(t, oldest.Equal(due), oldest)
		}
		return n
	}
	require.Zero(t, unclaimed(due.Add(time.Minute)), "nobody has room")
	heartbeats("cluster-a", 0)
	require.Zero(t, unclaimed(due.Add(time.Minute)), "its workers are busy")
	heartbeats("cluster-b", 1)
	require.Zero(t, unclaimed(due.Add(time.Minute)), "another cluster has room")
	heartbeats("cluster-a", 1)
	require.Zero(t, unclaimed(due), "it is not overdue")
	require.Equal(t, 1, unclaimed(due.Add(time.Minute)))

	r := staged[0].Run
	s.CheckedStep([]shard.Input{shard.Reported{Event: run.Event{
		Type: run.EventClaimed, Job: "a", Run: r.ID, Attempt: 1, Fence: r.Fence, By: "w", Incarnation: 1,
	}}}, due.Add(2*time.Second))
	require.Zero(t, unclaimed(due.Add(time.Minute)), "it is claimed")
}

// TestASnapshotCoversTheClaimsBeforeIt passes a claim and the death of its worker in one Step.
func TestASnapshotCoversTheClaimsBeforeIt(t *testing.T) {
	s, j := shard.New(shard.Config{By: "s"}, nil), everySecond(0)
	s.CheckedStep([]shard.Input{shard.JobsLoaded{}, roomy(), shard.JobChanged{Name: j.Name, Job: j}}, midnight())
	now := midnight().Add(time.Second)
	r := s.CheckedStep(nil, now).Enqueue[0].Run
	gone := roomy()
	gone.Workers[0].Status = member.StatusGone
	claimed := run.Event{Type: run.EventClaimed, Job: r.Job, Run: r.ID, Fence: r.Fence, Attempt: 1, By: "worker-1", Incarnation: 1}
	events := s.CheckedStep([]shard.Input{shard.Reported{Event: claimed}, gone}, now).Events
	require.NotEmpty(t, events)
	require.Equal(t, run.EventRecalling, events[0].Type)

	// The lanes are read again after the recall has been committed.
	gone.Committed, gone.LanesRead, gone.Asked = time.Second, 2*time.Second, 2*time.Second
	events = s.CheckedStep([]shard.Input{gone}, now).Events
	require.NotEmpty(t, events)
	require.Equal(t, run.EventLost, events[0].Type)
}

func TestALateRunIsNotUnclaimedAsSoonAsItIsDispatched(t *testing.T) {
	start := time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC)
	now := start.Add(10 * time.Minute)
	s := shard.New(shard.Config{By: "s", Lead: 5 * time.Second}, nil)
	j := job.Default()
	j.Name, j.Cluster, j.Schedule, j.Command = "a", "cluster-a", "1 * * * *", []string{"true"}
	j.CatchUp.Policy = job.CatchUpAll
	j = j.WithDefaults()
	idle := shard.Heartbeats{Workers: []member.Member{{Status: member.StatusLive, Heartbeat: member.Heartbeat{
		ID: "w", Role: member.RoleWorker, Incarnation: 1, Cluster: "cluster-a",
		Runs: member.Slots{Total: 2, Free: 2, Partitions: []int32{0}},
	}}}}
	s.CheckedStep([]shard.Input{shard.JobChanged{Name: "a", Job: &j, AppliedAt: start}, shard.JobsLoaded{}, idle}, start)
	require.Len(t, s.CheckedStep([]shard.Input{idle}, now).Enqueue, 1)

	n, _ := s.Unclaimed(now.Add(-time.Second))
	require.Zero(t, n)
	n, _ = s.Unclaimed(now.Add(time.Second))
	require.Equal(t, 1, n)
}
