package run_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestManyGapsStayUnknown(t *testing.T) {
	const count = 3 * run.MaxGaps
	var gaps run.Gaps
	for i := range int64(count) {
		gap := run.Gap{From: time.Unix(10*i, 0), To: time.Unix(10*i+2, 0), Reason: run.ReasonSalvaged, NothingRan: i%2 == 1}
		gaps = gaps.With(gap, gap)
	}
	require.Len(t, gaps, run.MaxGaps)
	for i := int64(0); i < count; i += 2 {
		require.False(t, gaps.At(time.Unix(10*i+1, 0)).NothingRan)
	}
	require.Nil(t, gaps.At(time.Unix(10*(count-2)+5, 0)))
}
