package jobs

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/kubernetes"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// attempt is a call of the executor's Run.
type attempt struct {
	executor.Attempt

	w      *world
	e      *kubernetes.Executor
	cancel context.CancelCauseFunc
	ended  chan run.Outcome

	mu             sync.Mutex
	stdout, stderr strings.Builder
}

// prepare returns an attempt of a CronJob, with an executor of its own.
func (w *world) prepare(cronJob string) *attempt {
	e, err := kubernetes.New(w.t.Context(), kubernetes.Options{Kubeconfig: w.kubeconfig}, executor.Host{
		Installation: w.installation,
		Registry:     prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler), Policy: &policy.Policy{Namespaces: []string{w.namespace}},
	})
	require.NoError(w.t, err)
	w.t.Cleanup(func() { _ = e.Close() })
	a := &attempt{w: w, e: e, ended: make(chan run.Outcome, 1)}
	a.Kubernetes = &job.Kubernetes{Namespace: w.namespace, From: job.FromCronJob + cronJob}
	a.Identity = executor.Identity{Job: cronJob, RunID: string(run.NewID(cronJob, time.Now(), "")), Attempt: 1}
	return a
}

// begin runs an attempt of a CronJob. change may be nil.
func (w *world) begin(cronJob string, change func(*executor.Attempt)) *attempt {
	a := w.prepare(cronJob)
	if change != nil {
		change(&a.Attempt)
	}
	ctx, cancel := context.WithCancelCause(w.t.Context())
	a.cancel = cancel
	go func() {
		a.ended <- a.e.Run(ctx, a.Attempt, func(stream string, p []byte) {
			a.mu.Lock()
			defer a.mu.Unlock()
			if stream == executor.Stdout {
				a.stdout.Write(p)
			} else {
				a.stderr.Write(p)
			}
		})
	}()
	return a
}

func (a *attempt) output() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.stdout.String()
}

func (a *attempt) awaitOutput(text string) {
	a.w.t.Helper()
	site.Await(a.w.t, patience, "the output "+text, func() bool { return strings.Contains(a.output(), text) })
}

// end waits for the outcome, checks its state and reason, and releases the attempt.
func (a *attempt) end(state run.State, reason string) (o run.Outcome) {
	t := a.w.t
	t.Helper()
	select {
	case o = <-a.ended:
	case <-time.After(patience):
		require.Fail(t, "the attempt does not end", a.w.kubectl("describe", "jobs,pods"))
	}
	t.Logf("%s: %s: %s", a.Identity.Job, o.State, run.Ending(&o))
	require.Equal(t, string(state)+" "+reason, string(o.State)+" "+o.Reason, "%+v\n%s", o, a.output())
	require.NoError(t, a.e.Release(t.Context(), a.Attempt))
	return o
}

func TestSuccessAndFailure(t *testing.T) {
	w := newWorld(t, true)
	w.cronJob("prints", template{script: `printenv TEXT TOKEN BELFRY_PARAM_REGION BELFRY_JOB; seq 20000; ` + untilReleased})
	w.cronJob("fails", template{script: "echo broken >&2; exit 3"})
	prints, fails := w.begin("prints", func(a *executor.Attempt) {
		a.Env, a.SecretValues = map[string]string{"TEXT": "$(BELFRY_JOB) $$ $"}, map[string]string{"TOKEN": "hush$(TEXT)"}
		a.ParamValues = map[string]string{"region": "$(TOKEN)"}
	}), w.begin("fails", nil)
	prints.awaitOutput("first\n")
	require.NotContains(t, w.kubectl("get", "jobs,pods", "-o", "yaml"), "hush")
	w.release()
	prints.end(run.StateSucceeded, "")
	require.Equal(t, "$(BELFRY_JOB) $$ $\nhush$(TEXT)\n$(TOKEN)\nprints\n"+w.command("", "seq", "20000")+"\nfirst\nsecond\n", prints.output())
	require.Equal(t, 3, fails.end(run.StateFailed, "").ExitCode)
	require.Equal(t, "broken\n", fails.output())
	w.awaitNothingLeft()
}

// TestInvalidOutputs includes a file of which the kubelet keeps only the end, which is valid.
func TestInvalidOutputs(t *testing.T) {
	w := newWorld(t, false)
	w.cronJob("silent", template{script: "true"})
	w.cronJob("large", template{script: "yes rows=12 | head -n 1000 >$BELFRY_OUTPUT"})
	declare := func(a *executor.Attempt) { a.Outputs = []string{"rows"} }
	silent, large := w.begin("silent", declare), w.begin("large", declare)
	silent.end(run.StateFailed, run.Detailed(run.ReasonInvalidOutputs, "$BELFRY_OUTPUT has no line for rows: append rows=VALUE with >>, or remove it from the job's outputs"))
	large.end(run.StateFailed, run.Detailed(run.ReasonInvalidOutputs,
		"$BELFRY_OUTPUT of container main has 4096 bytes or more, where Kubernetes cuts it: store the data elsewhere and write its address"))
}

