package workers

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestBurstLastsAsLongAsLateCommandsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r BurstDetector
		now := time.Now()
		r.Observe(&run.Event{Type: run.EventStarting, At: now}, now)
		r.Observe(&run.Event{Type: run.EventFinished, At: now}, now.Add(-time.Second))
		require.Zero(t, r.Remaining())
		r.Observe(&run.Event{Type: run.EventStarting, At: now}, now.Add(-time.Second))
		require.Positive(t, r.Remaining())
		<-time.After(burstGap)
		require.Zero(t, r.Remaining())
	})
}

func TestLongBurstOutlastsThePausesBetweenGroupsOfCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r BurstDetector
		now := time.Now()
		start := func() { r.Observe(&run.Event{Type: run.EventStarting, At: now}, now.Add(-longBurst)) }
		start()
		<-time.After(burstGap)
		require.Zero(t, r.Remaining(), "a backlog that starts a few runs a second leaves the processors idle")
		for range 128 {
			start()
		}
		<-time.After(100 * time.Millisecond)
		require.Positive(t, r.Remaining())
		<-time.After(longBurstGap)
		require.Zero(t, r.Remaining())
	})
}
