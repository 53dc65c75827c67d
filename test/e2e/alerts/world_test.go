package alerts

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/observe"
	"github.com/belfry-cron/belfry/test/harness/pagerduty"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	// patience is added to the time in which an alert must fire, because the
	// machine may be busy.
	patience = 2 * time.Minute
	// longestLook is the longest period over which an alert counts, plus a
	// minute.
	longestLook = 11 * time.Minute
	// slots is the number of commands that a worker can run at the same time.
	slots = 4
)

const jobs = `jobs:
  - {name: tick, cluster: cluster-a, schedule: "@every 1s", command: ["true"]}
  - {name: tock, cluster: cluster-b, schedule: "@every 1s", command: ["true"]}
  - {name: heartbeat-cluster-a, cluster: cluster-a, schedule: "@every 15s", command: ["true"]}
  - {name: long, cluster: cluster-a, schedule: "@every 2h", overlap: allow, command: ["sleep", "7200"]}
  - {name: filler, cluster: cluster-b, schedule: "@every 2h", overlap: allow, max_parallel: 100, command: ["sleep", "7200"]}
`

// world consists of Kafka, two schedulers, three workers, a server and the
// programs that monitor them.
type world struct {
	t       *testing.T
	site    *site.Site
	kafka   *kafkatest.Cluster
	names   topic.Names
	desk    *pagerduty.Server
	stack   *observe.Stack
	jobs    string
	members map[string]*site.Process
	shows   map[string]string // addresses of the members' metrics
}

// in returns the same world for a subtest.
func (w *world) in(t *testing.T) *world {
	same := *w
	same.t = t
	return &same
}

func newWorld(t *testing.T) *world {
	t.Helper()
	if os.Getenv("BELFRY_TEST_ALERTS") == "" {
		t.Skip("SKIPPED: make test-alerts causes real faults, which takes half an hour")
	}
	dir := t.TempDir()
	w := &world{
		t: t, names: topic.Names{Prefix: "belfry."}, desk: &pagerduty.Server{Keys: []string{observe.Key, observe.KeyB}},
		kafka: kafkatest.Run(t, kafkatest.Options{Watched: true}),
		jobs:  filepath.Join(dir, "jobs.yaml"), members: map[string]*site.Process{}, shows: map[string]string{},
	}
	bin, err := site.Binary(t.Context(), dir)
	require.NoError(t, err)
	w.site = &site.Site{Bin: bin, Dir: dir, Env: append(os.Environ(),
		"BELFRY_LOG_FORMAT=text", "BELFRY_BROKERS="+strings.Join(w.kafka.Brokers(), ","), "TMPDIR="+dir)}
	t.Cleanup(func() {
		w.site.Stop()
		site.ShowLogsIfFailed(t, dir)
	})
	w.writeJobs(jobs)
	for _, name := range memberNames() {
		w.start(name)
	}
	desk := httptest.NewServer(w.desk)
	t.Cleanup(desk.Close)
	addrs, err := observe.Free(2)
	require.NoError(t, err)
	exporters, _ := w.kafka.Exporters()
	w.stack, err = observe.Start(t.Context(), observe.Options{
		Root: repo.Path(t, "."), Dir: dir, Prometheus: addrs[0], Alertmanager: addrs[1], PagerDuty: strings.TrimPrefix(desk.URL, "http://"),
		Targets: map[string][]string{
			"kafka": exporters, "belfry-scheduler": {w.shows["s-1"], w.shows["s-2"]},
			"belfry-worker": {w.shows["a-1"], w.shows["a-2"], w.shows["b-1"]}, "belfry-server": {w.shows["web-1"]},
		},
		Earlier: punctualHour("cluster-a", time.Now()),
	})
	if errors.Is(err, observe.ErrNotInstalled) {
		t.Skip("SKIPPED: ", err)
	}
	require.NoError(t, err)
	t.Cleanup(w.stack.Stop)
	return w
}

func (w *world) writeJobs(text string) {
	w.t.Helper()
	require.NoError(w.t, os.WriteFile(w.jobs+".new", []byte(text), 0o600))
	require.NoError(w.t, os.Rename(w.jobs+".new", w.jobs))
}

