package keeper

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// With 148 MiB of 384, up was killed before commands of 14 MiB that counted as 128 MiB larger.
func TestACommandCountsAsJustLargerThanBelfry(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		resident, total float64
		points          int
	}{
		{60 * mib, 384 * mib, 334},
		{85 * mib, 384 * mib, 500},
		{148 * mib, 384 * mib, 667},
		{205 * mib, 384 * mib, 1000},
		{148 * mib, 4096 * mib, 63},
		{600 * mib, 4096 * mib, 250},
		{9000 * mib, 16384 * mib, 125},
		{60 * mib, 65536 * mib, 10},
		{60 * mib, 0, 10},
	} {
		require.Equal(t, c.points, oomPointsFor(roundedSize(c.resident), c.total), "%+v", c)
	}
}

// Six small commands had got the points for a larger Belfry first, and were killed instead of the one that filled the memory.
func TestALargeCommandNeverHasFewerPointsThanASmallOne(t *testing.T) {
	const mib, small, large = 1 << 20, 2 << 20, 200 << 20
	now := time.Now()
	for before, after := range map[float64]float64{128 * mib: 256 * mib, 256 * mib: 128 * mib} {
		own := ownMemory{total: 384 * mib}
		own.setSize(before, now.Add(-time.Second))
		require.InDelta(t, before, own.sizeFor(small, now), 0)
		own.setSize(after, now)
		require.InDelta(t, 128*mib, own.sizeFor(small, now), 0)
		require.InDelta(t, 256*mib, own.sizeFor(large, now), 0)
		require.InDelta(t, after, own.sizeFor(small, now.Add(changeTakes)), 0)
		require.InDelta(t, after, own.sizeFor(large, now.Add(changeTakes)), 0)
	}
}

func TestASmallDropOfBelfrysSizeChangesNoScore(t *testing.T) {
	const mib = 1 << 20
	var own ownMemory
	own.setSize(256*mib, time.Now())
	own.setSize(192*mib, time.Now())
	require.InDelta(t, 256*mib, own.sizeFor(0, time.Now().Add(changeTakes)), 0)
}
