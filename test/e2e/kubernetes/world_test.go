package kubernetes

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// variable is set by make test-kubernetes.
const variable = "BELFRY_TEST_KUBERNETES"

// hookJob is what the chart's test runs. Its command writes to no journal.
const hookJob = "helm-test/fires"

// world is a cluster with both charts. Its members run in pods instead of processes.
type world struct {
	*site.Installation

	t    *testing.T
	jobs string // a job file
}

// newWorld installs both charts, with the jobs of a file, by the scripts that people
// use.
func newWorld(t *testing.T, jobs string) *world {
	if os.Getenv(variable) == "" {
		t.Skip("make test-kubernetes runs it")
	}
	dir := t.TempDir()
	ways := &forwards{pods: map[string]*forward{}}
	t.Cleanup(ways.close)
	brokers := kafka.Options{Dialer: ways.dial, Brokers: []string{
		"kafka-0.kafka-nodes.kafka.svc:9092", "kafka-1.kafka-nodes.kafka.svc:9092", "kafka-2.kafka-nodes.kafka.svc:9092",
	}}
	installation, err := site.NewInstallation(dir, "", brokers, "belfry.")
	require.NoError(t, err)
	w := &world{Installation: installation, t: t, jobs: filepath.Join(dir, "jobs.yaml")}
	require.NoError(t, os.WriteFile(w.jobs, []byte(jobs), 0o600))
	t.Cleanup(w.remove)
	w.kubectl("create", "-f", "testdata/journal.yaml")
	w.timed("installing Kafka", func() { w.deployKafka() })
	w.timed("installing Belfry, and its test", func() { w.deployBelfry() })
	return w
}

func (w *world) deployKafka(args ...string) {
	w.command(repo.Path(w.t, "bin/deploy-kafka.sh"), args...)
}

func (w *world) deployBelfry(args ...string) {
	w.command(repo.Path(w.t, "bin/deploy-belfry.sh"), append([]string{"-f", "testdata/values.yaml", "-j", w.jobs}, args...)...)
}

// remove takes everything away again, after a failure with a last look at it.
func (w *world) remove() {
	if w.t.Failed() {
		for _, args := range [][]string{
			{"get", "pods", "-A", "-o", "wide"},
			{"get", "events", "-A", "--sort-by=.lastTimestamp"},
			{"logs", "-n", "belfry", "--prefix", "--tail", "10", "-l", "app.kubernetes.io/name=belfry"},
		} {
			out, _ := exec.Command("kubectl", args...).CombinedOutput()
			w.t.Logf("kubectl %s:\n%s", strings.Join(args, " "), out)
		}
	}
	for _, command := range [][]string{
		{repo.Path(w.t, "bin/uninstall.sh"), "--data"}, {"kubectl", "delete", "--ignore-not-found", "-f", "testdata/journal.yaml"},
	} {
		if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			w.t.Errorf("%s: %v\n%s", strings.Join(command, " "), err, out)
		}
	}
}

// command runs a program to its end and returns its standard output. Callers parse that,
// and kubectl may log to standard error even if it succeeds.
func (w *world) command(name string, args ...string) string {
	w.t.Helper()
	stdout, _ := w.outputs(name, args...)
	return stdout
}

// outputs runs a program, which must succeed, and returns both of its outputs.
func (w *world) outputs(name string, args ...string) (stdout, stderr string) {
	w.t.Helper()
	var out, errs strings.Builder
	cmd := exec.CommandContext(w.t.Context(), name, args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	require.NoError(w.t, err, "%s\n%s%s", cmd, &out, &errs)
	return out.String(), errs.String()
}

func (w *world) kubectl(args ...string) string {
	w.t.Helper()
	return w.command("kubectl", args...)
}

func (w *world) timed(what string, do func()) {
	began := time.Now()
	do()
	w.t.Logf("%s took %.0f s", what, time.Since(began).Seconds())
}

// pod is a Kubernetes pod, as far as the tests look.
type pod struct {
	Metadata struct {
		Name string `json:"name"`
	} `json:"metadata"`
	Status struct {
		Phase             string `json:"phase"`
		Reason            string `json:"reason"`
		ContainerStatuses []struct {
			Ready        bool `json:"ready"`
			RestartCount int  `json:"restartCount"`
			LastState    struct {
				Terminated struct {
					Reason string `json:"reason"`
				} `json:"terminated"`
			} `json:"lastState"`
		} `json:"containerStatuses"`
	} `json:"status"`
}

// pods returns those of one component of Belfry, or all for "".
func (w *world) pods(component string) []pod {
	w.t.Helper()
	selector := "app.kubernetes.io/name=belfry"
	if component != "" {
		selector += ",app.kubernetes.io/component=" + component
	}
	var list struct {
		Items []pod `json:"items"`
	}
	require.NoError(w.t, json.Unmarshal([]byte(w.kubectl("get", "pods", "-n", "belfry", "-l", selector, "-o", "json")), &list))
	return list.Items
}

// awaitReady waits until all that was installed is ready.
func (w *world) awaitReady() {
	w.t.Helper()
	w.kubectl("rollout", "status", "-n", "kafka", "statefulset/kafka", "--timeout", "3m")
	for deployment := range strings.FieldsSeq(w.kubectl("get", "deployments", "-n", "belfry", "-o", "name")) {
		w.kubectl("rollout", "status", "-n", "belfry", deployment, "--timeout", "3m")
	}
}

// follow follows the ledger, and reads it from the start again when the broker is gone
// that it was read from.
func (w *world) follow(ctx context.Context) {
	for ctx.Err() == nil {
		w.Follow(ctx, nil)
	}
}

// leave stops workers first, so that their last words are still acted on.
func (w *world) leave() {
	for _, component := range []string{"worker-a", "worker-retry-a", "scheduler"} {
		w.kubectl("scale", "-n", "belfry", "deployment/belfry-"+component, "--replicas", "0")
		w.kubectl("wait", "-n", "belfry", "--for", "delete", "pod", "-l", "app.kubernetes.io/component="+component, "--timeout", "2m")
	}
}

// evidence returns what the topics hold and what the commands wrote.
func (w *world) evidence(from, until time.Time) check.Evidence {
	lines := w.kubectl("exec", "-n", "belfry", "journal", "--", "cat", "/journal/lines")
	require.NoError(w.t, os.WriteFile(w.Journal, []byte(lines), 0o600))
	e, err := w.Evidence(w.t.Context(), from, until)
	require.NoError(w.t, err)
	e.Jobs = slices.DeleteFunc(e.Jobs, func(d check.Definition) bool { return d.Name == hookJob })
	e.Requests = slices.DeleteFunc(e.Requests, func(r check.Request) bool { return r.Job == hookJob })
	e.Events = slices.DeleteFunc(e.Events, func(ev run.Event) bool { return ev.Job == hookJob })
	e.Runs = slices.DeleteFunc(e.Runs, func(r run.Run) bool { return r.Job == hookJob })
	return e
}
