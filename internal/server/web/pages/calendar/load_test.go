package calendar

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// TestSuggestionsAreSchedules: what is suggested is an expression, of the same
// hours and days.
func TestSuggestionsAreSchedules(t *testing.T) {
	for was, want := range map[string]string{
		"0 * * * *": "H * * * *", "0 3 * * 1-5": "H 3 * * 1-5", "*/5 * * * *": "H/5 * * * *", "30 2 * * *": "", "@daily": "", "H 3 * * *": "",
	} {
		got := suggest(&job.Job{Name: "a", Schedule: was}).Instead
		require.Equal(t, want, got, was)
		if got != "" {
			_, err := schedule.Parse(got, schedule.Options{Key: "a"})
			require.NoError(t, err)
		}
	}
	require.Empty(t, suggest(&job.Job{Name: "a", Schedule: "0 * * * *", Jitter: time.Minute}).Instead)
}
