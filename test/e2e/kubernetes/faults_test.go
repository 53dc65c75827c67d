package kubernetes

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// rateVariable says how many jobs are due each second. Without it, the test measures the machine.
const rateVariable = "KUBERNETES_RATE"

// chooseRate returns how many jobs are due each second. The node, three brokers and all members share
// the machine with them. If they fill it, a replaced pod takes minutes to become ready.
func chooseRate(t *testing.T) int {
	const lowest, highest, shellsPerJob = 5, 100, 120
	if text := os.Getenv(rateVariable); text != "" {
		rate, err := strconv.Atoi(text)
		require.NoError(t, err)
		return rate
	}
	shells, err := site.ShellsPerSecond(t.Context())
	require.NoError(t, err)
	rate := min(highest, max(lowest, int(shells/shellsPerJob)))
	t.Logf("the machine runs %.0f shells a second, so %d jobs are due each second", shells, rate)
	return rate
}

const (
	// undisturbed is how long the load goes on before the first fault.
	undisturbed = 30 * time.Second
	// afterwards is how long after a fault its effects last.
	afterwards = 10 * time.Second
)

// TestFaultsLoseNothing does to pods what Kubernetes does to them, under load. The
// judge of test/faults/soak finds each due time run once.
func TestFaultsLoseNothing(t *testing.T) {
	rate := chooseRate(t)
	jobs := site.NewJobFile("/journal/lines")
	for i := range rate {
		jobs.Add(fmt.Sprintf("tick-%d", i), "* * * * * *", "", 0, "jitter: 1s, on_lost: retry, catch_up: {policy: all, window: 1h}")
	}
	jobs.Add("slow", "*/5 * * * * *", "sleep 3", 0, "on_lost: retry")
	jobs.Add("flaky", "*/5 * * * * *", "[ $BELFRY_ATTEMPT -gt 1 ] || { note end 1; exit 1; }", 0, "retries: 3, retry_backoff: {initial: 1s}")
	w := newWorld(t, jobs.String())

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	go w.follow(ctx)
	site.Await(t, 2*time.Minute, "ten seconds of runs", func() bool {
		ended := w.Progress(time.Now()).Ended
		return ended > 10*rate
	})

	from := time.Now().UTC().Round(0)
	site.Until(t, from.Add(undisturbed))
	w.requireWithinRequests()
	faults := []check.Fault{
		w.fault("delete a scheduler", func() { w.remake("scheduler") }),
		w.fault("delete a worker", func() { w.remake("worker-a") }),
		w.fault("delete a broker", func() { w.kubectl("delete", "pod", "-n", "kafka", "kafka-1") }),
		w.fault("evict a scheduler", w.evict),
		w.fault("a worker without memory", w.exhaust),
		w.fault("upgrade Belfry", func() { w.deployBelfry("--set", "image.tag=next") }),
		w.fault("upgrade Kafka", func() { w.deployKafka("--set", "image.tag=next") }),
	}
	until := time.Now().UTC().Round(0)
	require.NoError(t, w.Settle(t.Context(), until, 5*time.Minute))
	stop()
	w.leave()

	e := w.evidence(from, until)
	e.Faults = faults
	e.Limits.MinStarts = rate * int(until.Sub(from)/time.Second) / 2
	report, err := check.Judge(e)
	require.NoError(t, err)
	t.Log("\n" + lateness(&e))
	require.Equal(t, check.Pass, report.Verdict, report.String())
	t.Log(report)
}

// fault does one, waits until all is as before, and returns when that was.
func (w *world) fault(name string, do func()) check.Fault {
	f := check.Fault{Name: name, From: time.Now().UTC().Round(0), Landed: true}
	do()
	w.awaitReady()
	f.Until = time.Now().UTC().Round(0).Add(afterwards)
	w.t.Logf("%s: all ready after %.0f s", name, f.Until.Sub(f.From).Seconds()-afterwards.Seconds())
	site.Until(w.t, f.Until)
	return f
}

// remake deletes a pod, which Kubernetes makes again.
func (w *world) remake(component string) {
	w.kubectl("delete", "pod", "-n", "belfry", w.pods(component)[0].Metadata.Name)
}

// evict evicts a scheduler. The other one is protected meanwhile.
func (w *world) evict() {
	pods := w.pods("scheduler")
	require.Len(w.t, pods, 2)
	ask := func(name string) (string, error) {
		cmd := exec.CommandContext(w.t.Context(), "kubectl", "create", "-f", "-", "--raw", "/api/v1/namespaces/belfry/pods/"+name+"/eviction")
		cmd.Stdin = strings.NewReader(fmt.Sprintf(`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q, "namespace": "belfry"}}`, name))
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := ask(pods[0].Metadata.Name)
	require.NoError(w.t, err, out)
	out, err = ask(pods[1].Metadata.Name)
	require.Error(w.t, err)
	require.Contains(w.t, out, "disruption budget")
}

// exhaust has commands in a worker's container use up its memory, many that are each
// smaller than the worker, so that the kernel kills the worker.
func (w *world) exhaust() {
	name := w.pods("worker-a")[0].Metadata.Name
	out, err := exec.CommandContext(w.t.Context(), "kubectl", "exec", "-n", "belfry", name, "--", "sh", "-c",
		"for i in $(seq 300); do (head -c 5000000 /dev/zero; sleep 60) | tail -n 1 >/dev/null & done; wait").CombinedOutput()
	require.Error(w.t, err, "the container has ended, and the shell with it: %s", out)
	site.Await(w.t, time.Minute, "the killed container", func() bool {
		for _, p := range w.pods("worker-a") {
			for _, c := range p.Status.ContainerStatuses {
				if p.Metadata.Name == name && c.LastState.Terminated.Reason == "OOMKilled" {
					return true
				}
			}
		}
		return false
	})
}

// lateness tells of each stretch how late its runs started.
func lateness(e *check.Evidence) string {
	var b strings.Builder
	starts := site.Starts(e, nil)
	show := func(name string, from, until time.Time) {
		var late []time.Duration
		for _, s := range site.Between(starts, from, until) {
			late = append(late, s.Late)
		}
		slices.Sort(late)
		if len(late) > 0 {
			_, _ = fmt.Fprintf(&b, "%-24s %4.0f s, %5d starts, late by %5.2f s (median), %5.2f s (p99), %5.2f s (worst)\n", name, until.Sub(from).Seconds(),
				len(late), late[len(late)/2].Seconds(), late[len(late)*99/100].Seconds(), late[len(late)-1].Seconds())
		}
	}
	show("undisturbed", e.From, e.Faults[0].From)
	for _, f := range e.Faults {
		show(f.Name, f.From, f.Until)
	}
	return b.String()
}
