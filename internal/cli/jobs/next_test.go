package jobs

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/plan"
)

func TestWindowOfNext(t *testing.T) {
	now := time.Date(2026, 3, 28, 11, 30, 0, 0, time.UTC) // Berlin's clock goes forward in the next night
	for want, c := range map[string]NextCmd{
		"03-28 11:30 03-28 12:30": {},
		"03-30 00:00 03-30 01:00": {Between: "2026-03-30 02:00..03:00"},
		"03-30 00:20 03-30 01:00": {Between: "2026-03-30 02:20-03:00"},
		"03-30 00:10 03-30 01:00": {Between: "02:10-03:00"},
		"03-28 08:00 03-29 07:00": {Between: "09:00-09:00"},
		"03-29 01:00 03-29 02:00": {Between: "03:00-04:00"},
		"03-28 11:00 03-28 12:00": {Between: "12:00 – 13:00"},
		"03-28 22:00 03-29 00:00": {Between: "23:00-01:00"},
		"03-27 22:00 03-28 12:00": {Between: "23:00-13:00"},
		"03-28 23:00 03-29 22:00": {Between: "tomorrow..tomorrow"},
		"03-28 02:00 03-28 03:00": {From: cmdutil.TimeFlag{Text: "02:00"}, To: cmdutil.TimeFlag{Text: "03:00"}},
		"03-28 11:30 03-29 03:00": {To: cmdutil.TimeFlag{Text: "03:00"}},
	} {
		c.Timezone = "Europe/Berlin"
		w, err := c.window(now)
		require.NoError(t, err, want)
		require.Equal(t, want, w.From.UTC().Format("01-02 15:04 ")+w.To.UTC().Format("01-02 15:04"))
	}
	for between, says := range map[string]string{"02:00": "needs two times", "2026-03-29": "needs two times", "2-3": "is not a time", "now..2h ago": "ends before it begins"} {
		_, err := (&NextCmd{Between: between}).window(now)
		require.ErrorContains(t, err, says)
		require.Equal(t, cmdutil.ExitUsage, cmdutil.ExitCode(err))
	}
}

func TestNoteOfOneSkippedDueTime(t *testing.T) {
	require.Equal(t, "the run before this one will be skipped (blackout)", noteOf(plan.Upcoming{Skipped: 1, Reasons: []string{"blackout"}}))
}
