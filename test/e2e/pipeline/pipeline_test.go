// Package pipeline runs examples/pipeline with real Kafka, Spark and
// PostgreSQL. It causes faults during backfills and checks that the resulting
// table is the same as without them.
package pipeline

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/platform"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// pythonVariable names the bin folder of a virtual environment with the
// packages in examples/pipeline/requirements.txt. hoursVariable is the number
// of hours to load, by default 24.
const (
	pythonVariable = "BELFRY_TEST_PIPELINE"
	hoursVariable  = "PIPELINE_HOURS"
)

// firstHour is the beginning of the table: the sums of the orders that orders.py makes up.
const firstHour = `2026-03-01 00:00:00|east|53|504259
2026-03-01 00:00:00|north|57|584361
2026-03-01 00:00:00|south|50|466347
2026-03-01 00:00:00|west|56|593431
`

// begin returns the first hour to load.
func begin() time.Time { return time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC) }

func TestBackfillSurvivesFaults(t *testing.T) {
	w := newWorld(t)
	hours := 24
	if text := os.Getenv(hoursVariable); text != "" {
		var err error
		hours, err = strconv.Atoi(text)
		require.NoError(t, err)
	}
	end := begin().Add(time.Duration(hours) * time.Hour)

	victim := w.worker("first")
	w.backfill(end, func() {})
	undisturbed := w.sales()
	require.Len(t, strings.Split(strings.TrimSpace(undisturbed), "\n"), hours*4, "each hour has four regions")
	require.Equal(t, firstHour, undisturbed[:len(firstHour)])

	for _, fault := range []struct {
		name string
		do   func()
	}{
		{"the worker is killed", func() { victim.Kill(); victim = w.worker("next") }},
		{"PostgreSQL is restarted", w.restartPostgres},
		{"the worker has a tenth of a processor", func() { w.throttle(victim) }},
	} {
		t.Log(fault.name)
		w.query("TRUNCATE sales")
		w.backfill(end, func() {
			site.Await(t, 5*time.Minute, "Spark", func() bool { return depth(victim.Pid()) >= 3 })
			fault.do()
		})
		require.Equal(t, undisturbed, w.sales(), fault.name)
	}
	w.page()
}

// depth returns how many generations of processes are below one. Those of a worker are its keeper,
// Python and Spark.
func depth(pid int) (n int) {
	for _, child := range platform.Children(pid) {
		n = max(n, 1+depth(child))
	}
	return n
}

// world consists of Kafka, PostgreSQL and a Belfry with the jobs of the
// example.
type world struct {
	t        *testing.T
	site     *site.Site
	kafka    kafka.Options
	dir      string
	example  string
	bin      string // folder with the programs of Python
	postgres string // folder with the programs of PostgreSQL
	data     string // of PostgreSQL
	port     string
	env      []string
}

func newWorld(t *testing.T) *world {
	bin := os.Getenv(pythonVariable)
	if bin == "" {
		t.Skip("make test-pipeline runs it")
	}
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(found) == 0 {
		t.Skip("\nNOTHING WAS TESTED: PostgreSQL is not installed (Debian: apt-get install postgresql)")
	}
	example := repo.Path(t, "examples/pipeline")
	w := &world{t: t, dir: t.TempDir(), example: example, bin: bin, postgres: found[len(found)-1], port: strconv.Itoa(site.FreePort(t))}
	w.kafka.Brokers = kafkatest.Run(t, kafkatest.Options{Brokers: 1}).Brokers()
	brokers := strings.Join(w.kafka.Brokers, ",")
	w.env = append(os.Environ(), "BELFRY_BROKERS="+brokers, "TMPDIR="+w.dir)
	for name, value := range map[string]string{"PIPELINE_BROKERS": brokers, "PIPELINE_DATABASE": w.database()} {
		w.env = append(w.env, name+"="+value, "BELFRY_SECRET_"+name+"="+value)
	}
	w.startPostgres()
	w.startBelfry()
	return w
}

func (w *world) database() string { return "postgresql://postgres@127.0.0.1:" + w.port + "/postgres" }

