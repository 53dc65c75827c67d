package charts

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

func TestStripsShowFailuresAboveAll(t *testing.T) {
	now := time.Date(2026, 11, 29, 10, 0, 0, 0, time.UTC)
	runs := []history.StripRun{
		{ID: "11111111-1111", Due: now.Add(-2 * time.Hour), State: run.StateSucceeded, Duration: time.Second},
		{ID: "22222222-2222", Due: now.Add(-time.Hour), State: run.StateDead, Duration: time.Millisecond, Lateness: 3 * time.Second},
		{ID: "33333333-3333", Due: now, State: run.StateCancelled},
	}
	s := StripOf(runs, view.Clock{Now: now, Zone: time.UTC})
	require.Equal(t, "last 3 runs: 1 succeeded, 1 failed, 1 cancelled or skipped", s.Label)
	require.Len(t, s.Bars, 3)
	require.Equal(t, Bar{X: 28 * 6, Y: 0, W: stripBar, H: stripHeight, Class: "bad", Title: "09:00 failed, took 1 ms, 3 s late", Href: "/runs/22222222-2222"}, s.Bars[1])
	require.Less(t, s.Bars[0].H, stripHeight)
	require.Equal(t, stripWidth, s.Bars[2].X+s.Bars[2].W+1)
	require.Equal(t, "no runs yet", StripOf(nil, view.Clock{Now: now, Zone: time.UTC}).Label)
}

// TestChartsStayInTheirFrame, whatever the numbers.
func TestChartsStayInTheirFrame(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cols := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Column {
			return Column{Parts: []Part{{"bad", float64(rapid.IntRange(0, 9).Draw(t, "bad"))}, {"good", float64(rapid.IntRange(0, 100_000).Draw(t, "good"))}}}
		}), 0, 80).Draw(t, "columns")
		c := columnsOf(cols, roundTop(highestOf(cols)), 80, "")
		for _, b := range c.Bars {
			require.True(t, b.X >= 0 && b.X+b.W <= c.Width && b.Y >= 0 && b.Y < c.Height && b.H > 0, "%+v in %d×%d", b, c.Width, c.Height)
		}
	})
}