// start starts a member. Its metrics keep their address.
func (w *world) start(name string) {
	w.t.Helper()
	if w.shows[name] == "" {
		addrs, err := observe.Free(1)
		require.NoError(w.t, err)
		w.shows[name] = addrs[0]
	}
	args := []string{"worker", "--cluster", "cluster-" + name[:1], "--slots", strconv.Itoa(slots), "--metrics-addr", w.shows[name], "--quiet"}
	switch name {
	case "s-1", "s-2":
		args = []string{"scheduler", "--jobs", w.jobs, "--metrics-addr", w.shows[name], "--quiet"}
	case "web-1":
		args = []string{"server", "--http", "127.0.0.1:0", "--data", filepath.Join(w.site.Dir, name), "--metrics-addr", w.shows[name]}
	}
	p, err := w.site.Start(name, args...)
	require.NoError(w.t, err)
	w.members[name] = p
}

func (w *world) kill(names ...string) {
	for _, name := range names {
		w.members[name].Kill()
	}
}

// memberNames returns two schedulers, the workers of cluster-a, the worker of
// cluster-b, and the server.
func memberNames() []string { return []string{"s-1", "s-2", "a-1", "a-2", "b-1", "web-1"} }

// restartAll restarts one member and one broker after the other, as an upgrade
// does.
func (w *world) restartAll() {
	w.t.Helper()
	for _, name := range memberNames() {
		require.NoError(w.t, w.members[name].Leave(patience), name)
		w.start(name)
		w.await(name+" to be at work again", fmt.Sprintf(`up{instance=%[1]q} == 1 and on (instance) sum by (instance) (belfry_unready{instance=%[1]q}) == 0`, w.shows[name]))
	}
	for i := range w.kafka.Brokers() {
		require.NoError(w.t, w.kafka.Terminate(i))
		w.resumeBrokers(i)
		w.await("all replicas to be in sync", `sum(up{job="kafka"}) == 3 and sum(kafka_server_under_replicated_partitions) == 0`)
	}
}

func (w *world) killBrokers(numbers ...int) {
	w.t.Helper()
	for _, i := range numbers {
		require.NoError(w.t, w.kafka.Kill(i))
	}
}

// resumeBrokers starts brokers with their existing data, and waits until the
// cluster knows them.
func (w *world) resumeBrokers(numbers ...int) {
	w.t.Helper()
	for _, i := range numbers {
		require.NoError(w.t, w.kafka.Resume(i))
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	require.NoError(w.t, w.kafka.Await(ctx))
}

// await waits until a query of Prometheus has a result.
func (w *world) await(what, expr string) {
	w.t.Helper()
	w.until(what, patience, func() bool {
		found, err := w.stack.Query(w.t.Context(), expr)
		return err == nil && len(found) > 0
	})
}

func (w *world) until(what string, limit time.Duration, done func() bool) {
	w.t.Helper()
	for deadline := time.Now().Add(limit); !done(); {
		require.True(w.t, time.Now().Before(deadline), "%s: not within %s; incidents: %s", what, limit, w.open())
		select {
		case <-w.t.Context().Done():
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// incident returns the latest incident of an alert.
func (w *world) incident(alert string) (pagerduty.Incident, bool) {
	all := w.desk.Incidents()
	for _, i := range slices.Backward(all) {
		if _, ok := i.Alerts[alert]; ok {
			return i, true
		}
	}
	return pagerduty.Incident{}, false
}

// open returns the names of the open incidents.
func (w *world) open() string {
	var all []string
	for _, i := range w.desk.Incidents() {
		if i.Status != pagerduty.Resolved {
			all = append(all, i.Latest.Payload.Summary)
		}
	}
	return strings.Join(all, "; ")
}

// produce writes a record like a program that is not part of Belfry.
func (w *world) produce(topic string, partition int32, key, value string) {
	w.t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(w.kafka.Brokers()...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(w.t, err)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	r := &kgo.Record{Topic: topic, Partition: partition, Key: []byte(key), Value: []byte(value)}
	require.NoError(w.t, cl.ProduceSync(ctx, r).FirstErr())
}

// keeper returns the process ID of a worker's keeper. It is the child process
// whose command line contains the word keeper.
func (w *world) keeper(worker string) int {
	w.t.Helper()
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	require.NoError(w.t, err)
	names := w.site.Names()
	for _, file := range files {
		line, err := os.ReadFile(file)
		if err != nil || !strings.Contains(string(line), "keeper\x00") {
			continue
		}
		stat, err := os.ReadFile(filepath.Join(filepath.Dir(file), "stat"))
		if err != nil {
			continue // it has ended in the meantime
		}
		_, rest, _ := strings.Cut(string(stat), ") ")
		parent, err := strconv.Atoi(strings.Fields(rest)[1])
		require.NoError(w.t, err)
		if names[parent] == worker {
			pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			require.NoError(w.t, err)
			return pid
		}
	}
	require.Fail(w.t, fmt.Sprintf("worker %s has no keeper", worker))
	return 0
}
