package jobfile

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
)

func TestReferences(t *testing.T) {
	require.Equal(t, []string{"/etc/days.ics", "conf/b.ics", "days.ics"}, References([]File{
		{Name: "conf/jobs.yaml", Data: []byte("calendars: {a: [{ical: ../days.ics}, {ical: b.ics}, 2026-01-01], b: [{ical: /etc/days.ics}], c: x}\njobs: []\n")},
		{Name: "other.yml", Data: []byte("calendars: {d: [{ical: ./days.ics}, {ical: [x]}]}\njobs: []\n")},
		{Name: "broken.yaml", Data: []byte("calendars: {a: [{ical: x.ics}")},
		{Name: "ical.crontab", Data: []byte("calendars: {a: [{ical: x.ics}]}")},
	}))
}

// TestCalendarsOfOtherPrograms reads an UNTIL in UTC, which means a day of the
// event's zone, and a line that is folded within a character.
func TestCalendarsOfOtherPrograms(t *testing.T) {
	set, err := Parse([]File{
		{Name: "jobs.yaml", Data: []byte("calendars: {off: [{ical: off.ics}]}\njobs: [{name: a, schedule: '@daily', timezone: Europe/Berlin, command: x, except_on: off}]\n")},
		{Name: "off.ics", Beside: true, Data: []byte("BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\nSUMMARY:M\xC3\r\n \xA4rz\r\n" +
			"DTSTART;TZID=Europe/Berlin:20260105T000000\r\nRRULE:FREQ=DAILY;UNTIL=20260108T230000Z\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n")},
	})
	require.NoError(t, err)
	s, x, problems := job.NewCompiler().Compile(&set.Jobs[0])
	require.Empty(t, problems)
	next, _, ok := x.Next(s, time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC))
	require.True(t, ok)
	require.Equal(t, "2026-01-10", next.Format(time.DateOnly), "the last day off is the ninth")
}

func TestRecurrencesCountAsDays(t *testing.T) {
	events := strings.Repeat("BEGIN:VEVENT\nDTSTART;VALUE=DATE:20270503\nRRULE:FREQ=DAILY;COUNT=1000\nEND:VEVENT\n", 2*maxDays/1000)
	_, err := Parse([]File{
		{Name: "jobs.yaml", Data: []byte("calendars: {off: [{ical: off.ics}]}\njobs: [{name: a, command: x, except_on: off}]\n")},
		{Name: "off.ics", Beside: true, Data: []byte("BEGIN:VCALENDAR\n" + events + "END:VCALENDAR\n")},
	})
	require.ErrorContains(t, err, "the calendar has more than 1000000 days")
}

// TestExclusions checks that dates and times are those of the job's zone, and
// that calendars come before blackouts in the reason.
func TestExclusions(t *testing.T) {
	set, err := Parse([]File{{Name: "jobs.yaml", Data: []byte(`
calendars:
  holidays: [2026-12-25, 2026-12-26]
  summer: [2026-07-01..2026-08-31]
  weekdays: [{rrule: "FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR"}]
blackouts:
  - {name: racks, weekly: "sat 23:00..sun 01:00"}
jobs:
  - {name: tokyo, schedule: "@hourly", timezone: Asia/Tokyo, command: x, except_on: [summer, holidays]}
  - {name: work, schedule: "@hourly", timezone: Europe/Berlin, command: x, only_on: weekdays, except_on: holidays,
     blackouts: [{name: night, weekly: "daily 22:00..06:00"}, {name: move, from: 2026-11-23T08:00:00Z, to: 2026-11-23T09:00:00Z}]}
  - {name: either, schedule: "@hourly", command: x, only_on: [summer, holidays]}
  - {name: free, schedule: "@hourly", command: x, cluster: cluster-b}
`)}})
	require.NoError(t, err)
	var calendars job.Calendars
	asked := map[string]*job.Exclusions{}
	for i := range set.Jobs {
		s, err := set.Jobs[i].Compile()
		require.NoError(t, err)
		asked[set.Jobs[i].Name], err = calendars.Exclusions(&set.Jobs[i], s.Location())
		require.NoError(t, err)
	}
	for _, c := range []struct{ job, due, want string }{
		{"tokyo", "2026-12-24T14:59:59Z", ""},
		{"tokyo", "2026-12-24T15:00:00Z", "calendar:holidays"},
		{"tokyo", "2026-12-26T14:59:59Z", "calendar:holidays"},
		{"tokyo", "2026-12-26T15:00:00Z", ""},
		{"tokyo", "2026-08-01T00:00:00Z", "calendar:summer"},
		{"tokyo", "2026-11-28T23:30:00Z", "blackout:racks"},
		{"tokyo", "2026-11-28T22:59:59Z", ""},
		{"tokyo", "2026-11-29T01:00:00Z", ""},
		{"work", "2026-11-20T12:00:00Z", ""},
		{"work", "2026-11-21T12:00:00Z", "calendar:weekdays"},
		{"work", "2026-12-25T12:00:00Z", "calendar:holidays"},
		{"work", "2026-11-20T21:00:00Z", "blackout:night"},
		{"work", "2026-11-20T20:59:59Z", ""},
		{"work", "2026-11-20T04:59:59Z", "blackout:night"},
		{"work", "2026-11-20T05:00:00Z", ""},
		{"work", "2026-07-20T04:00:00Z", ""},
		{"work", "2026-11-23T07:59:59Z", ""},
		{"work", "2026-11-23T08:00:00Z", "blackout:move"},
		{"work", "2026-11-23T08:59:59Z", "blackout:move"},
		{"work", "2026-11-23T09:00:00Z", ""},
		{"either", "2026-12-25T00:00:00Z", ""},
		{"either", "2026-08-31T23:00:00Z", ""},
		{"either", "2026-09-01T00:00:00Z", "calendar:summer,holidays"},
	} {
		due, err := time.Parse(time.RFC3339, c.due)
		require.NoError(t, err)
		require.Equal(t, c.want, asked[c.job].Reason(due), "%s at %s", c.job, c.due)
	}
	var none *job.Exclusions
	require.Empty(t, none.Reason(time.Unix(0, 0)))
}
