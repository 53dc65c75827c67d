package kubernetes

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// The selectors of Spark's pods.
const (
	drivers   = "app.kubernetes.io/name=pipeline-hourly"
	executors = "app.kubernetes.io/name=pipeline-executor"
)

// TestPipeline installs examples/pipeline twice, and loads the same two hours in both. One is
// left alone. In the other, pods are deleted and a container is throttled and stopped.
func TestPipeline(t *testing.T) {
	if os.Getenv(variable) == "" {
		t.Skip("make test-kubernetes runs it")
	}
	calm, disturbed := newPipeline(t, "pipeline-calm"), newPipeline(t, "pipeline-disturbed")

	runs := calm.load(func() { calm.awaitSpark(1) })
	require.Len(t, runs[0].Attempts, 1)
	want := calm.sales()
	t.Log("\n" + want)
	require.Equal(t, 2*4, strings.Count(want, "\n"), "each hour has four regions")

	runs = disturbed.load(disturbed.disturb)
	require.GreaterOrEqual(t, len(runs[0].Attempts), 3)
	require.Equal(t, 128+int(syscall.SIGKILL), runs[0].Attempts[0].Outcome.ExitCode)
	require.Contains(t, disturbed.logs(runs[0].ID, "--attempt", "1"), "adopted Job")
	require.Equal(t, run.ReasonEvicted, runs[0].Attempts[1].Outcome.Reason)
	require.Equal(t, want, disturbed.sales())
}

// pipeline is a namespace with its own Kafka, Belfry and examples/pipeline.
type pipeline struct {
	w         *world
	t         *testing.T
	namespace string
}

// newPipeline installs them with the commands of the example's README.
func newPipeline(t *testing.T, namespace string) *pipeline {
	p := &pipeline{w: &world{t: t}, t: t, namespace: namespace}
	text, err := os.ReadFile(repo.Path(t, "examples/pipeline/jobs-kubernetes.yaml"))
	require.NoError(t, err)
	jobs := filepath.Join(t.TempDir(), "jobs.yaml")
	require.NoError(t, os.WriteFile(jobs, []byte(strings.NewReplacer(
		"namespace: belfry", "namespace: "+namespace,
		`schedule: "0 * * * *"`, `schedule: "0 * * * *"`+"\n    paused: true", // only requested runs
	).Replace(string(text))), 0o600))

	p.kubectl("create", "namespace", namespace)
	t.Cleanup(p.remove)
	p.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")
	brokers := "kafka-service." + namespace + ".svc:9092"
	p.w.timed("installing "+namespace, func() {
		p.w.deployKafka("-n", namespace, "--set", "replicas=1,replication=1,minInSync=1,monitoring.metrics=false,resources.requests.cpu=100m")
		p.w.command("helm", "upgrade", "--install", "pipeline", repo.Path(t, "examples/pipeline/chart"), "--namespace", namespace, "--wait",
			"-f", "testdata/pipeline.yaml", "--set", "kafka="+brokers)
		p.w.command(repo.Path(t, "bin/deploy-belfry.sh"), "-n", namespace, "-k", brokers, "-j", jobs,
			"-f", repo.Path(t, "examples/pipeline/belfry.yaml"), "-f", "testdata/pipeline-belfry.yaml",
			"--set", "pools.spark.kubernetesJobs.namespaces={"+namespace+"}")
	})
	return p
}

// remove deletes the namespace, after a failure with a last look at it.
func (p *pipeline) remove() {
	if p.t.Failed() {
		for _, args := range []string{
			"get pods", "get events --field-selector type=Warning", "logs --prefix --ignore-errors --tail 20 -l app.kubernetes.io/name",
			"exec deployment/belfry-server -- /usr/bin/belfry runs",
		} {
			out, _ := exec.Command("kubectl", strings.Fields("-n "+p.namespace+" "+args)...).CombinedOutput()
			p.t.Logf("kubectl %s:\n%s", args, out)
		}
	}
	out, err := exec.Command("kubectl", "delete", "namespace", p.namespace, "--timeout", "5m").CombinedOutput()
	require.NoError(p.t, err, "%s", out)
}

// load runs the chain for two hours, one after the other, and returns the runs of the Spark step.
// It calls meanwhile while the backfill is running.
func (p *pipeline) load(meanwhile func()) []ledger.Run {
	p.belfry("backfill", "pipeline/orders", "--downstream", "--parallel", "1", "--from", "2026-03-01T01:00:00Z", "--to", "2026-03-01T02:00:00Z")
	p.w.timed("loading "+p.namespace, func() {
		meanwhile()
		p.await("the end of the backfill", func() bool { return p.belfry("backfill", "list", "-o", "json") == "[]\n" })
	})
	p.t.Log("\n" + p.belfry("runs"))
	require.Equal(p.t, "[]\n", p.belfry("dead", "list", "-o", "json"))
	runs, checks := p.backfilled("pipeline/hourly"), p.backfilled("pipeline/check")
	require.Contains(p.t, p.logs(runs[0].ID), "216 orders in 4 regions; written: 216", "an output has reached the pod")
	require.Contains(p.t, p.logs(checks[0].ID), "in both; stored: 216", "an output has come from the pod")

	// The failed pods of an adopted Job stay for a day.
	p.await("the end of Spark's pods", func() bool {
		return len(p.names(drivers, "status.phase!=Failed"))+len(p.names(executors, "status.phase!=Failed")) == 0
	})
	page := p.kubectl("get", "--raw", "/api/v1/namespaces/"+p.namespace+"/services/pipeline-web:http/proxy/")
	require.Equal(p.t, 2, strings.Count(page, "<rect"), page)
	return runs
}

