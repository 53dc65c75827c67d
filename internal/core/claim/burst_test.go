package claim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestABurstStartsInPortionsAndKeepsHeartbeatsShort(t *testing.T) {
	const runs, slots = 3000, 2000
	s := claim.New(claim.Config{Cluster: "cluster-a", Slots: slots})
	now := claim.Now{Wall: time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC), Mono: time.Minute}
	var polled []claim.Polled
	for i := range runs {
		name := fmt.Sprint("job-", i)
		polled = append(polled, claim.Polled{Run: run.Run{ID: run.NewID(name, now.Wall, ""), Job: name, Fence: 1, NotBefore: now.Wall, Cluster: "cluster-a"}})
	}
	s.Steps([]claim.Input{claim.HeartbeatAcked{Sent: now.Mono}, claim.ControlRead{Asked: now.Mono}}, now)
	c := s.Decide(run.QueueRuns, polled, now)

	started := 0
	for inputs := []claim.Input{claim.Claimed{Queue: c.Queue, Number: c.Number}}; len(inputs) > 0; {
		effects := s.Steps(inputs, now)
		inputs = nil
		for _, e := range effects {
			switch e := e.(type) {
			case claim.SendStarting:
				inputs = append(inputs, claim.StartingAcked{Key: e.Run.Key()})
			case claim.Exec:
				started++
			}
		}
		require.LessOrEqual(t, len(inputs), 256)
		listed := s.Heartbeat(now).Claims
		require.Len(t, listed.Held, 1)
		require.Len(t, listed.Started, 1)
	}
	require.Equal(t, slots, started)
}
