package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// installation is schedulers and workers that use a world.
type installation struct {
	*site.Installation

	w   *world
	run string
	uid string // of its Job

	mu     sync.Mutex
	events []run.Event
}

// install returns an installation without topics and members, whose policy is the chart's.
func (w *world) install(brokers []string) *installation {
	t := w.t
	bin, err := site.Binary(t.Context(), t.TempDir())
	require.NoError(t, err)
	i := &installation{w: w}
	i.Installation, err = site.NewInstallation(t.TempDir(), bin, kafka.Options{Brokers: brokers}, w.namespace+".")
	require.NoError(t, err)
	t.Cleanup(i.stop)
	w.write("policy.yaml", w.kubectl("get", "configmap/belfry-worker-a", "-o", `jsonpath={.data.policy\.yaml}`))
	return i
}

// start starts a broker, a scheduler and worker-1, and applies jobs.
func (w *world) start(jobs ...string) *installation {
	t := w.t
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	i := w.install(broker.ListenAddrs())
	i.belfry("topics", "create", "--shards", "1")
	require.NoError(t, i.StartMember("scheduler", "scheduler"))
	i.startWorker("worker-1")
	require.NoError(t, i.Apply(t.Context(), "jobs.yaml", "jobs: [{"+strings.Join(jobs, "}, {")+"}]"))
	go i.Follow(t.Context(), func(ev *run.Event) {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.events = append(i.events, *ev)
	})
	return i
}

// action returns the field of a job that runs a CronJob.
func (w *world) action(cronJob string) string {
	return "kubernetes: {namespace: " + w.namespace + ", from: cronjob/" + cronJob + "}"
}

// newInstallation returns when worker-1 has started a run whose pod waits until it is released.
func newInstallation(t *testing.T) *installation {
	w := newWorld(t, false)
	w.cronJob("waits", template{script: untilReleased})
	i := w.start("name: waits, " + w.action("waits"))
	i.belfry("run", "waits")
	w.awaitStart()
	i.run, i.uid = string(i.await(run.EventStarting, "worker-1").Run), i.jobs()
	return i
}

func (i *installation) stop() {
	i.Stop()
	if t := i.w.t; t.Failed() {
		for name := range i.Members {
			text, _ := os.ReadFile(filepath.Join(i.Dir, name+".log"))
			t.Logf("%s:\n%s", name, text)
		}
	}
}

func (i *installation) belfry(args ...string) string {
	i.w.t.Helper()
	out, err := i.Run(i.w.t.Context(), args...)
	require.NoError(i.w.t, err)
	return out
}

func (i *installation) startWorker(name string) {
	require.NoError(i.w.t, i.StartMember(name, append([]string{"worker", "--cluster", i.Cluster}, i.workerArgs()...)...))
}

func (i *installation) workerArgs() []string {
	return []string{"--kubeconfig", i.w.kubeconfig, "--policy", filepath.Join(i.w.shared, "policy.yaml")}
}

// jobs returns the UIDs of all Jobs.
func (i *installation) jobs() string {
	return i.w.kubectl("get", "jobs", "-o", "jsonpath={.items[*].metadata.uid}")
}

func (i *installation) find(what string, fits func(run.Event) bool) (found run.Event) {
	i.w.t.Helper()
	site.Await(i.w.t, patience, what, func() bool {
		i.mu.Lock()
		defer i.mu.Unlock()
		n := slices.IndexFunc(i.events, fits)
		if n >= 0 {
			found = i.events[n]
		}
		return n >= 0
	})
	return found
}

// await waits for an event by the members whose names begin with by.
func (i *installation) await(kind run.EventType, by string) run.Event {
	i.w.t.Helper()
	return i.find(string(kind)+" by "+by, func(ev run.Event) bool { return ev.Type == kind && strings.HasPrefix(ev.By, by) })
}

// requireOneJob checks that the run ends in its first attempt, and that its pod has started once.
func (i *installation) requireOneJob(want run.State) {
	t := i.w.t
	t.Helper()
	last := i.find("the end of the run", func(ev run.Event) bool { _, final := ev.Final(); return final })
	state, _ := last.Final()
	require.Equal(t, want, state, "%+v", last)
	require.Equal(t, 1, last.Attempt)
	require.Equal(t, 1, i.w.starts())
}

func TestWorkerDeletesTheJob(t *testing.T) {
	i := newInstallation(t)
	i.w.release()
	i.requireOneJob(run.StateSucceeded)
	i.w.awaitNothingLeft()
	site.Await(t, patience, "the output", func() bool { return i.belfry("logs", i.run) == "first\nsecond\n" })
}

