package history

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// day is the due time of the first run in these tests.
func day() time.Time { return time.Date(2026, 1, 10, 0, 0, 0, 0, time.UTC) }

// runsThat returns records of runs that end with a state, a minute apart,
// beginning at an offset.
func runsThat(t testing.TB, name string, n int, state run.State, offset int64) []Record {
	t.Helper()
	var all []Record
	for i := range n {
		due := day().Add(time.Duration(i) * time.Minute)
		e := run.Event{Job: name, Run: run.NewID(name, due, ""), Due: due, Cluster: "c1", Attempt: 1, Fence: 1, Trigger: run.TriggerSchedule, By: "w1"}
		for _, kind := range []run.EventType{run.EventEnqueued, run.EventFinished, run.EventEnded} {
			e.Type, e.At, e.Outcome = kind, due, nil
			switch kind {
			case run.EventFinished:
				e.Outcome = &run.Outcome{State: state, StartedAt: due, EndedAt: due.Add(time.Second)}
			case run.EventEnded:
				if state == run.StateSucceeded {
					continue
				}
				e.State = run.StateDead
			}
			value, err := topic.EncodeEvent(e)
			require.NoError(t, err)
			all = append(all, Record{Topic: "belfry.events", Offset: offset, At: due, Key: []byte(name), Value: value})
			offset++
		}
	}
	return all
}

func opened(t *testing.T, o Options) *DB {
	t.Helper()
	d, err := Open(context.Background(), o)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, d.Close()) })
	return d
}

func count(t *testing.T, d *DB, table string) int {
	t.Helper()
	var n int
	err := d.file.w.Do(t.Context(), func() { d.file.w.Query("SELECT count(*) FROM " + table).First(&n) })
	require.NoError(t, err)
	return n
}

// TestAFullDiskStopsHistoryOnly fills the file. Folding must return an error,
// queries must still work, and folding must continue when there is space again.
func TestAFullDiskStopsHistoryOnly(t *testing.T) {
	repo.Slow(t, "it folds 2,000 runs")
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
	ctx := context.Background()
	require.NoError(t, execSQL(ctx, d, "PRAGMA max_page_count(60)"))
	records := runsThat(t, "a", 2000, run.StateSucceeded, 0)
	var folded int
	var err error
	for err == nil {
		require.Less(t, folded, len(records), "the file took it all")
		if _, err = d.Fold(ctx, records[folded:folded+20]); err == nil {
			folded += 20
		}
	}
	require.True(t, schema.IsFull(err), "%v", err)
	require.Contains(t, d.LastError(), "is full")
	offsets, err := d.Offsets(ctx)
	require.NoError(t, err)
	require.Equal(t, int64(folded), offsets["belfry.events"][0])
	page, err := d.SearchRuns(ctx, RunSearch{})
	require.NoError(t, err)
	require.NotEmpty(t, page.Runs)

	require.NoError(t, execSQL(ctx, d, "PRAGMA max_page_count(100000)"))
	got, err := d.Fold(ctx, records)
	require.NoError(t, err)
	require.Equal(t, len(records)-folded, got.Records)
	require.Empty(t, d.LastError())
	require.Equal(t, 2000, count(t, d, "runs"))
}

// TestADamagedFileIsBuiltAnew overwrites the file in several ways.
func TestADamagedFileIsBuiltAnew(t *testing.T) {
	ctx := context.Background()
	records := runsThat(t, "a", 100, run.StateSucceeded, 0)
	for name, damage := range map[string]func(t *testing.T, path string){
		"no database": func(t *testing.T, path string) {
			require.NoError(t, os.WriteFile(path, []byte("this is no database, and long enough to be seen as none"), 0o600))
		},
		"its beginning lost": func(t *testing.T, path string) {
			f, err := os.OpenFile(path, os.O_WRONLY, 0)
			require.NoError(t, err)
			_, err = f.WriteAt(make([]byte, 4096), 0)
			require.NoError(t, errors.Join(err, f.Close()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "h [1] 100%?.db")
			d, err := Open(ctx, Options{Path: path})
			require.NoError(t, err)
			_, err = d.Fold(ctx, records)
			require.NoError(t, err)
			require.NoError(t, d.Close())
			for range 2 { // the second time, a file has already been set aside
				damage(t, path)
				d, err = Open(ctx, Options{Path: path})
				require.NoError(t, err)
				offsets, err := d.Offsets(ctx)
				require.NoError(t, err)
				require.Empty(t, offsets)
				_, err = d.Fold(ctx, records)
				require.NoError(t, err)
				require.Equal(t, 100, count(t, d, "runs"))
				require.NoError(t, d.Close())
				aside, err := filepath.Glob(escaped(path) + ".damaged-*")
				require.NoError(t, err)
				require.Len(t, aside, 1)
			}
		})
	}
}

