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
		require.Zero(t, r.remaining())
		r.observe(&run.Event{Type: run.EventStarting, At: now}, now.Add(-time.Second))
		require.Positive(t, r.remaining())
		<-time.After(burstGap)
		require.Zero(t, r.remaining())
	})
}

func TestLongBurstOutlastsThePausesBetweenGroupsOfCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r burstDetector
		now := time.Now()
		start := func() { r.observe(&run.Event{Type: run.EventStarting, At: now}, now.Add(-longBurst)) }
		start()
		<-time.After(burstGap)
		require.Zero(t, r.remaining(), "a backlog that starts a few runs a second leaves the processors idle")
		for range 128 {
			start()
		}
		<-time.After(100 * time.Millisecond)
		require.Positive(t, r.remaining())
		<-time.After(longBurstGap)
		require.Zero(t, r.remaining())
	})
}