func TestOutputsReachADependant(t *testing.T) {
	w := newWorld(t, false)
	w.cronJob("dump", template{
		script:    `echo rows=1 >>$BELFRY_OUTPUT; echo 'url=s3://é?a=$$(BELFRY_JOB) b' >>$BELFRY_OUTPUT`, // the kubelet halves $$
		container: "securityContext: {runAsUser: 65534, readOnlyRootFilesystem: true},",
	})
	w.cronJob("load", template{script: "printenv BELFRY_NEEDS_DUMP_ROWS BELFRY_NEEDS_DUMP_URL"})
	i := w.start("name: dump, outputs: [rows, url], "+w.action("dump"), "name: load, needs: [dump], "+w.action("load"))
	i.belfry("run", "dump", "--downstream")
	outcome := func(job string) *run.Outcome {
		return i.find("the end of "+job, func(ev run.Event) bool { return ev.Job == job && ev.Type == run.EventFinished }).Outcome
	}
	require.Equal(t, map[string]string{"rows": "1", "url": "s3://é?a=$(BELFRY_JOB) b"}, outcome("dump").Outputs, "%+v", outcome("dump"))
	require.Equal(t, "1\ns3://é?a=$(BELFRY_JOB) b\n", outcome("load").Tail)
}

func TestAdoption(t *testing.T) {
	for name, fault := range map[string]func(*site.Process) error{
		"killed":  func(p *site.Process) error { p.Kill(); return nil },
		"frozen":  (*site.Process).Freeze,
		"drained": func(p *site.Process) error { return p.Leave(patience) },
	} {
		t.Run(name, func(t *testing.T) {
			i := newInstallation(t)
			first := i.Members["worker-1"]
			require.NoError(t, fault(first))
			i.startWorker("worker-2")
			i.await(run.EventStarting, "worker-2")
			i.w.release()
			i.requireOneJob(run.StateSucceeded)
			if first.Frozen() {
				require.NoError(t, first.Thaw())
				i.await(run.EventLate, "")
				require.NoError(t, first.Leave(patience))
			}
			require.NoError(t, i.Members["worker-2"].Leave(patience))
			require.Equal(t, i.uid, i.jobs(), "the Job stays until its TTL")
			require.Contains(t, i.belfry("logs", i.run), "first\nsecond\n")
		})
	}
}

// TestThawedWorkerKeepsTheJob lets the Job finish while the only worker is frozen and counts as lost.
// If it deleted the Job after its late report, it would create a second one for the takeover.
func TestThawedWorkerKeepsTheJob(t *testing.T) {
	i := newInstallation(t)
	require.NoError(t, i.Members["worker-1"].Freeze())
	i.w.release()
	i.await(run.EventLost, "")
	require.NoError(t, i.Members["worker-1"].Thaw())
	i.requireOneJob(run.StateSucceeded)
	require.Equal(t, i.uid, i.jobs())
}

func TestCancelWithoutAWorker(t *testing.T) {
	i := newInstallation(t)
	require.NoError(t, i.Members["worker-1"].Leave(patience))
	i.belfry("cancel", i.run)
	i.await(run.EventRecalling, "")
	i.startWorker("worker-2")
	i.requireOneJob(run.StateCancelled)
	i.w.awaitNo("pods")
}

// TestInCluster runs belfry up in a pod with the chart's service account.
func TestInCluster(t *testing.T) {
	w := newWorld(t, false)
	w.cronJob("waits", template{script: untilReleased})
	bin, err := site.Binary(t.Context(), t.TempDir())
	require.NoError(t, err)
	w.command("", "cp", bin, filepath.Join(w.shared, "belfry"))
	w.write("policy.yaml", "namespaces: ["+w.namespace+"]")
	w.write("jobs.yaml", "jobs: [{name: waits, schedule: '@every 5s', overlap: skip, "+w.action("waits")+"}]")
	w.create(fmt.Sprintf("---\n{apiVersion: v1, kind: Pod, metadata: {name: up}, spec: %s}", w.spec(template{
		pod:    "serviceAccountName: belfry-worker-a, automountServiceAccountToken: true,",
		script: "cd /shared; BELFRY_IN_CLUSTER=true exec ./belfry up --dir /tmp/data --http '' --clusters cluster-a --jobs jobs.yaml --policy policy.yaml >up.log 2>&1",
	})))
	t.Cleanup(func() {
		if text, _ := os.ReadFile(filepath.Join(w.shared, "up.log")); t.Failed() {
			t.Logf("%s", text)
		}
	})
	w.awaitStart()
	w.kubectl("delete", "pod/up")
}