// TestDamageMetLaterIsBuiltAnew checks that a query that finds damage returns
// an error, and that the next fold starts with an empty file.
func TestDamageMetLaterIsBuiltAnew(t *testing.T) {
	ctx := context.Background()
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
	records := runsThat(t, "a", 10, run.StateSucceeded, 0)
	_, err := d.Fold(ctx, records)
	require.NoError(t, err)
	require.NoError(t, execSQL(ctx, d, "UPDATE runs SET body = x'07'"))
	_, err = d.SearchRuns(ctx, RunSearch{})
	require.ErrorIs(t, err, schema.ErrBadBody)
	_, err = d.Fold(ctx, records)
	require.ErrorIs(t, err, ErrRebuilt)
	offsets, err := d.Offsets(ctx)
	require.NoError(t, err)
	require.Empty(t, offsets)
	_, err = d.Fold(ctx, records)
	require.NoError(t, err)
	page, err := d.SearchRuns(ctx, RunSearch{})
	require.NoError(t, err)
	require.Len(t, page.Runs, 10)
}

// TestAFileOfALaterReleaseIsSetAside checks that such a file is not
// overwritten.
func TestAFileOfALaterReleaseIsSetAside(t *testing.T) {
	ctx := context.Background()
	path := filepath.Join(t.TempDir(), "h.db")
	d, err := Open(ctx, Options{Path: path})
	require.NoError(t, err)
	require.NoError(t, execSQL(ctx, d, "PRAGMA user_version = 99"))
	require.NoError(t, d.Close())
	opened(t, Options{Path: path})
	aside, err := filepath.Glob(path + ".later-*")
	require.NoError(t, err)
	require.Len(t, aside, 1)
}

// TestTwoProcessesDoNotShareAFile checks that the second process gets an error.
func TestTwoProcessesDoNotShareAFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "h.db")
	opened(t, Options{Path: path})
	_, err := Open(context.Background(), Options{Path: path})
	require.ErrorContains(t, err, "each server needs its own")
}

// pruneAll calls Prune until nothing is left to do, and returns the number of
// steps.
func pruneAll(t *testing.T, d *DB, now time.Time) int {
	t.Helper()
	for steps := 1; ; steps++ {
		more, err := d.Prune(context.Background(), now)
		require.NoError(t, err)
		if !more {
			return steps
		}
	}
}

// TestPrunedByCountAndAge checks the limits for the number and age of runs and
// skips, and that the results for the remaining ones do not change.
func TestPrunedByCountAndAge(t *testing.T) {
	ctx := context.Background()
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db"), KeepPerJob: 50, KeepFor: 24 * time.Hour})
	records := runsThat(t, "a", 1000, run.StateSucceeded, 0)
	records = append(records, runsThat(t, "b", 70, run.StateFailed, int64(len(records)))...)
	for i := range 60 {
		value, err := topic.EncodeEvent(run.Event{Type: run.EventSkipped, Job: "b", At: day(), Due: day().Add(time.Duration(i) * time.Minute), Through: day().Add(24 * time.Hour), Count: 7, Reason: run.ReasonPaused})
		require.NoError(t, err)
		records = append(records, Record{Topic: "belfry.events", Offset: int64(len(records)), At: day(), Key: []byte("b"), Value: value})
	}
	_, err := d.Fold(ctx, records)
	require.NoError(t, err)
	ids := func(job string) []string {
		var all []string
		page, err := d.SearchRuns(ctx, RunSearch{Job: job, Limit: 500, WithSkips: true})
		require.NoError(t, err)
		for _, r := range page.Runs {
			all = append(all, fmt.Sprint(r.ID, r.Due))
		}
		return all
	}
	newest := ids("a")[:50]
	require.Greater(t, pruneAll(t, d, day()), 5)
	require.Equal(t, 1000, ranOf(t, d, "a"), "the calendar counts runs that are no longer listed")
	require.Equal(t, newest, ids("a"))
	require.Len(t, ids("b"), 100)
	more, err := d.Prune(ctx, day().Add(time.Second))
	require.NoError(t, err)
	require.False(t, more, "the next round is a minute later")
	require.Equal(t, 1, count(t, d, "stands JOIN jobs ON id = job WHERE name = 'a' AND ended = 50"))

	pruneAll(t, d, day().Add(24*time.Hour+30*time.Minute))
	require.Len(t, ids("b"), 40+30)
	require.Equal(t, newest, ids("a"))
	require.Equal(t, 970, ranOf(t, d, "a"))
}

