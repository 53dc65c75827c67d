package claim_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// inboxSize is how many inputs a busy worker's loop takes into one step.
const inboxSize = 256

// stagedWorker returns a worker that holds so many staged runs, and the time behind seconds later. Its
// heartbeats are acknowledged, but it has not reached the end of the control topic since before its last claim.
// The recalls are for those runs, and for twice as many of other workers.
func stagedWorker(runs int, behind time.Duration) (s *claim.State, now claim.Now, recalls []claim.Input) {
	s = claim.New(claim.Config{Cluster: "cluster-a", Slots: 48})
	now = claim.Now{Wall: time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC), Mono: time.Minute}
	pass := func(d time.Duration) {
		now = claim.Now{Wall: now.Wall.Add(d), Mono: now.Mono + d}
		s.Steps([]claim.Input{claim.HeartbeatAcked{Sent: now.Mono}}, now)
	}
	take := func(polled []claim.Polled) {
		c := s.Decide(run.QueueRuns, polled, now)
		s.Steps([]claim.Input{claim.Claimed{Queue: c.Queue, Number: c.Number}}, now)
	}
	var polled []claim.Polled
	for i := range 3 * runs {
		name := fmt.Sprint("job-", i)
		r := run.Run{ID: run.NewID(name, now.Wall, ""), Job: name, Fence: 1, NotBefore: now.Wall.Add(30 * time.Second), Cluster: "cluster-a"}
		recalls = append(recalls, claim.Controlled{Control: run.Control{Type: run.ControlRecall, At: now.Wall, Run: r.ID, Fence: 1, Reason: run.ReasonDeleted}})
		if i%3 == 0 {
			polled = append(polled, claim.Polled{Run: r})
		}
	}
	s.Steps([]claim.Input{claim.HeartbeatAcked{Sent: now.Mono}, claim.ControlRead{Asked: now.Mono}}, now)
	take(polled[1:])
	s.Steps([]claim.Input{claim.ControlRead{Asked: now.Mono}}, now)
	pass(time.Millisecond)
	take(polled[:1])
	for range behind / time.Second {
		pass(time.Second)
	}
	return s, now, recalls
}

// Each look at all held runs copies their list, so allocations show how often a step looks.
func TestAStepLooksAtAllRunsOnlyOnceWhileControlIsBehind(t *testing.T) {
	allocations := func(inputs int) float64 {
		s, now, _ := stagedWorker(1000, 5*time.Second)
		ticks := slices.Repeat([]claim.Input{claim.Tick{}}, inputs)
		return testing.AllocsPerRun(5, func() { s.Steps(ticks, now) })
	}
	require.InDelta(t, allocations(1), allocations(inboxSize), 1)
}

// BenchmarkRecall measures a worker whose staged runs are all recalled at once, as when a thousand frequent
// jobs are deleted. If it needs more than four seconds to read the recalls, it is behind.
func BenchmarkRecall(b *testing.B) {
	const runs = 30_000
	for _, behind := range []time.Duration{0, 5 * time.Second} {
		b.Run(fmt.Sprint("behind=", behind), func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				s, now, recalls := stagedWorker(runs, behind)
				b.StartTimer()
				for inputs := range slices.Chunk(recalls, inboxSize) {
					s.Steps(inputs, now)
				}
			}
		})
	}
}
