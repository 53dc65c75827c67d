package keeper

import (
	"testing"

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
		{148 * mib, 384 * mib, 500},
		{205 * mib, 384 * mib, 1000},
		{148 * mib, 4096 * mib, 47},
		{600 * mib, 4096 * mib, 250},
		{9000 * mib, 16384 * mib, 125},
		{60 * mib, 65536 * mib, 10},
		{60 * mib, 0, 10},
	} {
		require.Equal(t, c.points, oomPointsFor(roundedSize(c.resident), c.total), "%+v", c)
	}
}
