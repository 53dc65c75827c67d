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