// backfilled returns the runs of a job for both hours, which must have succeeded.
func (p *pipeline) backfilled(name string) (runs []ledger.Run) {
	require.NoError(p.t, json.Unmarshal([]byte(p.belfry("runs", "--job", name, "--state", "succeeded", "-o", "json")), &runs))
	require.Len(p.t, runs, 2, name)
	slices.SortFunc(runs, func(a, b ledger.Run) int { return a.Due.Compare(b.Due) })
	return runs
}

// disturb causes faults in three attempts of the first hour.
func (p *pipeline) disturb() {
	driver, _ := p.awaitSpark(1)
	group := p.cgroup(driver)
	require.NoError(p.t, group.Throttle(2))
	p.kubectl("delete", "pod", "-l", "app.kubernetes.io/component in (worker-spark, scheduler)")
	for _, role := range []string{"worker-spark", "scheduler"} {
		p.kubectl("rollout", "status", "deployment/belfry-"+role, "--timeout", "3m")
	}
	require.True(p.t, group.Throttled())
	p.stop(group)

	driver, _ = p.awaitSpark(2)
	p.kubectl("delete", "pod", driver, "--now")

	_, executor := p.awaitSpark(3)
	p.kubectl("delete", "pod", executor, "pipeline-postgres-0")
}

// awaitSpark waits until an attempt has a running executor. It returns the names of the
// driver's pod and of the executor's.
func (p *pipeline) awaitSpark(attempt int) (driver, executor string) {
	p.await("the executor of attempt "+strconv.Itoa(attempt), func() bool {
		for _, driver = range p.names(drivers, "status.phase=Running") {
			// A pod is named belfry-RUN-ATTEMPT-SUFFIX.
			if !strings.HasSuffix(driver[:strings.LastIndex(driver, "-")], "-"+strconv.Itoa(attempt)) {
				continue
			}
			owned := strings.Fields(p.kubectl("get", "pods", "-l", executors, "--field-selector", "status.phase=Running",
				"-o", `jsonpath={.items[?(@.metadata.ownerReferences[0].name=="`+driver+`")].metadata.name}`))
			if len(owned) > 0 {
				executor = owned[0]
				return true
			}
		}
		return false
	})
	return driver, executor
}

// cgroup returns the group of a pod's only container. Kubernetes has no command that throttles
// or stops a container, so this takes the node of the folder node.
func (p *pipeline) cgroup(pod string) site.Cgroup {
	ids := p.kubectl("get", "pod", pod, "-o", "jsonpath={.metadata.uid}/{.status.containerStatuses[0].containerID}")
	group := site.NewCgroup("cpu", "belfry-node/kubepods/burstable/pod"+strings.Replace(ids, "containerd://", "", 1))
	if _, err := os.Stat(group.Dir); err != nil {
		p.t.Skipf("NOT TESTED: faults need the node of make kubernetes: %v", err)
	}
	return group
}

// stop kills the processes of a throttled container.
func (p *pipeline) stop(group site.Cgroup) {
	text, err := os.ReadFile(filepath.Join(group.Dir, "cgroup.procs"))
	require.NoError(p.t, err)
	require.NotEmpty(p.t, text)
	require.NoError(p.t, group.Throttle(0)) // or they would be slow to end
	for field := range strings.FieldsSeq(string(text)) {
		pid, err := strconv.Atoi(field)
		require.NoError(p.t, err)
		_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended with the first
	}
}

func (p *pipeline) sales() string {
	return p.kubectl("exec", "pipeline-postgres-0", "--", "psql", "-U", "pipeline", "-qAt", "-c", "SELECT hour, region, orders, cents FROM sales ORDER BY hour, region")
}

// await asks less often than site.Await, because each question starts programs.
func (p *pipeline) await(what string, ok func() bool) {
	p.t.Helper()
	site.Await(p.t, 10*time.Minute, what+" in "+p.namespace, func() bool {
		site.Until(p.t, time.Now().Add(2*time.Second))
		return ok()
	})
}

// names returns the names of the pods that both selectors match.
func (p *pipeline) names(labels, fields string) []string {
	return strings.Fields(p.kubectl("get", "pods", "-l", labels, "--field-selector", fields, "-o", "jsonpath={.items[*].metadata.name}"))
}

// belfry runs a command in the pod of the server, which no fault touches.
func (p *pipeline) belfry(args ...string) string {
	p.t.Helper()
	return p.w.kubectl(p.inServer(args...)...)
}

// logs returns both streams of a run's output.
func (p *pipeline) logs(id run.ID, flags ...string) string {
	p.t.Helper()
	stdout, stderr := p.w.outputs("kubectl", append(p.inServer("logs", string(id)), flags...)...)
	return stdout + stderr
}

// inServer returns the arguments with which kubectl runs belfry in the pod of the server.
func (p *pipeline) inServer(args ...string) []string {
	return append([]string{"--namespace", p.namespace, "exec", "deployment/belfry-server", "--", "/usr/bin/belfry"}, args...)
}

func (p *pipeline) kubectl(args ...string) string {
	p.t.Helper()
	return p.w.kubectl(append([]string{"--namespace", p.namespace}, args...)...)
}
