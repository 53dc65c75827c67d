package job_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// TestMovedBy compares with data in which Vancouver sets its clocks back on 1 November 2026.
func TestMovedBy(t *testing.T) {
	now := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct{ schedule, zone, moves string }{
		{"0 9 * * *", "America/Vancouver", "2026-11-01"},
		{"0 9 20 1 *", "America/Vancouver", "2027-01-20"},
		{"* * * * 1-5", "America/Vancouver", "2026-11-01"},
		{"0 9 1 7 *", "America/Vancouver", ""},
		{"0 * * * *", "America/Vancouver", ""},
		{"* * * * *", "America/Vancouver", ""},
		{"@every 5h", "America/Vancouver", ""},
		{"", "America/Vancouver", ""},
		{"0 9 * * *", "Europe/Berlin", ""},
		{"0 9 * * *", "", ""},
	} {
		moves := ""
		for _, m := range job.MovedBy(tzdata.Previous(), []job.Job{{Name: "a", Schedule: c.schedule, Timezone: c.zone}}, now) {
			moves = m.At.Format(time.DateOnly)
		}
		require.Equal(t, c.moves, moves, "%s in %s", c.schedule, c.zone)
	}
	yearBefore := now.AddDate(-1, 0, 0)
	require.Empty(t, job.MovedBy(tzdata.Previous(), []job.Job{{Name: "a", Schedule: "0 9 * * *", Timezone: "America/Vancouver"}}, yearBefore))
}
