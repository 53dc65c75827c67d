package calendar

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

func TestTicksAreRoundTimes(t *testing.T) {
	kolkata, err := time.LoadLocation("Asia/Kolkata")
	require.NoError(t, err)
	now := time.Date(2026, 11, 25, 3, 31, 7, 0, kolkata)
	for length, want := range map[time.Duration]string{
		time.Hour:          "[02:40 02:50 03:00 03:10 03:20 03:30]",
		6 * time.Hour:      "[22:00 23:00 25 Nov 01:00 02:00 03:00]",
		5 * 24 * time.Hour: "[21 Nov 22 Nov 23 Nov 24 Nov 25 Nov]",
	} {
		var texts []string
		for _, one := range ticksOf(now.Add(-length), now, view.Clock{Now: now, Zone: kolkata}) {
			texts = append(texts, one.Text)
		}
		require.Equal(t, want, fmt.Sprint(texts))
	}
}

func TestShortestJobsShareARow(t *testing.T) {
	start := time.Date(2026, 11, 25, 3, 0, 0, 0, time.UTC)
	var attempts []history.Attempt
	for i := range namedJobs + 2 {
		attempts = append(attempts, history.Attempt{Job: fmt.Sprintf("job%02d", i), From: start, To: start.Add(time.Duration(i+1) * time.Minute)})
	}
	rows := jobRowsOf(withOverlaps(attempts), &history.AttemptSearch{From: start, To: start.Add(time.Hour)}, view.Clock{Zone: time.UTC})
	require.Len(t, rows, namedJobs+1)
	require.Equal(t, "job02", rows[0].Job)
	others := rows[namedJobs]
	require.Equal(t, 2, others.Others)
	require.Equal(t, []int{0, laneHeight}, []int{others.Bars[0].Y, others.Bars[1].Y})
}

func TestOnlyRealOverlapsAreMarked(t *testing.T) {
	start := time.Date(2026, 11, 25, 3, 0, 0, 0, time.UTC)
	var attempts []history.Attempt
	for i, seconds := range [][2]int{{0, 2}, {2, 4}, {5, 9}, {6, 7}, {8, 10}, {10, 11}} {
		from, to := time.Duration(seconds[0])*time.Second, time.Duration(seconds[1])*time.Second
		attempts = append(attempts, history.Attempt{Job: fmt.Sprint(i), From: start.Add(from), To: start.Add(to)})
	}
	var beside []string
	for _, a := range withOverlaps(attempts) {
		beside = append(beside, a.beside)
	}
	require.Equal(t, []string{"", "", "3", "2", "2", ""}, beside)
}
