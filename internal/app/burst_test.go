package app

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestBurstLastsAsLongAsLateCommandsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r burstDetector
		now := time.Now()
		r.observe(&run.Event{Type: run.EventStarting, At: now}, now)
		r.observe(&run.Event{Type: run.EventFinished, At: now}, now.Add(-time.Second))
		require.False(t, r.active())
		r.observe(&run.Event{Type: run.EventStarting, At: now}, now.Add(-time.Second))
		require.True(t, r.active())
		<-time.After(burstGap)
		require.False(t, r.active())
	})
}

func TestLongBurstOutlastsThePausesBetweenGroupsOfCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r burstDetector
		now := time.Now()
		start := func() { r.observe(&run.Event{Type: run.EventStarting, At: now}, now.Add(-longBurst)) }
		start()
		<-time.After(burstGap)
		require.False(t, r.active(), "a backlog that starts a few runs a second leaves the processors idle")
		for range 128 {
			start()
		}
		<-time.After(100 * time.Millisecond)
		require.True(t, r.active())
		<-time.After(longBurstGap)
		require.False(t, r.active())
	})
}

func TestTheHistoryGivesWayButNotForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r burstDetector
		waits := func() time.Duration {
			began := time.Now()
			r.yield()
			return time.Since(began)
		}
		require.Zero(t, waits())
		r.ends.Store(new(time.Now().Add(burstGap)))
		require.Equal(t, burstGap, waits())
		r.ends.Store(new(time.Now().Add(time.Hour))) // a burst without end
		require.Equal(t, maxYield, waits())
		<-time.After(minTurn)
		require.Zero(t, waits())
		<-time.After(time.Millisecond)
		require.Equal(t, maxYield, waits())
	})
}
