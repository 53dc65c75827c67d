package ingest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHistoryWaitsForABurstButNotForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var burstEnds time.Time
		next := &throttle{burst: func() time.Duration { return min(time.Until(burstEnds), 30*time.Millisecond) }}
		waitAfter := func(fold time.Duration, caughtUp bool) time.Duration {
			next.folded(time.Now().Add(-fold), caughtUp)
			next.beginBatch()
			began := time.Now()
			require.NoError(t, next.await(t.Context()))
			return time.Since(began)
		}
		require.Zero(t, waitAfter(time.Second, false))
		require.Equal(t, 40*time.Millisecond, waitAfter(10*time.Millisecond, true))
		require.Equal(t, maxThrottle, waitAfter(time.Second, true))

		burstEnds = time.Now().Add(400 * time.Millisecond)
		require.Equal(t, 400*time.Millisecond, waitAfter(time.Millisecond, true))

		burstEnds = time.Now().Add(time.Hour)
		require.Equal(t, minBurstPause, waitAfter(time.Millisecond, false))
		require.Equal(t, 2*time.Second, waitAfter(500*time.Millisecond, false))
		require.Equal(t, maxBurstPause, waitAfter(time.Minute, false))
	})
}