// startPostgres starts a server with the schema of the example.
func (w *world) startPostgres() {
	data, err := os.MkdirTemp("", "belfry-postgres-")
	require.NoError(w.t, err)
	w.t.Cleanup(func() { _ = os.RemoveAll(data) })
	w.data = data
	if os.Getuid() == 0 {
		w.run(exec.Command("chown", "postgres", data))
	}
	w.asPostgres("initdb", "-U", "postgres", "-A", "trust", "--no-sync")
	w.resumePostgres()
	w.t.Cleanup(w.killPostgres)
	w.run(exec.Command(filepath.Join(w.postgres, "psql"), w.database(), "-q", "-f", filepath.Join(w.example, "chart/schema.sql")))
}

// asPostgres runs a program of PostgreSQL, which refuses to run as root.
func (w *world) asPostgres(name string, args ...string) {
	args = append([]string{filepath.Join(w.postgres, name), "-D", w.data}, args...)
	if os.Getuid() == 0 {
		args = append([]string{"runuser", "-u", "postgres", "--"}, args...)
	}
	w.run(exec.Command(args[0], args[1:]...))
}

func (w *world) resumePostgres() {
	w.asPostgres("pg_ctl", "start", "-w", "-l", filepath.Join(w.data, "log"),
		"-o", "-p "+w.port+" -c listen_addresses=127.0.0.1 -c unix_socket_directories="+w.data)
}

func (w *world) killPostgres() { w.asPostgres("pg_ctl", "stop", "-m", "immediate") }

// restartPostgres keeps PostgreSQL away until an attempt has failed.
func (w *world) restartPostgres() {
	before := w.failures()
	w.killPostgres()
	defer w.resumePostgres()
	site.Await(w.t, 5*time.Minute, "a failed attempt", func() bool { return w.failures() > before })
}

func (w *world) failures() (n int) {
	events := topic.Names{Prefix: topic.DefaultPrefix}.Events()
	require.NoError(w.t, site.Read(w.t.Context(), w.kafka)(events, func(r *kgo.Record) error {
		ev, err := topic.DecodeEvent(r.Value)
		if ev.Type == run.EventRetrying {
			n++
		}
		return err
	}))
	return n
}

// throttle leaves a worker and its commands a tenth of a processor, for longer than a silent
// worker takes to be given up.
func (w *world) throttle(worker *site.Process) {
	if os.Getuid() != 0 {
		w.t.Log("SKIPPED: only root can throttle processes")
		return
	}
	g := site.NewCgroup("cpu", fmt.Sprint("belfry-pipeline-", worker.Pid()))
	w.t.Cleanup(func() {
		require.NoError(w.t, worker.Leave(time.Minute))
		require.NoError(w.t, os.Remove(g.Dir))
	})
	require.NoError(w.t, errors.Join(g.Throttle(10), g.Adopt(worker.Pid())))
	site.Until(w.t, time.Now().Add(40*time.Second))
	require.True(w.t, g.Throttled())
	require.NoError(w.t, g.Throttle(0))
}

// startBelfry starts a scheduler with the jobs of the example, adapted to this
// host.
func (w *world) startBelfry() {
	bin, err := site.Binary(w.t.Context(), w.dir)
	require.NoError(w.t, err)
	w.site = &site.Site{Bin: bin, Dir: w.dir, Env: w.env}
	w.t.Cleanup(w.site.Stop)
	text, err := os.ReadFile(filepath.Join(w.example, "jobs.yaml"))
	require.NoError(w.t, err)
	jobs := strings.NewReplacer(
		"/opt/pipeline", w.example,
		"PIPELINE_BROKERS: {", "PATH: "+w.bin+":"+os.Getenv("PATH")+"\n    PIPELINE_BROKERS: {",
		`schedule: "0 * * * *"`, `schedule: "0 * * * *"`+"\n    paused: true", // only requested runs
	).Replace(string(text))
	file := filepath.Join(w.dir, "jobs.yaml")
	require.NoError(w.t, os.WriteFile(file, []byte(jobs), 0o644))
	w.belfry("topics", "create", "--clusters", "spark")
	_, err = w.site.Start("scheduler", "scheduler", "--jobs", file)
	require.NoError(w.t, err)
	site.Await(w.t, time.Minute, "the jobs", func() bool { return strings.Contains(w.belfry("jobs"), "pipeline/check") })
}

func (w *world) worker(name string) *site.Process {
	p, err := w.site.Start(name, "worker", "--cluster", "spark", "--slots", "2")
	require.NoError(w.t, err)
	return p
}

