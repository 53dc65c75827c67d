package compose

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// make chaos-containers sets it to the file for the table.
const tableVariable = "BELFRY_TEST_CONTAINERS"

const (
	ticks = 5 // jobs that are due each second
	// stage is how long each number of containers is away. It exceeds a broker's session with
	// ZooKeeper, and the time in which pages must come.
	stage = 35 * time.Second
)

// overrides gives the commands of cluster-a a folder of this host. It also takes the name server
// away, which Docker would ask for each container that is gone, many times a second.
const overrides = `version: "3.8"
services:
  worker-a: &worker {dns: 127.0.0.1, volumes: ["%s:/journal"]}
  retry-a: *worker
  scheduler-1: {dns: 127.0.0.1, environment: {BELFRY_LOG_FORMAT: json}}
  scheduler-2: &local {dns: 127.0.0.1}
  prometheus: *local
`

func writeOverrides(t *testing.T, dir string) (file string) {
	text := fmt.Appendf(nil, overrides, dir)
	for n := 1; n <= 3; n++ {
		text = fmt.Appendf(text, "  kafka-%d: *local\n  zookeeper-%[1]d: *local\n", n)
	}
	file = filepath.Join(dir, "overrides.yaml")
	require.NoError(t, errors.Join(os.Chmod(dir, 0o777), os.WriteFile(file, text, 0o644)))
	return file
}

// yard is a project with ZooKeeper and Prometheus, under load.
type yard struct {
	*project
	*site.Installation

	overseer *kafkatest.Overseer
	rows     []row
}

// row is what was seen while some containers were away.
type row struct {
	check.Fault

	writes, alters       bool
	metrics, alerts, log string
}

// TestContainers takes one, two and three containers of Kafka and of ZooKeeper away, in each way
// that Docker has, and writes a table of what went on. Nothing may be lost or doubled.
func TestContainers(t *testing.T) {
	file := os.Getenv(tableVariable)
	if file == "" {
		t.Skip("make chaos-containers runs it")
	}
	y := newYard(t)
	from := time.Now().UTC().Round(0)
	for _, kind := range []string{"kafka", "zookeeper"} {
		y.takeAway(kind, "stop", "start")
		y.takeAway(kind, "kill", "start")
		y.takeAway(kind, "pause", "unpause")
	}
	until := time.Now().UTC().Round(0)
	require.NoError(t, y.Settle(t.Context(), until, 2*time.Minute))
	y.compose(2*time.Minute, "stop", "worker-a", "retry-a")
	y.compose(time.Minute, "stop", "scheduler-1", "scheduler-2")
	e, err := y.Evidence(t.Context(), from, until)
	require.NoError(t, err)
	e.Limits.MinStarts = ticks * int(until.Sub(from)/time.Second) / 2
	for _, r := range y.rows {
		e.Faults = append(e.Faults, r.Fault)
	}
	report, err := check.Judge(e)
	require.NoError(t, err)
	table := y.table(site.Starts(&e, nil))
	t.Logf("\n%s\n%s", table, report)
	require.NoError(t, os.WriteFile(file, []byte(table), 0o644))
	require.Equal(t, check.Pass, report.Verdict)
}

func newYard(t *testing.T) *yard {
	jobs := site.NewJobFile("/journal/journal")
	for i := range ticks {
		jobs.Add(fmt.Sprint("tick-", i), "* * * * * *", "", 0, "on_lost: retry, catch_up: {policy: all, window: 1h}")
	}
	y := &yard{project: newProject(t, jobs.String(), "kafka-zookeeper", "scheduler", "worker")}
	brokers := []string{y.address("PORT_KAFKA_1"), y.address("PORT_KAFKA_2"), y.address("PORT_KAFKA_3")}
	var err error
	y.Installation, err = site.NewInstallation(y.dir, "", kafka.Options{Brokers: brokers}, topic.DefaultPrefix)
	require.NoError(t, err)
	y.command = append(y.command, "-f", repo.Path(t, "deploy/compose/zookeeper.yaml"), "-f", writeOverrides(t, y.dir), "--profile", "observability")
	y.compose(5*time.Minute, "up", "-d", "scheduler-1", "scheduler-2", "worker-a", "retry-a", "prometheus")
	y.overseer, err = kafkatest.NewOverseer(brokers)
	require.NoError(t, err)
	t.Cleanup(y.overseer.Close)
	go y.Follow(t.Context(), nil)
	y.awaitSteady()
	require.NoError(t, y.overseer.Create(t.Context(), "probe", [][]int32{{1, 2, 3}}, nil))
	return y
}

// takeAway takes one container after the other away, and then brings all back.
func (y *yard) takeAway(kind, do, undo string) {
	var all []string
	for n := 1; n <= 3; n++ {
		id := strings.TrimSpace(y.compose(time.Minute, "ps", "-q", fmt.Sprintf("%s-%d", kind, n)))
		all = append(all, id)
		r := row{Fault: check.Fault{Name: fmt.Sprintf("%s %d × %s", do, n, kind), From: time.Now().UTC().Round(0)}}
		y.docker(do, id)
		site.Until(y.t, r.From.Add(stage))
		r.Landed = y.docker("inspect", "-f", "{{.State.Status}}", id) != "running\n"
		y.look(&r)
		y.t.Logf("%s: %s; %s", r.Name, r.metrics, r.alerts)
		y.rows = append(y.rows, r)
	}
	r := row{Fault: check.Fault{Name: undo + " them", From: time.Now().UTC().Round(0), Landed: true}}
	y.docker(append([]string{undo}, all...)...)
	y.awaitSteady()
	y.look(&r)
	y.rows = append(y.rows, r)
}

