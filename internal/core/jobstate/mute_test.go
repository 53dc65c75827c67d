package jobstate

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestMuteOfManyJobsKeepsALongerOne(t *testing.T) {
	var st JobState
	day := func(n int) time.Time { return time.Date(2026, 3, n, 0, 0, 0, 0, time.UTC) }
	mute := func(until time.Time, keepLonger bool) time.Time {
		st.Adjust(&run.Request{Type: run.RequestMute, Until: until, KeepLonger: keepLonger})
		return st.Adjustments.MutedUntil
	}
	require.Equal(t, day(7), mute(day(7), true))
	require.Equal(t, day(7), mute(day(2), true))
	require.Equal(t, day(2), mute(day(2), false))
}
