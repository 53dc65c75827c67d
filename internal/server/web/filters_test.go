package web

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/charts"
)

func TestFiltersTakePartsOfNames(t *testing.T) {
	h := as(root(), village(t, noon()).site(Options{}))
	for _, path := range []string{"/runs?job=", "/dead?job=", "/notices?job=", "/jobs?text=", "/calendar?day=2026-11-25&job="} {
		found := words(get(t, h, path+"PARTN+etl").one("tbody"))
		require.Contains(t, found, "etl/partners", path)
		require.NotContains(t, found, "crm/sync", path)
		require.Empty(t, get(t, h, path+"partn+crm").all("tbody"), path)
	}
	for _, filter := range []string{"by=BOB", "job=sync+crm"} {
		found := words(get(t, h, "/audit?"+filter).one("tbody"))
		require.Contains(t, found, "edited crm/sync")
		require.NotContains(t, found, "alice")
	}
}

func TestPeriodsIncludeTheirEndAndNameTheirZone(t *testing.T) {
	h := as(root(), village(t, noon()).site(Options{}))
	page := get(t, h, "/runs?job=etl/partners&from=11:00&to=11:20&zone=Europe/Berlin")
	require.Len(t, page.all("[data-open]"), 2)
	require.Contains(t, page.text, `datetime="2026-11-25T10:20:00.000Z"`)
	for _, path := range []string{"/runs", "/timeline", "/calendar", "/graph/crm/sync"} {
		require.Equal(t, "UTC", attr(get(t, h, path).one("input[name=zone]"), "value"), path)
	}
}

func TestTheCalendarListsThePastFromWhatRan(t *testing.T) {
	s := village(t, noon()).site(Options{})
	both := access.Principal{Name: "c", Role: access.Viewer, Scope: access.Scope{Clusters: []string{"cluster-a", "cluster-b"}}}
	for _, who := range []access.Principal{root(), both} {
		h := as(who, s)
		day := words(get(t, h, "/calendar?day=2026-11-24").one("[aria-labelledby=h-agenda]"))
		require.Contains(t, day, "dwh/load/users 4 runs", "it is paused now, and in the second cluster")
		require.Contains(t, day, "old/export 1 run", "it is deleted now")
		require.Contains(t, get(t, h, "/calendar?hour=2026-01-05T12:00:00Z").text, "No job is due", "before the installation")
	}
}

func TestHoursKeepTheirColumnsOnAClockChange(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	for date, want := range map[string][]int{"2026-03-29": {0, 1, 3, 4, 5}, "2026-10-25": {0, 1, 2, 24, 3}} {
		midnight, err := time.ParseInLocation(time.DateOnly, date, berlin)
		require.NoError(t, err)
		var day []history.Hour
		for i, column := range want {
			day = append(day, history.Hour{At: midnight.Add(time.Duration(i) * time.Hour)})
			require.Equal(t, column, charts.HourColumn(day, i, berlin), date)
		}
	}
}
