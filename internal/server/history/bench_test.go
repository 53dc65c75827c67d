package history

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// busy generates the events of jobs that are due every minute: four events for
// each run, with those of simultaneous runs mixed.
type busy struct {
	jobs   int
	minute int
	offset int64
	ready  []Record
}

// next returns the next n records.
func (g *busy) next(b *testing.B, n int) []Record {
	b.Helper()
	for len(g.ready) < n {
		due := day().Add(time.Duration(g.minute) * time.Minute)
		g.minute++
		for _, kind := range []run.EventType{run.EventEnqueued, run.EventClaimed, run.EventStarting, run.EventFinished} {
			for i := range g.jobs {
				g.ready = append(g.ready, g.record(b, fmt.Sprintf("job-%05d", i), due, kind))
			}
		}
	}
	out := g.ready[:n:n]
	g.ready = g.ready[n:]
	return out
}

func (g *busy) record(b *testing.B, name string, due time.Time, kind run.EventType) Record {
	b.Helper()
	e := run.Event{
		Type: kind, Job: name, Run: run.NewID(name, due, ""), Due: due, Cluster: "cluster-a", Attempt: 1, Fence: int64(g.minute), At: due.Add(4 * time.Millisecond),
		By: "worker-1", Trigger: run.TriggerSchedule, Incarnation: 1795229940000000000,
	}
	switch kind {
	case run.EventEnqueued:
		e.By, e.Step, e.Read, e.NotBefore, e.Incarnation = "scheduler-1", g.offset, g.offset, due, 0
	case run.EventClaimed:
		e.Heartbeat = 77
	case run.EventFinished:
		e.Outcome = &run.Outcome{State: run.StateSucceeded, StartedAt: due.Add(5 * time.Millisecond), EndedAt: due.Add(1340 * time.Millisecond), CPUTime: 800 * time.Millisecond, PeakMemoryBytes: 12 << 20, OutputBytes: 51, Tail: "done: 41 rows written\n"}
	}
	value, err := topic.EncodeEvent(e)
	require.NoError(b, err)
	g.offset++
	return Record{Topic: "belfry.events", Offset: g.offset, At: e.At, Key: []byte(name), Value: value}
}

// BenchmarkFold folds the events of 1,000 jobs into a file in batches of 5,000.
// "cpu-ns/op" is the CPU time for each event on all threads, which is more
// useful than ns/op on a shared machine.
func BenchmarkFold(b *testing.B) {
	const batch = 5000
	d, err := Open(context.Background(), Options{Path: filepath.Join(b.TempDir(), "h.db"), KeepFor: 1 << 60})
	require.NoError(b, err)
	defer func() { require.NoError(b, d.Close()) }()
	g := &busy{jobs: 1000}
	b.ReportAllocs()
	var spent time.Duration
	for done := 0; done < b.N; done += batch {
		b.StopTimer()
		records := g.next(b, min(batch, b.N-done))
		before := processor(b)
		b.StartTimer()
		_, err := d.Fold(context.Background(), records)
		require.NoError(b, err)
		spent += processor(b) - before
	}
	b.ReportMetric(float64(spent.Nanoseconds())/float64(b.N), "cpu-ns/op")
}

// BenchmarkText searches the output of 500 runs, 4 KiB each, for a text that
// does not occur.
func BenchmarkText(b *testing.B) {
	ctx := context.Background()
	d, err := Open(ctx, Options{Path: filepath.Join(b.TempDir(), "h.db"), KeepFor: 1 << 60})
	require.NoError(b, err)
	defer func() { require.NoError(b, d.Close()) }()
	_, err = d.Fold(ctx, runsThat(b, "a", 2000, run.StateFailed, 0))
	require.NoError(b, err)
	var output []Record
	for i := range 2000 {
		value, err := topic.EncodeOutput(run.Output{Run: run.NewID("a", day().Add(time.Duration(i)*time.Minute), ""), Data: []byte(strings.Repeat("make: *** [report] Error 2\n", 152))})
		require.NoError(b, err)
		output = append(output, Record{Topic: "belfry.output.c1", Offset: int64(i), At: day(), Value: value})
	}
	_, err = d.Fold(ctx, output)
	require.NoError(b, err)
	before := processor(b)
	for b.Loop() {
		page, err := d.SearchRuns(ctx, RunSearch{Text: "refused"})
		require.NoError(b, err)
		require.NotEmpty(b, page.Next)
	}
	b.ReportMetric(float64((processor(b)-before).Microseconds())/float64(b.N)/1000, "cpu-ms/op")
}

