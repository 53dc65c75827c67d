package history

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/reports"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

func daysLater(n int) time.Time { return day().AddDate(0, 0, n) }

// january returns the report about the month of day().
func january(t *testing.T, d *DB, by string, now time.Time) reports.Report {
	t.Helper()
	r, err := d.Report(t.Context(), reports.Request{Month: "2026-01", By: by}, now)
	require.NoError(t, err)
	return r
}

func ofTeam(name, team string) job.Job {
	return job.Job{Name: name, Cluster: "c1", Labels: map[string]string{"team": team}, Action: job.Action{Command: []string{"true"}}}.WithDefaults()
}

// foldRecords folds records of one partition after those that the file has.
func foldRecords(t *testing.T, d *DB, records []Record) {
	t.Helper()
	for i := range records {
		records[i].Offset = d.file.w.Offsets()[records[i].Topic][0] + int64(i)
	}
	_, err := d.Fold(t.Context(), records)
	require.NoError(t, err)
}

func foldEvent(t *testing.T, d *DB, e run.Event) {
	t.Helper()
	value, err := topic.EncodeEvent(e)
	require.NoError(t, err)
	foldRecords(t, d, []Record{{Topic: "belfry.events", At: e.At, Key: []byte(e.Job), Value: value}})
}

func TestTotalsOutliveRunsAndJobs(t *testing.T) {
	now := daysLater(1)
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db"), KeepPerJob: 50, Now: func() time.Time { return now }})
	appliedJob(t, d, ofTeam("a", "data"), day())
	foldRecords(t, d, runsThat(t, "a", 300, run.StateFailed, 0))
	want := january(t, d, "team", now)
	require.Equal(t, "data", want.Groups[0].Name)
	require.EqualValues(t, 300, want.Groups[0].Failed)

	gaps, err := d.StatsGaps(t.Context(), "a", "", day(), now)
	require.NoError(t, err)
	require.Empty(t, gaps)
	pruneAll(t, d, now)
	gaps, err = d.StatsGaps(t.Context(), "a", "", day(), now)
	require.NoError(t, err)
	require.Len(t, gaps, 1)
	require.Equal(t, day().Add(249*time.Minute), gaps[0].To.Truncate(time.Minute))

	foldEvent(t, d, run.Event{Type: run.EventDiscarded, Job: "a", Run: run.NewID("a", day(), ""), Due: day(), At: now, State: run.StateDead})
	foldRecords(t, d, []Record{{Topic: "belfry.jobs", At: now, Key: []byte("a")}})
	now = daysLater(reports.KeptDays)
	pruneAll(t, d, now)
	require.Zero(t, count(t, d, "runs"))
	got := january(t, d, "team", now)
	require.Equal(t, want.Groups, got.Groups)
	require.Equal(t, "The counts are incomplete from 2025-12-01 to 2026-01-09: daily totals are kept for 400 days.", got.Incomplete[0].String())

	pruneAll(t, d, daysLater(reports.KeptDays+2))
	require.Zero(t, count(t, d, "totals")+count(t, d, "jobs"))
}

