package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestLoadPercent checks that the garbage of a load is limited in bytes.
func TestLoadPercent(t *testing.T) {
	for live, percent := range map[uint64]int{
		0: 400, 4 << 20: 400, 40 << 20: 200, 160 << 20: 140, 320 << 20: 20, 4 << 30: 15,
	} {
		require.Equal(t, percent, loadPercent(live), "%d MB in use", live>>20)
	}
}
