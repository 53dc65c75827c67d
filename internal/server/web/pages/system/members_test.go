package system

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRanges(t *testing.T) {
	require.Equal(t, "0–3, 5", ranges([]int32{3, 1, 0, 2, 5}))
	require.Empty(t, ranges(nil))
}