// TestTotalsAreComputedAfterAnUpgrade makes the files of a release without totals: one that has never
// had them, and one that was rolled back.
func TestTotalsAreComputedAfterAnUpgrade(t *testing.T) {
	now := daysLater(4)
	o := Options{Path: filepath.Join(t.TempDir(), "h.db"), KeepPerJob: 4000, Now: func() time.Time { return now }}
	d := opened(t, o)
	reopenAfter := func(script string) {
		err := execSQL(t.Context(), d, script)
		require.NoError(t, err)
		require.NoError(t, d.Close())
		d = opened(t, o)
		require.Contains(t, fmt.Sprint(january(t, d, "", now).Incomplete), "still computing")
		foldRecords(t, d, nil)
	}
	foldRecords(t, d, runsThat(t, "a", 4500, run.StateSucceeded, 0))
	foldRecords(t, d, runsThat(t, "b", 70, run.StateFailed, 0))
	foldEvent(t, d, run.Event{Type: run.EventSkipped, Job: "b", At: now, Due: daysLater(1), Through: daysLater(3), Count: 49, Reason: run.ReasonMissed})
	want := january(t, d, "", now)
	require.EqualValues(t, 4619, want.Total.Due)

	reopenAfter("DROP TABLE totals; DROP TABLE gaps; DROP TABLE deadlines; DELETE FROM sums")
	require.Equal(t, want, january(t, d, "", now))

	pruneAll(t, d, now)
	reopenAfter(fmt.Sprint("UPDATE sums SET n = 1; DELETE FROM totals WHERE day > ", model.DayOf(daysLater(2))))
	require.Equal(t, want, january(t, d, "", now), "the totals of pruned runs stay")

	reopenAfter("DROP TABLE totals; DELETE FROM sums")
	got := january(t, d, "", now)
	require.EqualValues(t, 4000, got.Groups[0].Succeeded)
	require.Len(t, got.Incomplete, 1)
	require.Equal(t, []string{"a"}, got.Incomplete[0].Jobs)
}

func TestReportOfARebuiltHistoryIsIncomplete(t *testing.T) {
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db"), Now: day})
	_, err := d.Fold(t.Context(), runsThat(t, "a", 3, run.StateSucceeded, 500))
	require.NoError(t, err)
	require.Contains(t, january(t, d, "", day()).Incomplete[0].String(), "to 2026-01-10: Kafka had deleted events")
	gaps, err := d.StatsGaps(t.Context(), "", "", daysLater(-1), daysLater(1))
	require.NoError(t, err)
	require.Len(t, gaps, 1)

	later, err := d.Report(t.Context(), reports.Request{Since: "1d"}, daysLater(5))
	require.NoError(t, err)
	require.Empty(t, later.Incomplete)
}

func TestADeadlineIsOnlyMissedIfNoRunHasMetIt(t *testing.T) {
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
	foldRecords(t, d, runsThat(t, "a", 1, run.StateSucceeded, 0))
	for i, n := range []run.Notice{
		{When: job.WhenNotDone, Due: day(), Until: day().Add(time.Hour)},
		{When: job.WhenNotDone, Due: daysLater(1), Until: daysLater(1).Add(time.Hour)},
		{When: job.WhenNotDone, Due: daysLater(1), Until: daysLater(1).Add(time.Hour), AfterMute: true},
		{When: job.WhenNoSuccess, Until: daysLater(2)},
		{When: job.WhenLong, Until: daysLater(3)},
	} {
		n.Type, n.ID, n.Job, n.At, n.To = run.NoticeTold, fmt.Sprint(i), "a", day(), []string{"chat"}
		value, err := topic.EncodeNotice(n)
		require.NoError(t, err)
		foldRecords(t, d, []Record{{Topic: "belfry.notices", At: n.At, Key: []byte("a"), Value: value}})
	}
	require.Zero(t, january(t, d, "", daysLater(1)).Total.MissedDeadlines)
	require.EqualValues(t, 2, january(t, d, "", daysLater(4)).Total.MissedDeadlines)
	pruneAll(t, d, daysLater(100))
	require.EqualValues(t, 2, january(t, d, "", daysLater(100)).Total.MissedDeadlines)
}

func TestAJobCountsForTheTeamThatHadIt(t *testing.T) {
	const minutes, handover = 3 * 24 * 60, 36 * 60
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
	appliedJob(t, d, ofTeam("a", "old"), day())
	appliedJob(t, d, ofTeam("a", "new"), day().Add(handover*time.Minute))
	foldRecords(t, d, runsThat(t, "a", minutes, run.StateSucceeded, 0))

	due := func(scope map[string]string) map[string]int64 {
		ctx := access.With(t.Context(), access.Principal{Role: access.Viewer, Scope: access.Scope{Labels: scope}})
		r, err := d.Report(ctx, reports.Request{Month: "2026-01", By: "team"}, daysLater(4))
		require.NoError(t, err)
		all := map[string]int64{}
		for _, g := range r.Groups {
			all[g.Name] = g.Due
		}
		return all
	}
	require.Equal(t, map[string]int64{"old": 24 * 60, "new": 48 * 60}, due(nil), "a day counts for the labels at its end")
	require.Equal(t, map[string]int64{"old": handover}, due(map[string]string{"team": "old"}))
	require.Equal(t, map[string]int64{"new": minutes - handover}, due(map[string]string{"team": "new"}))
	require.Empty(t, due(map[string]string{"team": "other"}))
}