// backfill runs the chain for all hours up to end. It calls meanwhile while the
// backfill is running.
func (w *world) backfill(end time.Time, meanwhile func()) {
	w.t.Helper()
	asked := time.Now()
	w.belfry("backfill", "pipeline/orders", "--downstream", "--from", begin().Add(time.Hour).Format(time.RFC3339), "--to", end.Format(time.RFC3339))
	site.Await(w.t, time.Minute, "word of the backfill", func() bool { return strings.Contains(w.belfry("backfill", "list"), "pipeline/check") })
	meanwhile()
	site.Await(w.t, 20*time.Minute, "the end of the backfill", func() bool {
		site.Until(w.t, time.Now().Add(time.Second)) // leaves the processor to Spark
		return w.belfry("backfill", "list", "-o", "json") == "[]\n"
	})
	require.Equal(w.t, "[]\n", w.belfry("dead", "list", "-o", "json"))
	w.t.Log("\n" + w.belfry("runs", "--job", "pipeline/hourly"))

	orders, hourly, check := w.backfilled("pipeline/orders", asked), w.backfilled("pipeline/hourly", asked), w.backfilled("pipeline/check", asked)
	require.Len(w.t, orders, int(end.Sub(begin())/time.Hour))
	w.requireAfter(orders, hourly)
	w.requireAfter(hourly, check)
	require.Contains(w.t, w.belfry("logs", string(hourly[0].ID)), "216 orders in 4 regions; written: 216")
	require.Empty(w.t, hourly[0].Attempts[len(hourly[0].Attempts)-1].Outcome.Killed, "Spark's Java process has outlived hourly.py")
	require.Contains(w.t, w.belfry("logs", string(check[0].ID)), "in both; stored: 216")
}

// backfilled returns the runs of a job's backfills that have ended since an instant, by due time.
func (w *world) backfilled(name string, since time.Time) (runs []ledger.Run) {
	require.NoError(w.t, json.Unmarshal([]byte(w.belfry("runs", "--job", name, "-n", "0", "-o", "json")), &runs))
	runs = slices.DeleteFunc(runs, func(r ledger.Run) bool { return r.Backfill == "" || r.EndedAt.Before(since) })
	slices.SortFunc(runs, func(a, b ledger.Run) int { return a.Due.Compare(b.Due) })
	return runs
}

// requireAfter checks that each due time was dispatched once, after its upstream run had succeeded.
func (w *world) requireAfter(upstream, downstream []ledger.Run) {
	w.t.Helper()
	require.Len(w.t, downstream, len(upstream))
	for i, down := range downstream {
		up := upstream[i]
		require.Equal(w.t, up.Due, down.Due)
		require.Equal(w.t, []run.State{run.StateSucceeded, run.StateSucceeded}, []run.State{up.State, down.State})
		require.False(w.t, down.Attempts[0].EnqueuedAt.Before(up.EndedAt), "%s of %s did not wait for %s", down.Due, down.Job, up.Job)
	}
}

// page checks the chart on the web page.
func (w *world) page() {
	port := strconv.Itoa(site.FreePort(w.t))
	web := exec.CommandContext(w.t.Context(), filepath.Join(w.bin, "waitress-serve"), "--port", port, "web:app")
	web.Dir, web.Env = w.example, w.env
	require.NoError(w.t, web.Start())
	site.Await(w.t, time.Minute, "the page", func() bool {
		answer, err := http.Get("http://127.0.0.1:" + port)
		if err != nil {
			return false
		}
		defer func() { _ = answer.Body.Close() }()
		return answer.StatusCode == http.StatusOK
	})
}

func (w *world) sales() string {
	return w.query("SELECT hour AT TIME ZONE 'UTC', region, orders, cents FROM sales ORDER BY hour, region")
}

func (w *world) query(text string) string {
	w.t.Helper()
	return w.run(exec.Command(filepath.Join(w.postgres, "psql"), w.database(), "-qAt", "-c", text))
}

func (w *world) belfry(args ...string) string {
	w.t.Helper()
	out, err := w.site.Run(w.t.Context(), args...)
	require.NoError(w.t, err)
	return out
}

func (w *world) run(cmd *exec.Cmd) string {
	w.t.Helper()
	out, err := cmd.CombinedOutput()
	require.NoError(w.t, err, "%s: %s", cmd, out)
	return string(out)
}
