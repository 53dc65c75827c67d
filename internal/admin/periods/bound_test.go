package periods_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

func TestParseBound(t *testing.T) {
	now := time.Date(2026, 7, 1, 23, 30, 0, 0, time.UTC)
	for name, c := range map[string]struct{ zone, text, first, last, before string }{
		"a day":                  {"UTC", "2025-11-30", "11-30 00:00:00", "11-30 23:59:59.999", "12-01 00:00:00"},
		"a day of 23 hours":      {"Europe/Berlin", "2026-03-29", "03-28 23:00:00", "03-29 21:59:59.999", "03-29 22:00:00"},
		"a day of 25 hours":      {"Europe/Berlin", "2025-10-26", "10-25 22:00:00", "10-26 22:59:59.999", "10-26 23:00:00"},
		"no midnight, west":      {"America/Santiago", "2025-09-07", "09-07 04:00:00", "09-08 02:59:59.999", "09-08 03:00:00"},
		"the day before":         {"America/Santiago", "2025-09-06", "09-06 04:00:00", "09-07 03:59:59.999", "09-07 04:00:00"},
		"no midnight, east":      {"Asia/Beirut", "2025-03-30", "03-29 22:00:00", "03-30 20:59:59.999", "03-30 21:00:00"},
		"midnight twice, west":   {"America/Havana", "2025-11-02", "11-02 04:00:00", "11-03 04:59:59.999", "11-03 05:00:00"},
		"midnight twice, east":   {"Asia/Amman", "2021-10-29", "10-28 21:00:00", "10-29 21:59:59.999", "10-29 22:00:00"},
		"the last hour twice":    {"America/Santiago", "2025-04-05", "04-05 03:00:00", "04-06 03:59:59.999", "04-06 04:00:00"},
		"a local time":           {"Asia/Kolkata", "2026-01-02T03:04", "01-01 21:34:00", "01-01 21:34:00", "01-01 21:34:00"},
		"midnight is no day":     {"UTC", "2026-01-02 00:00", "01-02 00:00:00", "01-02 00:00:00", "01-02 00:00:00"},
		"a time that is skipped": {"Europe/Berlin", "2026-03-29 02:30", "03-29 01:00:00", "03-29 01:00:00", "03-29 01:00:00"},
		"a time that repeats":    {"Europe/Berlin", "2025-10-26 02:30", "10-26 00:30:00", "10-26 01:30:00", "10-26 00:30:00"},
		"a time of today":        {"Europe/Berlin", "03:00", "07-02 01:00:00", "07-02 01:00:00", "07-02 01:00:00"},
		"an instant":             {"Asia/Tokyo", "2026-01-02T00:00:00+01:00", "01-01 23:00:00", "01-01 23:00:00", "01-01 23:00:00"},
		"now":                    {"Asia/Tokyo", "now", "07-01 23:30:00", "07-01 23:30:00", "07-01 23:30:00"},
		"ago":                    {"Asia/Tokyo", "2h ago", "07-01 21:30:00", "07-01 21:30:00", "07-01 21:30:00"},
		"ago, spelt out":         {"UTC", " 1 day  2 Hours Ago", "06-30 21:30:00", "06-30 21:30:00", "06-30 21:30:00"},
		"ahead":                  {"UTC", "in 45m", "07-02 00:15:00", "07-02 00:15:00", "07-02 00:15:00"},
		"yesterday in the zone":  {"Europe/Berlin", "Yesterday", "06-30 22:00:00", "07-01 21:59:59.999", "07-01 22:00:00"},
		"tomorrow with a time":   {"UTC", "tomorrow 3:00", "07-02 03:00:00", "07-02 03:00:00", "07-02 03:00:00"},
		"a zone by name":         {"UTC", "03:00 Asia/Tokyo", "07-01 18:00:00", "07-01 18:00:00", "07-01 18:00:00"},
		"an offset":              {"UTC", "2026-01-02 03:00:00 +0545", "01-01 21:15:00", "01-01 21:15:00", "01-01 21:15:00"},
		"UTC":                    {"Asia/Tokyo", "today 03:00 UTC", "07-01 03:00:00", "07-01 03:00:00", "07-01 03:00:00"},
		"as a table prints it":   {"Europe/Berlin", "Jul 02 03:00 CEST", "07-02 01:00:00", "07-02 01:00:00", "07-02 01:00:00"},
		"the first of two":       {"Europe/Berlin", "2025-10-26 02:30:00 CEST", "10-26 00:30:00", "10-26 00:30:00", "10-26 00:30:00"},
		"the second of two":      {"Europe/Berlin", "2025-10-26 02:30:00 CET", "10-26 01:30:00", "10-26 01:30:00", "10-26 01:30:00"},
	} {
		zone, err := tzdata.Load(c.zone)
		require.NoError(t, err)
		b, err := periods.ParseBound(c.text, zone, now)
		require.NoError(t, err, name)
		utc := func(at time.Time) string { return at.UTC().Format("01-02 15:04:05.999") }
		require.Equal(t, []string{c.first, c.last, c.before}, []string{utc(b.First), utc(b.Last), utc(b.Before)}, name)
	}
	for _, text := range []string{"", "2026-02-30", "01.02.2026", "2026-11", "24:00", "2h", "ago", "2M ago", "-2h ago", "in", "today 25:00", "03:00 Mars", "Feb 30"} {
		_, err := periods.ParseBound(text, time.UTC, now)
		require.ErrorContains(t, err, "is not a time", text)
	}
}