// BenchmarkReport reports on a month of 20,000 jobs, each with 24 runs a day in that month and the one before.
func BenchmarkReport(b *testing.B) {
	const jobs = 20_000
	d, err := Open(b.Context(), Options{Path: filepath.Join(b.TempDir(), "h.db")})
	require.NoError(b, err)
	defer func() { require.NoError(b, d.Close()) }()
	fill(b, d, 0, jobs)
	first := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	now := first.AddDate(0, 1, 0)
	for day := model.DayOf(first.AddDate(0, -1, 0)); day < model.DayOf(now); day++ {
		require.NoError(b, d.file.w.Transaction(b.Context(), func() {
			for i := range int64(jobs) {
				var t model.Totals
				t.Figures[model.DueSucceeded], t.Figures[model.DueFailed] = 24-i%3, i%3
				t.Durations, t.Latenesses = model.Histogram{70 + i%20: 20, 72 + i%20 + day%3: 4}, model.Histogram{10: 12, 12 + day%5: 8, 20: 4}
				d.file.w.Exec("INSERT INTO totals VALUES (?, ?, ?, ?)", day, jobName(int(i)), fmt.Sprint("cluster-", i%5), t.Pack())
			}
		}))
	}
	for _, by := range []string{"team", "job"} {
		b.Run("by_"+by, func(b *testing.B) {
			b.ReportAllocs()
			before := processor(b)
			for b.Loop() {
				r, err := d.Report(b.Context(), reports.Request{Month: "2026-01", By: by}, now)
				require.NoError(b, err)
				require.EqualValues(b, jobs*31*24, r.Total.Due)
			}
			b.ReportMetric(float64((processor(b)-before).Milliseconds())/float64(b.N), "cpu-ms/op")
		})
	}
}

func TestReportCountsWhatTheShardCallsMissed(t *testing.T) {
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
	appliedJob(t, d, ofTeam("a", "data"), day())
	for i, e := range []run.Event{
		{Type: run.EventSkipped, State: run.StateSkipped, Reason: run.ReasonOverlap},
		{Type: run.EventSkipped, State: run.StateSkipped, Reason: run.ReasonOverlap, MissedBy: run.MissedByStall},
		{Type: run.EventEnded, State: run.StateCancelled, Reason: run.ReasonReplaced, MissedBy: run.MissedByStall},
		{Type: run.EventEnded, State: run.StateSkipped, Reason: run.ReasonNoWorker, MissedBy: run.MissedByStartDeadline},
		{Type: run.EventSkipped, State: run.StateSkipped, Reason: run.ReasonPaused, MissedBy: run.MissedByFailurePause, Count: 5},
	} {
		e.Job, e.Cluster, e.Due, e.At = "a", "c1", day().Add(time.Duration(i)*time.Minute), daysLater(1)
		if e.Count == 0 {
			e.Run = run.NewID("a", e.Due, "")
		}
		foldEvent(t, d, e)
	}
	withoutNotice := jobstate.Deadline{When: job.WhenNoSuccess, Until: daysLater(1), Cluster: "c1"}
	value, err := topic.EncodeState(jobstate.JobState{Job: "a", Watch: &jobstate.Watch{Overdue: []jobstate.Deadline{withoutNotice}}})
	foldIn(t, d, "belfry.state", "a", value, err)

	total := january(t, d, "job", daysLater(2)).Total
	require.Equal(t, []int64{1, 8, 2}, []int64{total.Skipped, total.Missed, total.MissedDeadlines})
}
