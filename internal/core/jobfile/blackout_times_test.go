package jobfile

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
)

func parseText(text string) (Set, error) {
	return Parse([]File{{Name: "jobs.yaml", Data: []byte(text)}})
}

func inBerlin(blackout string) string {
	return "jobs:\n- {name: a, command: x, blackouts: [{name: b, " + blackout + "}], timezone: Europe/Berlin}\n"
}

func periodOf(b job.Blackout) string {
	return b.From.Format(time.DateTime) + " to " + b.To.Format(time.DateTime) + b.Timezone
}

func TestBlackoutInLocalTime(t *testing.T) {
	for blackout, inUTC := range map[string]string{
		"from: 2026-12-31 02:00, to: 2026-12-31T04:00:30":                    "2026-12-31 01:00:00 to 2026-12-31 03:00:30",
		"from: 2026/7/1 2am, to: 2026-07-01 4:30PM":                          "2026-07-01 00:00:00 to 2026-07-01 14:30:00",
		"from: 2026-12-31 02:00, to: 2026-12-31T04:00:00Z":                   "2026-12-31 01:00:00 to 2026-12-31 04:00:00",
		"from: 2026-12-31 02:00 Asia/Tokyo, to: 2026-12-31 04:00 CET":        "2026-12-30 17:00:00 to 2026-12-31 03:00:00",
		"from: 2026-12-31 02:00, to: 2026-12-31 04:00, timezone: Asia/Tokyo": "2026-12-30 17:00:00 to 2026-12-30 19:00:00",
		// Clocks skip from 02:00 to 03:00 in March, and repeat that hour in October.
		"from: 2027-03-28 02:30, to: 2027-03-28 04:00": "2027-03-28 01:00:00 to 2027-03-28 02:00:00",
		"from: 2027-10-31 02:30, to: 2027-10-31 03:00": "2027-10-31 00:30:00 to 2027-10-31 02:00:00",
		"from: 2027-10-31 01:00, to: 2027-10-31 02:00": "2027-10-30 23:00:00 to 2027-10-31 00:00:00",
	} {
		set, err := parseText(inBerlin(blackout))
		require.NoError(t, err, blackout)
		require.Equal(t, inUTC, periodOf(set.Jobs[0].Blackouts[0]), blackout)
	}
}

func TestSharedBlackoutsInLocalTime(t *testing.T) {
	set, err := parseText(`
blackouts:
- {name: cluster, from: 2027-01-10 02:00, to: 2027-01-10 03:00, timezone: America/New_York}
defaults:
  blackouts: [{name: default, from: 2026-12-31 12:00, to: 2026-12-31 13:00}]
jobs:
- {name: tokyo, command: x, timezone: Asia/Tokyo}
- {name: own, command: x, blackouts: [{name: own, from: 2026-12-01T00:00:00Z, to: 2026-12-02 00:00}]}
- {name: utc, command: x}
`)
	require.NoError(t, err)
	var own []string
	for _, j := range set.Jobs {
		own = append(own, periodOf(j.Blackouts[0]))
		require.Equal(t, "2027-01-10 07:00:00 to 2027-01-10 08:00:00", periodOf(j.Blackouts[1]), j.Name)
	}
	require.Equal(t, []string{
		"2026-12-31 03:00:00 to 2026-12-31 04:00:00", "2026-12-01 00:00:00 to 2026-12-02 00:00:00", "2026-12-31 12:00:00 to 2026-12-31 13:00:00",
	}, own)
}

func TestProblemsOfLocalTimes(t *testing.T) {
	const end = ", to: 2026-12-31T04:00:00Z"
	for text, want := range map[string]string{
		inBerlin("from: tomorrow 02:00" + end):                                "jobs.yaml:2:53: blackouts[0].from: expected a date and time",
		inBerlin("from: 2026-02-30 02:00" + end):                              "expected a date and time",
		inBerlin("from: 1969-12-31 02:00" + end):                              "expected a date and time",
		inBerlin("from: 2026-12-31 02:00 Mars" + end):                         "expected a date and time",
		inBerlin("from: 2026-12-31 02:00, timezone: Europe/Berln" + end):      "did you mean Europe/Berlin?",
		inBerlin("from: 2026-12-31 05:00" + end):                              `must be later than "from"`,
		inBerlin("from: 2027-03-28 02:00, to: 2027-03-28 03:00"):              "clocks in Europe/Berlin skip this period (runs of that period are due at 03:00",
		"blackouts: [{name: b, from: 2026-12-31 02:00" + end + "}]":           "add one to the blackout, as in timezone: Europe/Berlin",
		"defaults: {blackouts: [{name: b, from: soon" + end + "}]}\njobs: []": "expected a date and time",
	} {
		_, problems := ParseAll([]File{{Name: "jobs.yaml", Data: []byte(text)}})
		require.Len(t, problems, 1, text)
		require.Contains(t, problems[0].String(), want)
	}
}