// awaitSteady waits until Kafka is whole, runs end in time, and nobody is paged.
func (y *yard) awaitSteady() {
	ended := y.Progress(time.Now()).Ended
	y.await(4*time.Minute, "the steady state", func() bool {
		all, err := y.overseer.Partitions(y.t.Context())
		runs := y.Progress(time.Now().Add(-3 * time.Second))
		return err == nil && kafkatest.Whole(all) && runs.Ended > ended && runs.Open == 0 && y.figure(`sum(belfry:broker:up)`) == "3" &&
			len(y.query(`ALERTS{component="kafka",notify="page"}`)) == 0
	})
}

// look fills in what can be seen now.
func (y *yard) look(r *row) {
	ctx, cancel := context.WithTimeout(y.t.Context(), 3*time.Second)
	defer cancel()
	cl, err := y.Kafka.Client(kgo.WithContext(ctx))
	require.NoError(y.t, err)
	context.AfterFunc(ctx, cl.Close) // it would wait for the answer of a paused broker
	var both sync.WaitGroup
	both.Go(func() { r.writes = cl.ProduceSync(ctx, &kgo.Record{Topic: "probe"}).FirstErr() == nil })
	both.Go(func() {
		setting := kadm.AlterConfig{Name: "retention.ms", Value: new(strconv.FormatInt(time.Now().Unix(), 10))}
		done, err := kadm.NewClient(cl).AlterTopicConfigs(ctx, []kadm.AlterConfig{setting}, "probe")
		r.alters = err == nil && done[0].Err == nil
	})
	r.metrics = strings.Join([]string{
		y.figure(`sum(kafka_controller_active_controllers)`), y.figure(`sum(kafka_server_under_replicated_partitions)`),
		y.figure(`sum(kafka_server_under_min_isr_partitions)`), y.figure(`max(kafka_controller_offline_partitions)`),
	}, ", ")
	var alerts []string
	for _, s := range y.query(`count by (alertname) (ALERTS{alertstate="firing",notify="page"})`) {
		alerts = append(alerts, s.Metric["alertname"])
	}
	slices.Sort(alerts)
	r.alerts, r.log = strings.Join(alerts, ", "), y.warning("scheduler-1", r.From)
	both.Wait()
	r.Until = time.Now().UTC().Round(0)
}

// warning returns the most frequent warning or error of a member since an instant.
func (y *yard) warning(member string, since time.Time) (most string) {
	id := strings.TrimSpace(y.compose(time.Minute, "ps", "-q", member))
	times := map[string]int{}
	for line := range strings.Lines(y.docker("logs", "--since", since.Format(time.RFC3339), id)) {
		var said struct {
			Level string `json:"level"`
			Msg   string `json:"msg"`
		}
		if json.Unmarshal([]byte(line), &said) != nil || said.Level == "INFO" {
			continue
		}
		if times[said.Msg]++; times[said.Msg] > times[most] {
			most = said.Msg
		}
	}
	return most
}

// sample is a result of Prometheus. Its value is a time and a number in a string.
type sample struct {
	Metric map[string]string `json:"metric"`
	Value  [2]any            `json:"value"`
}

// query asks Prometheus. There are no samples while it does not answer.
func (y *yard) query(expr string) []sample {
	answer, err := http.Get("http://" + y.address("PORT_PROMETHEUS") + "/api/v1/query?query=" + url.QueryEscape(expr))
	if err != nil {
		return nil
	}
	defer func() { _ = answer.Body.Close() }()
	var body struct {
		Data struct {
			Result []sample `json:"result"`
		} `json:"data"`
	}
	_ = json.NewDecoder(answer.Body).Decode(&body)
	return body.Data.Result
}

func (y *yard) figure(expr string) string {
	if all := y.query(expr); len(all) > 0 {
		return fmt.Sprint(all[0].Value[1])
	}
	return "-"
}

func (y *yard) docker(args ...string) string {
	out, err := exec.CommandContext(y.t.Context(), "docker", args...).CombinedOutput()
	require.NoError(y.t, err, "%s", out)
	return string(out)
}

// table returns the rows as Markdown.
func (y *yard) table(starts []site.Start) string {
	var b strings.Builder
	b.WriteString("| `docker` | lasted | runs on time | at the end: writes, changes of topics | controllers; partitions under-replicated, " +
		"under min ISR, offline | pages | a scheduler's log |\n|---|--:|--:|---|---|---|---|\n")
	word := map[bool]string{true: "yes", false: "no"}
	for _, r := range y.rows {
		due, onTime := site.Between(starts, r.From, r.Until), 0
		for _, s := range due {
			if !s.Never && s.Late <= time.Second {
				onTime++
			}
		}
		fmt.Fprintf(&b, "| %s | %.0f s | %d of %d | %s, %s | %s | %s | %s |\n", r.Name, r.Until.Sub(r.From).Seconds(), onTime, len(due),
			word[r.writes], word[r.alters], r.metrics, r.alerts, r.log)
	}
	return b.String()
}
