package cli

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// sample is a table with every kind of column, whose times are near its now.
func sample() (t *table, now time.Time) {
	zone := time.FixedZone("CET", 3600)
	now = time.Date(2026, 1, 2, 2, 0, 0, 0, time.UTC)
	t = newTable("JOB", "DUE", "BECAME", "HOST", "NEW", "WORKER", "WHY…")
	t.minor("NEW", "WORKER")
	t.wideOnly("HOST")
	t.extra("NEW")
	t.rename("BECAME", "STATE")
	t.add("backup", inZone{now, zone}, stateCell(run.StateDead), "h1", 1, "worker-a", "an earlier run of the same job had\nnot ended when it was due")
	t.add("日本", time.Time{}, "-", "h2", 2, "-", "-")
	return t, now
}

func TestTableForPipes(t *testing.T) {
	table, _ := sample()
	require.Equal(t, `JOB     DUE                  BECAME  HOST  WORKER    WHY  (times in CET)
backup  2026-01-02 03:00:00  dead    h1    worker-a  an earlier run of the same job had not ended when it was due
日本    -                    -       h2    -         -
`, new(table.piped()).String())
	require.Equal(t, `JOB     DUE                      STATE   HOST  NEW  WORKER    WHY
backup  2026-01-02 03:00:00 CET  failed  h1    1    worker-a  an earlier run of the same job had not ended when it was due
日本    -                        -       h2    2    -         -
`, new(table.wide()).String())
}

func TestTableForTerminals(t *testing.T) {
	table, now := sample()
	for width, want := range map[int]string{
		80: `JOB     DUE               STATE   WORKER    WHY
backup  Jan 02 03:00 CET  failed  worker-a  an earlier run of the same job had
                                            not ended when it was due
日本    -                 -       -         -
`,
		40: `JOB     DUE               STATE   NEW
backup  Jan 02 03:00 CET  failed  1
  why:  an earlier run of the same job
        had not ended when it was due
日本    -                 -       2
`,
	} {
		l := table.fit(width, now)
		require.Equal(t, want, l.String())
		require.Equal(t, 1, l.hidden)
	}
	require.Contains(t, new(table.fit(80, now.AddDate(1, 0, 0))).String(), "2026-01-02 03:00 CET")
}

func TestRareRemarkGoesBelowItsRow(t *testing.T) {
	table := newTable("RUN", "WORKER", "WHY…")
	table.minor("WORKER")
	table.add(runCell("1a2b3c4d-1"), "worker-frankfurt-1", "-")
	table.add(runCell("2b3c4d5e-2"), "worker-frankfurt-2", "waiting for a slot: all 8 are busy")
	table.add(runCell("3c4d5e6f-3"), "worker-frankfurt-1", "-")
	require.Equal(t, `RUN       WORKER
1a2b3c4d  worker-frankfurt-1
2b3c4d5e  worker-frankfurt-2
  why:  waiting for a slot: all 8 are busy
3c4d5e6f  worker-frankfurt-1
`, new(table.fit(50, time.Time{})).String())
	require.Contains(t, new(table.wide()).String(), "1a2b3c4d-1")
}

func TestRareLongNameGetsALineOfItsOwn(t *testing.T) {
	table := newTable("JOB", "CLUSTER", "STATE")
	table.minor("CLUSTER")
	for _, name := range []string{"backup", "finance/reports/quarterly-europe", "cleanup"} {
		table.add(name, "cluster-frankfurt", "paused")
	}
	require.Equal(t, `JOB      CLUSTER            STATE
backup   cluster-frankfurt  paused
finance/reports/quarterly-europe
         cluster-frankfurt  paused
cleanup  cluster-frankfurt  paused
`, new(table.fit(44, time.Time{})).String())
}

// TestTableCutsNothing checks that a terminal gets every name, time and word of the columns that are
// not minor, and that no line is too wide unless a single name is.
func TestTableCutsNothing(t *testing.T) {
	now := time.Date(2026, 1, 2, 2, 0, 0, 0, time.UTC)
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.StringMatching(`[a-z/語]{1,70}`)
		table := newTable("ID", "JOB", "MINOR", "DUE", "LABELS…", "WORKER", "WHY…")
		table.minor("MINOR")
		var whole []string
		for range rapid.IntRange(1, 4).Draw(t, "rows") {
			names, words := rapid.SliceOfN(name, 4, 4).Draw(t, "names"), rapid.SliceOfN(name, 2, 8).Draw(t, "words")
			at := now.Add(time.Duration(rapid.IntRange(0, 3600).Draw(t, "seconds")) * time.Second)
			table.add(names[1], names[2], names[0], inZone{at, time.UTC}, words[0], names[3], strings.Join(words[1:], " "))
			whole = slices.Concat(whole, names[1:], words, []string{strings.TrimSuffix(at.Format(time.TimeOnly), ":00")})
		}
		width := rapid.IntRange(40, 200).Draw(t, "width")
		text := new(table.fit(width, now)).String()
		for _, part := range whole {
			require.Contains(t, text, part)
		}
		for line := range strings.SplitSeq(text, "\n") {
			require.True(t, textWidth(line) <= width || !strings.Contains(line, " "), line)
		}
	})
}

func TestNumbers(t *testing.T) {
	for want, ns := range map[string][]int32{
		"": nil, "4": {4}, "0-7": {7, 6, 5, 4, 3, 2, 1, 0}, "0-2,5,7-8": {0, 1, 2, 5, 7, 8},
	} {
		require.Equal(t, want, numbers(ns))
	}
}

func TestWindowOfNext(t *testing.T) {
	now := time.Date(2026, 3, 28, 11, 30, 0, 0, time.UTC) // Berlin's clock goes forward in the next night
	for want, c := range map[string]nextCmd{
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
		"03-28 02:00 03-28 03:00": {From: timeFlag{"02:00"}, To: timeFlag{"03:00"}},
		"03-28 11:30 03-29 03:00": {To: timeFlag{"03:00"}},
	} {
		c.Timezone = "Europe/Berlin"
		w, err := c.window(now)
		require.NoError(t, err, want)
		require.Equal(t, want, w.From.UTC().Format("01-02 15:04 ")+w.To.UTC().Format("01-02 15:04"))
	}
	for between, says := range map[string]string{"02:00": "needs two times", "2026-03-29": "needs two times", "2-3": "is not a time", "now..2h ago": "ends before it begins"} {
		_, err := (&nextCmd{Between: between}).window(now)
		require.ErrorContains(t, err, says)
		require.Equal(t, exitUsage, exitCode(err))
	}
}

func TestSpanAndRoughly(t *testing.T) {
	for d, want := range map[time.Duration]string{
		1234 * time.Microsecond: "1ms", 1234 * time.Millisecond: "1.23s", -3 * time.Millisecond: "-3ms",
		61234 * time.Millisecond: "1m1s",
	} {
		require.Equal(t, want, span(d))
	}
	for d, want := range map[time.Duration]string{
		9 * time.Second: "9s", 90 * time.Second: "1m30s", 3700 * time.Second: "1h01m", 49 * time.Hour: "2d1h",
	} {
		require.Equal(t, want, roughly(d))
	}
}
