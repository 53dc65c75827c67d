package claim_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
)

func TestControlOffsetsNoticeAMissingRecord(t *testing.T) {
	var offsets claim.ControlOffsets
	contiguous := func(read ...int64) bool {
		for _, offset := range read {
			offsets.Read(offset)
		}
		return offsets.TakeContiguous()
	}
	require.False(t, contiguous(0), "nothing is known before the first record")
	require.True(t, contiguous(1, 2))
	require.False(t, contiguous(4, 5), "the record after the missing one was for another cluster")
	require.True(t, contiguous(6))
	require.False(t, contiguous(0), "the topic was created again")
}
