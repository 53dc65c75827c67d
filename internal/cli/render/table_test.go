package render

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
func sample() (t *Table, now time.Time) {
	zone := time.FixedZone("CET", 3600)
	now = time.Date(2026, 1, 2, 2, 0, 0, 0, time.UTC)
	t = NewTable("JOB", "DUE", "BECAME", "HOST", "NEW", "WORKER", "WHY…")
	t.Minor("NEW", "WORKER")
	t.WideOnly("HOST")
	t.Extra("NEW")
	t.Rename("BECAME", "STATE")
	t.Add("backup", InZone{now, zone}, StateCell(run.StateDead), "h1", 1, "worker-a", "an earlier run of the same job had\nnot ended when it was due")
	t.Add("日本", time.Time{}, "-", "h2", 2, "-", "-")
	return t, now
}

func TestTableForPipes(t *testing.T) {
	table, _ := sample()
	require.Equal(t, `JOB     DUE                  BECAME  HOST  WORKER    WHY
backup  2026-01-02 03:00:00  dead    h1    worker-a  an earlier run of the same job had not ended when it was due
日本    -                    -       h2    -         -
`, new(table.Piped()).String())
	require.Equal(t, "(times in CET)", table.Piped().Remark)
	require.Equal(t, `JOB     DUE                      STATE   HOST  NEW  WORKER    WHY
backup  2026-01-02 03:00:00 CET  failed  h1    1    worker-a  an earlier run of the same job had not ended when it was due
日本    -                        -       h2    2    -         -
`, new(table.Wide()).String())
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
		l := table.Fit(width, now)
		require.Equal(t, want, l.String())
		require.Equal(t, 1, l.Hidden)
	}
	require.Contains(t, new(table.Fit(80, now.AddDate(1, 0, 0))).String(), "2026-01-02 03:00 CET")
}

func TestRareRemarkGoesBelowItsRow(t *testing.T) {
	table := NewTable("RUN", "WORKER", "WHY…")
	table.Minor("WORKER")
	table.Add(RunCell("1a2b3c4d-1"), "worker-frankfurt-1", "-")
	table.Add(RunCell("2b3c4d5e-2"), "worker-frankfurt-2", "waiting for a slot: all 8 are busy")
	table.Add(RunCell("3c4d5e6f-3"), "worker-frankfurt-1", "-")
	require.Equal(t, `RUN       WORKER
1a2b3c4d  worker-frankfurt-1
2b3c4d5e  worker-frankfurt-2
  why:  waiting for a slot: all 8 are busy
3c4d5e6f  worker-frankfurt-1
`, new(table.Fit(50, time.Time{})).String())
	require.Contains(t, new(table.Wide()).String(), "1a2b3c4d-1")
}

func TestColumnsThatSayLittleGoFirst(t *testing.T) {
	table := NewTable("JOB", "SCHEDULE…", "STATE", "WHY…", "NOTIFIES…")
	table.Minor("SCHEDULE", "NOTIFIES")
	table.Add("backup", "0 3 * * *", "-", "-", "team")
	table.Add("report", "0 6 * * mon", "-", "paused", "team")
	table.Add("sync", "*/5 * * * *", "-", "-", "team")
	l := table.Fit(24, time.Time{})
	require.Equal(t, `JOB     SCHEDULE
backup  0 3 * * *
report  0 6 * * mon
  why:  paused
sync    */5 * * * *
`, l.String())
	require.Equal(t, 2, l.Hidden)
}

func TestRareLongNameGetsALineOfItsOwn(t *testing.T) {
	table := NewTable("JOB", "CLUSTER", "STATE")
	table.Minor("CLUSTER")
	for _, name := range []string{"backup", "finance/reports/quarterly-europe", "cleanup"} {
		table.Add(name, "cluster-frankfurt", "paused")
	}
	require.Equal(t, `JOB      CLUSTER            STATE
backup   cluster-frankfurt  paused
finance/reports/quarterly-europe
         cluster-frankfurt  paused
cleanup  cluster-frankfurt  paused
`, new(table.Fit(44, time.Time{})).String())
}

// TestTableCutsNothing checks that a terminal gets every name, time and word of the columns that are
// not minor, and that no line is too wide unless a single name is.
func TestTableCutsNothing(t *testing.T) {
	now := time.Date(2026, 1, 2, 2, 0, 0, 0, time.UTC)
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.StringMatching(`[a-z/語]{1,70}`)
		table := NewTable("ID", "JOB", "MINOR", "DUE", "LABELS…", "WORKER", "WHY…")
		table.Minor("MINOR")
		var whole []string
		for range rapid.IntRange(1, 4).Draw(t, "rows") {
			names, words := rapid.SliceOfN(name, 4, 4).Draw(t, "names"), rapid.SliceOfN(name, 2, 8).Draw(t, "words")
			at := now.Add(time.Duration(rapid.IntRange(0, 3600).Draw(t, "seconds")) * time.Second)
			table.Add(names[1], names[2], names[0], InZone{at, time.UTC}, words[0], names[3], strings.Join(words[1:], " "))
			whole = slices.Concat(whole, names[1:], words, []string{strings.TrimSuffix(at.Format(time.TimeOnly), ":00")})
		}
		width := rapid.IntRange(40, 200).Draw(t, "width")
		text := new(table.Fit(width, now)).String()
		for _, part := range whole {
			require.Contains(t, text, part)
		}
		for line := range strings.SplitSeq(text, "\n") {
			require.True(t, TextWidth(line) <= width || !strings.Contains(line, " "), line)
		}
	})
}
