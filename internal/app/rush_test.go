package app

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/run"
)

func TestARushLastsAsLongAsLateCommandsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r rush
		now := time.Now()
		r.note(&run.Event{Type: run.EventStarting, At: now}, now)
		r.note(&run.Event{Type: run.EventFinished, At: now}, now.Add(-time.Second))
		require.False(t, r.goesOn())
		r.note(&run.Event{Type: run.EventStarting, At: now}, now.Add(-time.Second))
		require.True(t, r.goesOn())
		<-time.After(rushGap)
		require.False(t, r.goesOn())
	})
}

func TestTheHistoryGivesWayButNotForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r rush
		waits := func() time.Duration {
			began := time.Now()
			r.giveWay()
			return time.Since(began)
		}
		require.Zero(t, waits())
		r.last.Store(new(time.Now()))
		require.Equal(t, rushGap, waits())
		r.last.Store(new(time.Now().Add(time.Hour))) // a rush without end
		require.Equal(t, mostWay, waits())
		<-time.After(ownTurn)
		require.Zero(t, waits())
		<-time.After(time.Millisecond)
		require.Equal(t, mostWay, waits())
	})
}