func TestDateWithoutYearIsTheNearest(t *testing.T) {
	for text, want := range map[string]string{"Jan 02": "2027-01-02", "Dec 30": "2026-12-30", "aug 1": "2026-08-01"} {
		b, err := periods.ParseBound(text, time.UTC, time.Date(2026, 12, 27, 0, 0, 0, 0, time.UTC))
		require.NoError(t, err)
		require.Equal(t, want, b.First.Format(time.DateOnly))
	}
}

func TestDueIn(t *testing.T) {
	hour := func(n int) time.Time { return time.Date(2026, 7, 1, n, 0, 0, 0, time.UTC) }
	hourly := func(excluded ...int) plan.Due {
		return plan.Due{
			Next:    func(after time.Time) (time.Time, bool) { return after.Truncate(time.Hour).Add(time.Hour), true },
			Skipped: func(at time.Time) bool { return slices.Contains(excluded, at.Hour()) },
		}
	}
	w := plan.Window{From: hour(2), To: hour(6)}
	require.Equal(t, periods.DueTimes{First: hour(2), Last: hour(5), Count: 4}, periods.DueIn(hourly(), w, 4))
	require.Equal(t, periods.DueTimes{First: hour(2), Last: hour(4), Count: 3, More: true}, periods.DueIn(hourly(), w, 3))
	require.Equal(t, periods.DueTimes{First: hour(3), Last: hour(4), Count: 2, Excluded: 2}, periods.DueIn(hourly(2, 5), w, 9))
	require.Equal(t, periods.DueTimes{First: hour(2), Last: hour(5), Excluded: 4}, periods.DueIn(hourly(2, 3, 4, 5), w, 9))
	require.Zero(t, periods.DueIn(plan.Due{}, w, 9))
}

func TestParseLabels(t *testing.T) {
	labels, err := jobs.ParseLabels("team=web, tier=1", " ", "note=")
	require.NoError(t, err)
	require.Equal(t, map[string]string{"team": "web", "tier": "1", "note": ""}, labels)
	_, err = jobs.ParseLabels("team=web,tier")
	require.EqualError(t, err, `"tier" is not a label: write key=value`)
}

func TestParseNext(t *testing.T) {
	now := time.Date(2026, 12, 28, 11, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"Aug 15":                     "2027-08-15 00:00:00",
		"aug 15 09:00 Europe/Berlin": "2027-08-15 07:00:00",
		"Jan 5 6pm":                  "2027-01-05 18:00:00",
		"Dec 27":                     "2027-12-27 00:00:00",
		"Dec 28 10:59":               "2026-12-28 10:59:00",
		"Dec 27 23:30 -12:00":        "2026-12-28 11:30:00",
		"friday":                     "2027-01-01 00:00:00",
		"Monday":                     "2027-01-04 00:00:00",
		"mon 11:30":                  "2026-12-28 11:30:00",
		"tue 08:00 Europe/Berlin":    "2026-12-29 07:00:00",
		"9am":                        "2026-12-29 09:00:00",
		"2026/08/15":                 "2026-08-15 00:00:00",
	} {
		at, err := periods.ParseNext(text, time.UTC, now)
		require.NoError(t, err, text)
		require.Equal(t, want, at.UTC().Format(time.DateTime), text)
	}
}

func TestExamplesForAComingTimeAreInTheFuture(t *testing.T) {
	now := time.Date(2026, 11, 25, 12, 0, 0, 0, time.UTC)
	_, err := periods.ParseNext("next week", time.UTC, now)
	require.Error(t, err)
	_, examples, found := strings.Cut(err.Error(), `"next week" is not a time: write `)
	require.True(t, found)
	for example := range strings.SplitSeq(strings.ReplaceAll(examples, " or ", ", "), ", ") {
		at, err := periods.ParseNext(strings.Trim(example, `"`), time.UTC, now)
		require.NoError(t, err)
		require.True(t, at.After(now), example)
	}
}

func TestParseNextRefusesTheZeroTime(t *testing.T) {
	_, err := periods.ParseNext("0001-01-01T00:00:00Z", time.UTC, time.Date(2026, 12, 28, 11, 0, 0, 0, time.UTC))
	require.Error(t, err)
}

func TestParseLimitRefusesTheZeroTimeInEveryZone(t *testing.T) {
	now := time.Date(2026, 12, 28, 11, 0, 0, 0, time.UTC)
	for _, hours := range []int{-5, 0, 9} {
		zone := time.FixedZone("", hours*3600)
		for _, text := range []string{"0001-01-01", "0001-01-01 00:00", "0001-01-01T00:00:00Z", "0001-01-01T01:00:00+01:00"} {
			_, err := periods.ParseLimit(text, zone, now)
			require.ErrorIs(t, err, periods.ErrZeroTime, "%s at %+d", text, hours)
		}
		_, err := periods.ParseLimit("1970-01-01", zone, now)
		require.NoError(t, err)
	}
}