// processor returns the CPU time that this process has used.
func processor(b *testing.B) time.Duration {
	b.Helper()
	var u syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// questions returns the file for BenchmarkQuestions, with 1,000 jobs. Because
// it takes long to create, it is kept in the folder BELFRY_BENCH_HISTORY, if
// set.
func questions(b *testing.B) *DB {
	b.Helper()
	runs := 200_000
	if s := os.Getenv("BELFRY_BENCH_RUNS"); s != "" {
		_, err := fmt.Sscan(s, &runs)
		require.NoError(b, err)
	}
	folder := os.Getenv("BELFRY_BENCH_HISTORY")
	if folder == "" {
		folder = b.TempDir()
	}
	path := filepath.Join(folder, fmt.Sprintf("runs-%d.db", runs))
	_, err := os.Stat(path)
	d, opening := Open(context.Background(), Options{Path: path, KeepFor: 1 << 60})
	require.NoError(b, opening)
	b.Cleanup(func() { require.NoError(b, d.Close()) })
	if err != nil {
		const jobs = 1000
		base := min(runs, 1_000_000)
		fill(b, d, base, jobs)
		multiply(b, d, runs/base, time.Duration(base/jobs)*time.Minute)
	}
	return d
}

// fill folds jobs and their runs. One run in 50 fails.
func fill(b *testing.B, d *DB, runs, jobs int) {
	b.Helper()
	ctx := context.Background()
	var records []Record
	for i := range jobs {
		name := jobName(i)
		value, err := topic.EncodeJob(topic.Job{AppliedAt: day(), Job: job.Job{Name: name, Schedule: "* * * * *", Timezone: "UTC", Cluster: fmt.Sprint("cluster-", i%5), Action: job.Action{Command: []string{"/usr/bin/report", name}}, Labels: map[string]string{"team": fmt.Sprint("team-", i%20)}}.WithDefaults()})
		require.NoError(b, err)
		records = append(records, Record{Topic: "belfry.jobs", Offset: int64(i), Key: []byte(name), Value: value})
	}
	_, err := d.Fold(ctx, records)
	require.NoError(b, err)
	offset := int64(0)
	for from := 0; from < runs; from += 5000 {
		records = records[:0]
		for i := from; i < min(runs, from+5000); i++ {
			for _, e := range eventsOfRun(i, jobs) {
				value, err := topic.EncodeEvent(e)
				require.NoError(b, err)
				records = append(records, Record{Topic: "belfry.events", Offset: offset, At: e.At, Key: []byte(e.Job), Value: value})
				offset++
			}
		}
		_, err := d.Fold(ctx, records)
		require.NoError(b, err)
	}
}

// multiply copies the existing rows the given number of times, each copy after
// the others, and then rebuilds the indexes.
func multiply(b *testing.B, d *DB, times int, span time.Duration) {
	b.Helper()
	if times < 2 {
		return
	}
	ctx, w := context.Background(), d.file.w
	var indexes, names []string
	require.NoError(b, w.Do(ctx, func() {
		var name, text string
		for range w.Query("SELECT name, sql FROM sqlite_master WHERE type = 'index' AND tbl_name = 'runs'").Rows(&name, &text) {
			names, indexes = append(names, name), append(indexes, text)
		}
	}))
	for _, name := range names {
		require.NoError(b, execSQL(ctx, d, "DROP INDEX "+name))
	}
	var last int64
	err := w.Do(ctx, func() { last = w.Query("SELECT max(id) FROM runs").Int() })
	require.NoError(b, err)
	for i := 1; i < times; i++ {
		behind := span * time.Duration(i)
		require.NoError(b, execSQL(ctx, d, `INSERT INTO runs (run, job, due, state, begun, duration, lateness, ended, cluster, worker, trigger, exit, body)
			SELECT randomblob(16), job, due + ?, state, begun, duration, lateness, ended + ?, cluster, worker, trigger, exit, body FROM runs WHERE id <= ? ORDER BY id`,
			behind.Microseconds(), behind.Microseconds(), last))
		require.NoError(b, execSQL(ctx, d, `INSERT INTO minutes SELECT cluster, minute + ?, succeeded, failed, skipped, other FROM minutes WHERE minute < ?`,
			int64(behind/time.Minute), model.Floor(model.Micros(day().Add(span)), time.Minute)))
		require.NoError(b, execSQL(ctx, d, `INSERT INTO quarters SELECT job, quarter + ?, cluster, succeeded, failed, skipped, other FROM quarters WHERE quarter < ?
			ON CONFLICT DO UPDATE SET succeeded = succeeded + excluded.succeeded, failed = failed + excluded.failed`,
			int64(behind/model.Quarter), model.Floor(model.Micros(day().Add(span)), model.Quarter)))
	}
	for _, text := range indexes {
		require.NoError(b, execSQL(ctx, d, text))
	}
}

func jobName(i int) string { return fmt.Sprintf("job-%05d", i) }

// eventsOfRun returns the events of run number i.
func eventsOfRun(i, jobs int) []run.Event {
	name := jobName(i % jobs)
	due := day().Add(time.Duration(i/jobs) * time.Minute)
	started := due.Add(3 * time.Millisecond)
	outcome := &run.Outcome{State: run.StateSucceeded, StartedAt: started, EndedAt: started.Add(time.Duration(i%977) * 7 * time.Millisecond), OutputBytes: 41}
	events := []run.Event{
		{Type: run.EventEnqueued, At: due.Add(-5 * time.Second), NotBefore: due},
		{Type: run.EventClaimed, At: due.Add(-4 * time.Second)},
		{Type: run.EventFinished, At: outcome.EndedAt, Outcome: outcome},
	}
	if i%50 == 49 {
		outcome.State, outcome.ExitCode = run.StateFailed, 2
		events = append(events, run.Event{Type: run.EventEnded, At: outcome.EndedAt, State: run.StateDead, Reason: run.ReasonAttemptsUsed})
	}
	for n := range events {
		e := &events[n]
		e.Job, e.Run, e.Due, e.Trigger = name, run.NewID(name, due, ""), due, run.TriggerSchedule
		e.Cluster, e.By, e.Attempt, e.Fence = fmt.Sprint("cluster-", i%jobs%5), fmt.Sprint("worker-", i%37), 1, int64(i+1)
	}
	return events
}

// BenchmarkQuestions runs the queries of the web interface on BELFRY_BENCH_RUNS
// (200,000) runs. "p95-ms" is measured over all calls, with different jobs and
// times.
func BenchmarkQuestions(b *testing.B) {
	d := questions(b)
	ctx := context.Background()
	now, jobs := latestOf(b, d)
	at := func(i int) time.Time { return now.Add(-time.Duration(i*7919%6000) * time.Minute) }
	for _, q := range []struct {
		name string
		ask  func(i int) error
	}{
		{"jobs with strips", func(i int) error {
			_, err := d.SearchJobs(ctx, JobSearch{After: model.Cursor(jobName(i * 61 % jobs))}, now)
			return err
		}},
		{"failing jobs", func(int) error { _, err := d.SearchJobs(ctx, JobSearch{Health: HealthFailing}, now); return err }},
		{"jobs by text", func(i int) error { _, err := d.SearchJobs(ctx, JobSearch{Text: fmt.Sprint(i % 1000)}, now); return err }},
		{"a job", func(i int) error {
			name := jobName(i * 61 % jobs)
			if _, err := d.JobRow(ctx, name, now); err != nil {
				return err
			}
			if _, err := d.Definitions(ctx, name); err != nil {
				return err
			}
			if _, err := d.SearchRuns(ctx, RunSearch{Job: name, WithSkips: true, Limit: 15}); err != nil {
				return err
			}
			if _, err := d.SearchRuns(ctx, RunSearch{Job: name, Limit: 60}); err != nil {
				return err
			}
			_, err := d.Calendar(ctx, name, "", now.Add(-7*24*time.Hour), now, time.UTC)
			return err
		}},
		{"stats of a job, 30 days", func(i int) error {
			_, err := d.Stats(ctx, jobName(i*61%jobs), "", now.Add(-30*24*time.Hour), now, 60)
			return err
		}},
		{"a run", func(i int) error {
			_, err := d.RunDetail(ctx, string(run.NewID(jobName(i*61%jobs), day().Add(time.Duration(i*13%200)*time.Minute), "")))
			return err
		}},
		{"runs", func(i int) error { _, err := d.SearchRuns(ctx, RunSearch{To: at(i)}); return err }},
		{"runs that failed", func(i int) error {
			_, err := d.SearchRuns(ctx, RunSearch{States: []run.State{run.StateDead}, To: at(i)})
			return err
		}},
		{"failed runs of a job", func(i int) error {
			_, err := d.SearchRuns(ctx, RunSearch{Job: jobName(i * 61 % jobs), States: []run.State{run.StateDead}})
			return err
		}},
		{"runs by cluster and worker", func(i int) error {
			_, err := d.SearchRuns(ctx, RunSearch{Cluster: "cluster-1", Worker: fmt.Sprint("worker-", i%37), To: at(i)})
			return err
		}},
		{"runs by label and exit code", func(i int) error {
			_, err := d.SearchRuns(ctx, RunSearch{Labels: map[string]string{"team": fmt.Sprint("team-", i%20)}, ExitCode: "2", To: at(i)})
			return err
		}},
		{"runs of no worker there is", func(i int) error { _, err := d.SearchRuns(ctx, RunSearch{Worker: "nobody", To: at(i)}); return err }},
		{"overview", func(int) error { _, err := d.Overview(ctx, now); return err }},
		{"stats of all, 30 days", func(int) error { _, err := d.Stats(ctx, "", "", now.Add(-30*24*time.Hour), now, 60); return err }},
		{"calendar of all, 30 days", func(int) error {
			_, err := d.Calendar(ctx, "", "", now.Add(-30*24*time.Hour), now, time.UTC)
			return err
		}},
	} {
		b.Run(strings.ReplaceAll(q.name, " ", "_"), func(b *testing.B) {
			b.ReportAllocs()
			var all []time.Duration
			before := processor(b)
			for i := range b.N {
				begun := time.Now()
				require.NoError(b, q.ask(i))
				all = append(all, time.Since(begun))
			}
			b.ReportMetric(float64((processor(b)-before).Microseconds())/float64(b.N)/1000, "cpu-ms/op")
			slices.Sort(all)
			b.ReportMetric(float64(all[model.RankOf(0.95, len(all))].Microseconds())/1000, "p95-ms")
		})
	}
}

// latestOf returns the latest due time and the number of jobs.
func latestOf(b *testing.B, d *DB) (time.Time, int) {
	b.Helper()
	var due int64
	var jobs int
	err := d.file.w.Do(b.Context(), func() { d.file.w.Query("SELECT max(due), (SELECT count(*) FROM jobs) FROM runs").First(&due, &jobs) })
	require.NoError(b, err)
	return model.Instant(due), jobs
}