func TestWhatCannotStart(t *testing.T) {
	w := newWorld(t, false)
	w.cronJob("active", template{})
	w.kubectl("patch", "cronjob/active", "-p", `{"spec": {"suspend": false}}`)
	w.cronJob("no-node", template{pod: "nodeSelector: {disk: none},"})
	w.cronJob("no-account", template{pod: "serviceAccountName: none,"})
	w.cronJob("no-image", template{image: "127.0.0.1:1/none:1"}) // the loopback of the node's own network
	w.cronJob("no-secret", template{})
	soon := func(a *executor.Attempt) { a.Kubernetes.PendingTimeout = 2 * time.Second }
	noImage := w.begin("no-image", func(a *executor.Attempt) { a.Kubernetes.PendingTimeout = 45 * time.Second })
	for _, c := range []struct {
		a               *attempt
		reason, failure string
	}{
		{w.begin("unknown", nil), "", "there is no cronjob/unknown"},
		{w.begin("active", nil), "", "is not suspended"},
		{w.begin("no-node", soon), run.ReasonPodPending, "Unschedulable"},
		{w.begin("no-account", soon), run.ReasonPodPending, "did not get a pod"},
		{w.begin("no-secret", func(a *executor.Attempt) { a.SecretValues = map[string]string{"TOKEN": "hush"} }), "", "forbidden"},
		{noImage, run.ReasonImagePull, "127.0.0.1:1/none:1"},
	} {
		require.Contains(t, c.a.end(run.StateFailed, c.reason).StartFailure, c.failure)
	}
	w.awaitNothingLeft()
}

func TestWhatIsEnded(t *testing.T) {
	w := newWorld(t, false)
	const waits = "trap 'echo tidied; exit 1' TERM; echo ready; sleep 600 & wait"
	for _, name := range []string{"cancelled", "slow", "drained", "deleted"} {
		w.cronJob(name, template{script: waits})
	}
	// The pauses are for containerd, which can miss the kill of a container that ends at once.
	w.cronJob("greedy", template{script: "sleep 3; tail /dev/zero; sleep 3; exit 137", container: "resources: {limits: {memory: 32Mi}},"})
	w.cronJob("untidy", template{script: "head -c 8000000 /dev/zero >/tmp/file; exec sleep 600", container: "resources: {limits: {ephemeral-storage: 1Mi}},"})
	cancelled, drained, deleted := w.begin("cancelled", nil), w.begin("drained", nil), w.begin("deleted", nil)
	slow := w.begin("slow", func(a *executor.Attempt) { a.Timeout = 10 * time.Second })
	greedy, untidy := w.begin("greedy", nil), w.begin("untidy", nil)

	cancelled.awaitOutput("ready")
	cancelled.cancel(errors.New(run.ReasonReplaced))
	drained.awaitOutput("ready")
	w.kubectl("delete", "pod", "--wait=false", "-l", "belfry/run="+drained.Identity.RunID)
	deleted.awaitOutput("ready")
	w.kubectl("delete", "job", "--wait=false", "-l", "belfry/run="+deleted.Identity.RunID)

	cancelled.end(run.StateCancelled, run.ReasonReplaced)
	require.Equal(t, "ready\ntidied\n", cancelled.output())
	drained.end(run.StateLost, run.ReasonEvicted)
	deleted.end(run.StateLost, run.ReasonJobDeleted)
	o := slow.end(run.StateTimedOut, "")
	require.GreaterOrEqual(t, o.EndedAt.Sub(o.StartedAt), slow.Timeout)
	greedy.end(run.StateFailed, run.ReasonOutOfMemory)
	untidy.end(run.StateFailed, run.ReasonEvicted)
	w.awaitNothingLeft()
}

// TestAPIServerGoesAway lets a Job finish while the executor's connections are cut.
func TestAPIServerGoesAway(t *testing.T) {
	w := newWorld(t, false)
	cut, heal := w.proxy()
	w.cronJob("waits", template{script: untilReleased})
	a := w.begin("waits", nil)
	a.awaitOutput("first")
	cut()
	w.release()
	w.kubectl("wait", "--for", "condition=Complete", "--timeout", "2m", "jobs", "--all")
	require.Equal(t, "first\n", a.output())
	heal()
	a.end(run.StateSucceeded, "")
	require.Equal(t, "first\nsecond\n", a.output())
	require.Equal(t, 1, w.starts())
}

// proxy makes the kubeconfig lead through a proxy, whose connections can be cut once.
func (w *world) proxy() (cut, heal func()) {
	server := strings.TrimPrefix(w.kubectl("config", "view", "--minify", "-o", "jsonpath={.clusters[0].cluster.server}"), "https://")
	l, err := new(net.ListenConfig).Listen(w.t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(w.t, err)
	w.t.Cleanup(func() { _ = l.Close() })
	config, err := os.ReadFile(w.kubeconfig)
	require.NoError(w.t, err)
	w.write("kubeconfig", strings.Replace(string(config), server, l.Addr().String(), 1))
	before, cut := context.WithCancel(w.t.Context())
	var healed atomic.Bool
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			life := before
			if healed.Load() {
				life = w.t.Context()
			}
			out, err := new(net.Dialer).DialContext(life, "tcp", server)
			if err != nil {
				_ = in.Close()
				continue
			}
			context.AfterFunc(life, func() { _, _ = in.Close(), out.Close() })
			go func() { _, _ = io.Copy(out, in) }()
			go func() { _, _ = io.Copy(in, out) }()
		}
	}()
	return cut, func() { healed.Store(true) }
}
