package claim_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// TestOverdue checks that a run counts as overdue if a slot is idle, and not if
// it waits for one that is taken.
func TestOverdue(t *testing.T) {
	s := claim.New(claim.Config{Cluster: "cluster-a", Slots: 1})
	wall := time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC)
	mono := time.Minute
	now := func() claim.Now { return claim.Now{Wall: wall.Add(mono), Mono: mono} }
	var runs []claim.Polled
	var keys []run.Key
	for _, id := range []run.ID{"1", "2"} {
		r := run.Run{ID: id, Fence: 1, NotBefore: wall.Add(mono), Cluster: "cluster-a"}
		runs, keys = append(runs, claim.Polled{Run: r}), append(keys, r.Key())
	}
	overdue := func() int {
		n, longest := s.Overdue(now())
		require.Equal(t, n > 0, longest > 0)
		return n
	}
	s.Step(claim.HeartbeatAcked{Sent: mono}, now())
	s.Step(claim.ControlRead{Asked: mono}, now())
	c := s.Decide(run.QueueRuns, runs, now())
	s.Step(claim.Claimed{Queue: c.Queue, Number: c.Number}, now())
	mono += time.Second / 2
	require.Zero(t, overdue(), "they may still be on time")
	mono += time.Second / 2
	require.Equal(t, 2, overdue(), "the first was announced and is not acknowledged")
	s.Step(claim.HeartbeatAcked{Sent: mono}, now())
	s.Step(claim.StartingAcked{Key: keys[0]}, now())
	s.Step(claim.ControlRead{Asked: mono}, now())
	require.Zero(t, overdue(), "the slot is taken by what runs")
	s.Step(claim.Exited{Key: keys[0], Outcome: run.Outcome{State: run.StateSucceeded}}, now())
	s.Step(claim.Settled{Key: keys[0]}, now())
	mono += time.Second
	if n := overdue(); n > 0 { // or was handed on
		require.Equal(t, 1, n)
	}
}

// TestBacklogIsNotOverdue checks that a worker that keeps starting commands is full, also while the next
// run waits for its acknowledgement, and that it is stuck once that takes too long.
func TestBacklogIsNotOverdue(t *testing.T) {
	s := claim.New(claim.Config{Cluster: "cluster-a", Slots: 1})
	wall := time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC)
	mono := time.Minute
	now := func() claim.Now { return claim.Now{Wall: wall.Add(mono), Mono: mono} }
	overdueAfter := func(d time.Duration) int {
		mono += d
		s.Steps([]claim.Input{claim.HeartbeatAcked{Sent: mono}, claim.ControlRead{Asked: mono}}, now())
		n, _ := s.Overdue(now())
		return n
	}
	var runs []claim.Polled
	for _, id := range []run.ID{"1", "2", "3"} {
		runs = append(runs, claim.Polled{Run: run.Run{ID: id, Fence: 1, NotBefore: wall.Add(mono), Cluster: "cluster-a"}})
	}
	require.Zero(t, overdueAfter(0))
	c := s.Decide(run.QueueRuns, runs, now())
	s.Step(claim.Claimed{Queue: c.Queue, Number: c.Number}, now())
	first := runs[0].Run.Key()
	s.Step(claim.StartingAcked{Key: first}, now())
	s.Step(claim.Exited{Key: first, Outcome: run.Outcome{State: run.StateSucceeded}}, now())

	require.Zero(t, overdueAfter(2*time.Second))
	require.Equal(t, 2, overdueAfter(3*time.Second))
}
