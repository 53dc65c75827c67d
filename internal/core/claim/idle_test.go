package claim_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestFetchesOfControlAllowAClaimButNoStart(t *testing.T) {
	s := claim.New(claim.Config{Cluster: "cluster-a", Slots: 1})
	now := claim.Now{Wall: time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC), Mono: time.Minute}
	fetchFor := func(seconds int) (effects []claim.Effect) {
		for range seconds {
			now = claim.Now{Wall: now.Wall.Add(time.Second), Mono: now.Mono + time.Second}
			effects = append(effects, s.Steps([]claim.Input{claim.HeartbeatAcked{Sent: now.Mono}, claim.ControlFetched{}}, now)...)
		}
		return effects
	}
	fetchFor(1)
	require.False(t, s.CanPoll(run.QueueRuns, now), "a new worker needs a look-up")

	s.Step(claim.ControlRead{Asked: now.Mono}, now)
	fetchFor(3600)
	require.False(t, s.NeedsControlEnd(now))
	require.True(t, s.CanPoll(run.QueueRuns, now))

	r := run.Run{ID: "1", Fence: 1, NotBefore: now.Wall, Cluster: "cluster-a"}
	c := s.Decide(run.QueueRuns, []claim.Polled{{Run: r}}, now)
	require.True(t, s.NeedsControlEnd(now))
	require.Empty(t, s.Step(claim.Claimed{Queue: c.Queue, Number: c.Number}, now))
	effects := fetchFor(5)
	require.Len(t, effects, 1)
	require.IsType(t, claim.SendReturned{}, effects[0])

	s.Step(claim.Settled{Key: r.Key()}, now)
	fetchFor(1)
	require.False(t, s.CanPoll(run.QueueRuns, now), "it would return the next run too")
	require.True(t, s.NeedsControlEnd(now))
}