func TestChildrenArePrunedWithTheirParent(t *testing.T) {
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db"), KeepPerJob: 50})
	var records []Record
	for i := range 70 {
		due := day().Add(time.Duration(i) * time.Minute)
		id := run.NewID("a", due, "")
		for _, e := range []run.Event{
			{Type: run.EventEnqueued, Run: id, Hosts: []string{"w1", "w2"}},
			{Type: run.EventEnded, Run: run.ChildID(id, "w1"), State: run.StateDead, Parent: id, Host: "w1"},
			{Type: run.EventEnded, Run: run.ChildID(id, "w2"), State: run.StateSkipped, Parent: id, Host: "w2"},
			{Type: run.EventEnded, Run: id, State: run.StateDead, HostResults: &run.HostResults{}},
		} {
			e.Job, e.Due, e.At, e.Cluster, e.Attempt, e.Fence = "a", due, due, "c1", 1, 1
			value, err := topic.EncodeEvent(e)
			require.NoError(t, err)
			records = append(records, Record{Topic: "belfry.events", Offset: int64(len(records)), At: due, Key: []byte("a"), Value: value})
		}
	}
	_, err := d.Fold(t.Context(), records)
	require.NoError(t, err)
	require.Equal(t, 3*70, count(t, d, "runs"))
	pruneAll(t, d, day())
	require.Equal(t, 3*50, count(t, d, "runs"))
	require.Equal(t, 70, ranOf(t, d, "a"))
}

// ranOf returns how many runs of a job, or of all (""), the calendar of two days
// has.
func ranOf(t *testing.T, d *DB, job string) int {
	t.Helper()
	days, err := d.Calendar(context.Background(), job, "", day(), day().Add(24*time.Hour), time.UTC)
	require.NoError(t, err)
	n := 0
	for _, one := range days {
		for _, hour := range one.Hours {
			n += hour.Ran
		}
	}
	return n
}

// TestAnEarlierLayoutIsMigrated checks that the counts are computed for a file that
// has none, that jobs whose last run succeeded no longer fail, and that the states
// are read again.
func TestAnEarlierLayoutIsMigrated(t *testing.T) {
	ctx := context.Background()
	o := Options{Path: filepath.Join(t.TempDir(), "h.db")}
	d, err := Open(ctx, o)
	require.NoError(t, err)
	records := runsThat(t, "a", 100, run.StateSucceeded, 0)
	_, err = d.Fold(ctx, append(records, runsThat(t, "b", 70, run.StateFailed, int64(len(records)))...))
	require.NoError(t, err)
	value, err := topic.EncodeState(jobstate.JobState{Job: "a"})
	foldIn(t, d, "belfry.state", "a", value, err)
	require.NoError(t, execSQL(ctx, d, "UPDATE stands SET failures = 1"))
	require.NoError(t, execSQL(ctx, d, "DROP TABLE quarters"))
	require.NoError(t, execSQL(ctx, d, "PRAGMA user_version = 1"))
	require.NoError(t, d.Close())

	d = opened(t, o)
	require.Equal(t, []int{100, 70, 170}, []int{ranOf(t, d, "a"), ranOf(t, d, "b"), ranOf(t, d, "")})
	require.Equal(t, 1, count(t, d, "stands WHERE failures = 0"))
	offsets, err := d.Offsets(ctx)
	require.NoError(t, err)
	require.Contains(t, offsets, "belfry.events")
	require.NotContains(t, offsets, "belfry.state")
}

