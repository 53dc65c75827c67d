package schedule_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/schedule"
)

func TestInstantsAsLibrariesPrintThem(t *testing.T) {
	for by, text := range map[string]string{
		"JavaScript's toISOString": "2026-03-08T02:00:00.000Z",
		"JavaScript's toString":    "Sun Mar 08 2026 03:00:00 GMT+0100 (Central European Standard Time)",
		"JavaScript's toUTCString": "Sun, 08 Mar 2026 02:00:00 GMT",
		"Python's str":             "2026-03-08 03:00:00+01:00",
		"strftime":                 "2026-03-07T21:00:00-0500",
		"Java's ZonedDateTime":     "2026-03-08T03:00+01:00[Europe/Berlin]",
		"Go's String":              "2026-03-08 03:00:00 +0100 CET m=+0.000012",
		"Ruby":                     "2026-03-08 02:00:00 UTC",
		"PostgreSQL":               "2026-03-08 03:00:00+01",
		".NET":                     "2026-03-08T07:30:00.0000000+05:30",
		"iCalendar":                "20260308T020000Z",
		"date -u":                  "Sun Mar  8 02:00:00 UTC 2026",
		"date -R":                  "Sun, 08 Mar 2026 03:00:00 +0100",
		"date -Ins":                "2026-03-08T03:00:00,000000000+01:00",
		"git log":                  "Sun Mar 8 03:00:00 2026 +0100",
	} {
		s, err := schedule.Parse(schedule.Normalise("@at "+text), schedule.Options{})
		require.NoError(t, err, by)
		at, _ := s.Once()
		require.Equal(t, time.Date(2026, 3, 8, 2, 0, 0, 0, time.UTC), at, by)
	}
	for _, text := range []string{"2026-03-08 03:00:00", "2026-03-08 03:00:00 IST", "2026-03-08T03:00[Europe/Berlin]", "2026-03-08", "(", ""} {
		_, ok := schedule.SpeltInstant(text)
		require.False(t, ok, text)
	}
	require.Equal(t, "@at 2026-03-08T02:00:01Z", schedule.Normalise("@at 2026-03-08T02:00:00.001Z"), "it is never early")
	require.Equal(t, "@at 2026-03-08T02:00:00.000Z", schedule.Normalise("@at 2026-03-08T02:00:00.000Z"), "its version and signature stay")
}
