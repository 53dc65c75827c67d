package jobstate_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

func TestTimerDefaultsOutlastManyEdits(t *testing.T) {
	var ds jobstate.TimerDefaults
	var declared job.Params
	for i := range int64(1000) {
		declared = job.Params{"v": {Default: strconv.FormatInt(i, 10)}, "same": {Default: "x"}}
		require.False(t, ds.Current(declared))
		ds = ds.Edited(declared, time.Unix(i, 0))
		require.True(t, ds.Current(declared))
	}
	require.LessOrEqual(t, len(ds), jobstate.MaxTimerDefaults)
	values, err := declared.CarryTimer(ds.Keep(nil, time.Unix(600, 0), declared))
	require.NoError(t, err)
	require.Equal(t, map[string]string{"v": "600", "same": "x"}, values)
	_, err = declared.CarryTimer(ds.Keep(map[string]string{"renamed": "1"}, time.Unix(600, 0), declared))
	require.Error(t, err)
}
