package claim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/claim"
	"github.com/belfry-cron/belfry/internal/run"
)

// TestPolledRunsSufficeForTwoClaims checks that the more runs are polled, the
// longer claims take and the shorter commands run: commands that end while a
// claim is made leave their slots to its runs. No run may wait longer for a
// slot than NoSlotWait, unless it is brief and no other worker has one.
func TestPolledRunsSufficeForTwoClaims(t *testing.T) {
	for _, tt := range []struct {
		claimTakes, runsFor time.Duration
		want                int // 10 free slots, those that come free meanwhile, and brief runs to announce
		stock               int // further brief runs while no other worker has a slot
	}{
		{time.Millisecond, 20 * time.Millisecond, 10 + 100 + 200, 600},
		{60 * time.Millisecond, 20 * time.Millisecond, 10 + 100 + 200, 600},
		{150 * time.Millisecond, 20 * time.Millisecond, 10 + 150 + 200, 600},
		{150 * time.Millisecond, 100 * time.Millisecond, 10 + 30, 0},
		{150 * time.Millisecond, time.Minute, 10 + 3, 0},
		{time.Second, 20 * time.Millisecond, 10 + 625 + 200, 600},
	} {
		t.Run(fmt.Sprintf("%s for commands of %s", tt.claimTakes, tt.runsFor), func(t *testing.T) {
			s := claim.New(claim.Config{Cluster: "cluster-a", Slots: 10})
			wall := time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC)
			mono := time.Minute
			now := func() claim.Now { return claim.Now{Wall: wall.Add(mono), Mono: mono} }
			step := func(in claim.Input) { s.Step(in, now()) }
			pass := func(d time.Duration) {
				mono += d
				step(claim.BeatAcked{Sent: mono})
				step(claim.ControlRead{Asked: mono})
			}
			pass(0)
			for batch := range 10 {
				var runs []claim.Polled
				var keys []run.Key
				for i := range 10 {
					r := run.Run{ID: run.ID(fmt.Sprintf("%d.%d", batch, i)), Fence: 1, NotBefore: wall, Cluster: "cluster-a"}
					runs, keys = append(runs, claim.Polled{Run: r}), append(keys, r.Key())
				}
				c := s.Decide(run.QueueRuns, runs, now())
				pass(tt.claimTakes)
				step(claim.Claimed{Queue: c.Queue, Number: c.Number})
				for _, k := range keys {
					step(claim.StartingAcked{Key: k})
				}
				pass(tt.runsFor)
				for _, k := range keys {
					step(claim.Exited{Key: k, Outcome: run.Outcome{State: run.StateSucceeded}})
					step(claim.Settled{Key: k})
				}
			}
			require.InDelta(t, tt.want+tt.stock, s.Limit(run.QueueRuns, now()), 1)
			step(claim.Controlled{Control: run.Control{Type: run.ControlFree, Cluster: "cluster-a", FreeSlots: 5}})
			require.InDelta(t, tt.want, s.Limit(run.QueueRuns, now()), 1)
		})
	}
}