// TestOutputOfTheLastSuccesses checks for which runs output is kept, and that
// removing the rest changes no results.
func TestOutputOfTheLastSuccesses(t *testing.T) {
	ctx := context.Background()
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
	good, bad := runsThat(t, "good", 30, run.StateSucceeded, 0), runsThat(t, "bad", 30, run.StateFailed, 100)
	_, err := d.Fold(ctx, append(good, bad...))
	require.NoError(t, err)
	page, err := d.SearchRuns(ctx, RunSearch{Limit: 500})
	require.NoError(t, err)
	var output []Record
	for i, r := range page.Runs {
		value, err := topic.EncodeOutput(run.Output{Run: r.ID, Data: []byte("it says hello")})
		require.NoError(t, err)
		output = append(output, Record{Topic: "belfry.output.c1", Offset: int64(i), At: day(), Value: value})
	}
	_, err = d.Fold(ctx, output)
	require.NoError(t, err)
	require.Equal(t, 60, count(t, d, "chunks"))
	said := func() (all []run.ID) {
		page, err := d.SearchRuns(ctx, RunSearch{Text: "HELLO", Limit: 500})
		require.NoError(t, err)
		for _, r := range page.Runs {
			all = append(all, r.ID)
		}
		return all
	}
	before := said()
	require.Len(t, before, 50)
	pruneAll(t, d, day())
	require.Equal(t, 50, count(t, d, "chunks"))
	require.Equal(t, before, said())
}

// TestStripFillsUpAgain removes a run from a full strip, because an edit
// recalled it and it was dispatched again. The previous run must take its
// place.
func TestStripFillsUpAgain(t *testing.T) {
	ctx := context.Background()
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db")})
	value, err := topic.EncodeJob(topic.Job{AppliedAt: day(), Job: job.Job{Name: "a", Cluster: "c1", Action: job.Action{Command: []string{"x"}}}})
	require.NoError(t, err)
	records := []Record{{Topic: "belfry.jobs", Key: []byte("a"), Value: value}}
	event := func(i int, kind run.EventType, state run.State) {
		due := day().Add(time.Duration(i) * time.Minute)
		value, err := topic.EncodeEvent(run.Event{Type: kind, Job: "a", Run: run.NewID("a", due, ""), Due: due, Attempt: 1, Fence: 1, At: due, State: state})
		require.NoError(t, err)
		records = append(records, Record{Topic: "belfry.events", Offset: int64(len(records)), Key: []byte("a"), Value: value})
	}
	for i := range 35 {
		event(i, run.EventEnqueued, "")
		event(i, run.EventEnded, run.StateCancelled)
	}
	due := func() (all []int) {
		_, err := d.Fold(ctx, records)
		require.NoError(t, err)
		row, err := d.JobRow(ctx, "a", day())
		require.NoError(t, err)
		for _, r := range row.Strip {
			all = append(all, int(r.Due.Sub(day())/time.Minute))
		}
		return all
	}
	before := due()
	require.Len(t, before, 30)
	require.Equal(t, 5, before[0])
	event(20, run.EventEnqueued, "")
	after := due()
	require.Len(t, after, 30)
	require.Equal(t, 4, after[0])
	require.NotContains(t, after, 20)
}

func execSQL(ctx context.Context, d *DB, statement string, args ...any) error {
	return d.file.w.Do(ctx, func() { d.file.w.Exec(statement, args...) })
}

// SQLite rolls back by itself after some errors. A later statement would then be committed alone.
func TestNothingIsWrittenAfterAnError(t *testing.T) {
	d, err := Open(t.Context(), Options{Path: filepath.Join(t.TempDir(), FileName)})
	require.NoError(t, err)
	defer func() { require.NoError(t, d.Close()) }()
	w := d.file.w
	err = w.Transaction(t.Context(), func() {
		w.Exec("INSERT INTO sums VALUES ('before', 1)")
		w.Exec("INSERT OR ROLLBACK INTO sums VALUES ('before', 1)")
		w.Exec("INSERT INTO sums VALUES ('after', 1)")
	})
	require.ErrorContains(t, err, "UNIQUE")
	require.Zero(t, count(t, d, "sums"))
}
