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
		waitAfter := func(fold time.Duration, records int) time.Duration {
			next.folded(fold)
			next.add(records)
			began := time.Now()
			require.NoError(t, next.await(t.Context()))
			return time.Since(began)
		}
		require.Zero(t, waitAfter(time.Second, backlogRecords))
		require.Equal(t, pausePerRecord, waitAfter(time.Second, 1))
		require.Equal(t, maxThrottle, waitAfter(time.Second, 100))

		burstEnds = time.Now().Add(400 * time.Millisecond)
		require.Equal(t, 400*time.Millisecond, waitAfter(time.Millisecond, 100))

		burstEnds = time.Now().Add(time.Hour)
		require.Equal(t, minBurstPause, waitAfter(time.Millisecond, batchRecords))
		require.Equal(t, 2*time.Second, waitAfter(500*time.Millisecond, batchRecords))
		require.Equal(t, maxBurstPause, waitAfter(time.Minute, batchRecords))
	})
}
