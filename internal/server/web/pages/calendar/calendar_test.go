package calendar

import (
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// TestCalendarDayWithoutMidnight: in Santiago, 7 September 2025 begins at 01:00.
func TestCalendarDayWithoutMidnight(t *testing.T) {
	santiago, err := time.LoadLocation("America/Santiago")
	require.NoError(t, err)
	day, err := spanOf(url.Values{"day": {"2025-09-06"}}, view.Clock{Zone: santiago})
	require.NoError(t, err)
	var b calendarBody
	b.neighbours(day)
	require.Equal(t, "/calendar?day=2025-09-07", b.Next)
	require.Equal(t, 24*time.Hour, view.AddDays(day.from, 1).Sub(day.from))
}
