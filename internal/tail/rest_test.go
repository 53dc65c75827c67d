package tail

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRushLengthensRestWithinBounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy := true
		tail := New(Options{Busy: func() bool { return busy }})
		tail.ready = true
		now := time.Now()
		require.Equal(t, yieldPoll, tail.restLeft(now))
		require.Negative(t, tail.restLeft(now.Add(-mostYield)), "a rush without end must not stop the history")
		require.Negative(t, tail.restLeft(tail.rested(batchRecords, now, now)), "a tail that is behind goes on")
		busy = false
		require.Zero(t, tail.restLeft(now))
	})
}
