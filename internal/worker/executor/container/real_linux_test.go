package container

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/moby/moby/client"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/test/harness/docker"
	"github.com/belfry-cron/belfry/test/harness/executors"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// world is an executor on a real engine, whose registry has an image.
type world struct {
	*Executor
	docker *docker.Engine
	image  string
}

// newWorld returns a world in which no container may be left when the test ends.
func newWorld(t testing.TB, p *policy.Policy) *world {
	d := docker.Start(t)
	w := &world{docker: d, image: d.Registry.Push("tools", v1.Config{Env: []string{"PATH=/bin"}})}
	w.Executor = open(t, Options{ContainerSettings: at(d.Socket), Keychain: d.Registry, KillGrace: executors.Grace}, executor.Host{Name: "w1", Policy: p})
	t.Cleanup(func() { require.Empty(t, d.Containers()) })
	return w
}

func (w *world) shell(script string) executor.Attempt {
	a := attempt(w.image)
	a.Command = []string{"sh", "-c", script}
	return a
}

// hang starts an attempt that does not end by itself, and waits until it runs.
func (w *world) hang(t *testing.T) <-chan run.Outcome {
	a := w.shell("echo ready; sleep 600")
	a.Identity = executor.Identity{Job: "tidy", RunID: "r1", Attempt: 2, Fence: 7}
	ended := make(chan run.Outcome, 1)
	go func() { ended <- w.Run(t.Context(), a, func(string, []byte) {}) }()
	site.Await(t, docker.Patience, "the container", func() bool { return testutil.ToFloat64(w.metrics.running) == 1 })
	return ended
}

func TestRealConformance(t *testing.T) {
	w := newWorld(t, nil)
	executors.TestCommands(t, w.Executor, attempt(w.image), "app")
}

func TestRealMemoryConformance(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	executors.TestMemory(t, w.Executor, attempt(w.image))
}

func TestRealImages(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	registry := w.docker.Registry
	report := attempt(registry.Push("report", v1.Config{
		Entrypoint: []string{"/bin/sh", "-c"}, Cmd: []string{"echo $(id -un) $(pwd) $COLOUR"},
		User: "app", WorkingDir: "/tmp", Env: []string{"PATH=/bin", "COLOUR=red"},
	}))

	w.Prepare(&report.Action)
	w.Prepare(&report.Action)
	site.Await(t, docker.Patience, "the pull before any run", func() bool { return testutil.ToFloat64(w.metrics.pulls) > 0 })
	_, out := runOnce(t, w.Executor, report)
	require.Equal(t, "app /tmp red\n", out, "the image's entry point and settings")
	require.Equal(t, 1, registry.Pulls("report"))

	report.Command, report.WorkingDir = []string{"/bin/busybox", "pwd"}, job.Home
	_, out = runOnce(t, w.Executor, report)
	require.Equal(t, "/home/app\n", out, "a command replaces the entry point")

	o, _ := runOnce(t, w.Executor, attempt(registry.Addr+"/unknown:1"))
	require.Equal(t, run.ReasonImagePull, o.Reason, o)
	require.Contains(t, o.StartFailure, "pulling image "+registry.Addr+"/unknown:1: ")

	anonymous := open(t, Options{ContainerSettings: at(w.docker.Socket), Keychain: authn.NewMultiKeychain()}, executor.Host{Name: "w2"})
	o, _ = runOnce(t, anonymous, w.shell("true"))
	require.Equal(t, run.ReasonImagePull, o.Reason, o)

	o, _ = runOnce(t, w.Executor, attempt(w.image))
	require.Contains(t, strings.ToLower(o.StartFailure), "no command", "neither a command nor an entry point")
}

func TestRealLimits(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	w.o.Resources = job.Resources{Memory: 32 * job.MiB, Disk: job.MiB}
	for script, want := range map[string]string{
		"head -c 200000000 /dev/zero | /bin/tail -c 200000000 >/dev/null; sleep 1": run.ReasonOutOfMemory,
		"exec /bin/head -c 2000000 /dev/zero >/tmp/large":                          run.ReasonFileTooLarge,
		"/bin/head -c 2000000 /dev/zero >/tmp/large; true":                         run.ReasonFileTooLarge,
	} {
		o, out := runOnce(t, w.Executor, w.shell(script))
		require.Equal(t, run.StateFailed, o.State, "%s: %s", script, out)
		require.Equal(t, want, o.Reason, "%s: %+v", script, o)
	}
	forks := w.shell("for i in $(busybox seq 30); do sleep 600 & done")
	forks.Resources.Pids = 20
	_, out := runOnce(t, w.Executor, forks)
	require.Contains(t, out, "can't fork")
	_, out = runOnce(t, w.Executor, w.shell("grep NoNewPrivs /proc/self/status"))
	require.Equal(t, "NoNewPrivs:\t1\n", out)
}

func TestRealVolumesAndNetworks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "note"), []byte("from the host\n"), 0o644))
	w := newWorld(t, &policy.Policy{
		Networks: []string{"bridge", "no-such-network"},
		Volumes: map[string]policy.Volume{
			"notes": {Source: dir, Target: "/notes", ReadOnly: true}, "cache": {Source: "cache-1", Target: "/cache"},
			"no-folder": {Source: dir + "/missing", Target: "/a"}, "no-volume": {Source: "cahce-1", Target: "/a"},
		},
	})
	_, err := w.docker.Client.VolumeCreate(t.Context(), client.VolumeCreateOptions{Name: "cache-1"})
	require.NoError(t, err)
	with := func(script, network string, volumes ...string) (run.Outcome, string) {
		a := w.shell(script)
		a.Network, a.Volumes = network, volumes
		return runOnce(t, w.Executor, a)
	}

	_, out := with("cat /notes/note >/cache/copy; echo >/notes/note", "", "notes", "cache")
	require.Contains(t, out, "Read-only file system")
	_, out = with("cat /cache/copy; grep -c eth0 /proc/net/dev", "", "cache")
	require.Equal(t, "from the host\n0\n", out)
	_, out = with("grep -c eth0 /proc/net/dev", "bridge")
	require.Equal(t, "1\n", out)

	o, _ := with("true", "", "no-folder")
	require.Contains(t, o.StartFailure, dir+"/missing")
	o, _ = with("true", "", "no-volume")
	require.Contains(t, o.StartFailure, `has no volume "cahce-1"`)
	o, _ = with("true", "no-such-network")
	require.Contains(t, o.StartFailure, "no-such-network")
}

func TestRealEngineGoesAway(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	ended := w.hang(t)
	w.docker.Kill()
	o := <-ended
	require.Equal(t, run.StateLost, o.State, o)
	require.Equal(t, run.ReasonEngineLost, o.Reason)
	o, _ = runOnce(t, w.Executor, w.shell("true"))
	require.Contains(t, o.StartFailure, "the container engine at "+w.docker.Socket+" does not answer")
	require.Equal(t, run.ReasonUnhealthy, o.Reason)
	site.Await(t, docker.Patience, "the metric", func() bool { return testutil.ToFloat64(w.metrics.up) == 0 })

	w.docker.Restart()
	site.Await(t, docker.Patience, "the recovery", func() bool { return w.Health() == nil })
	require.Empty(t, w.docker.Containers(), "the next attempt must not run beside the last")
	o, _ = runOnce(t, w.Executor, w.shell("true"))
	require.Equal(t, run.StateSucceeded, o.State, o)
}

func TestRealInterruptions(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	if os.Getenv(docker.Variable) == "podman" {
		t.Skip("SKIPPED: this test needs the events of Docker")
	}
	a := w.shell(executors.ExitsCleanlyOnSignal)
	executors.TestInterruption(t, w.Executor, a, run.ReasonInterrupted, func() {
		_, err := w.docker.Client.ContainerStop(t.Context(), w.docker.Containers()[0].ID, client.ContainerStopOptions{})
		require.NoError(t, err)
	})
	executors.TestInterruption(t, w.Executor, a, run.ReasonInterrupted, func() {
		_, err := w.docker.Client.ContainerRemove(t.Context(), w.docker.Containers()[0].ID, client.ContainerRemoveOptions{Force: true})
		require.NoError(t, err)
	})
	executors.TestInterruption(t, w.Executor, a, run.ReasonEngineLost, w.docker.Stop)
	w.docker.Restart()
	site.Await(t, docker.Patience, "the recovery", func() bool { return w.Health() == nil })
}

func TestRealOutage(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	executors.TestOutage(t, w.Executor, w.shell("echo done"), w.docker.Stop, w.docker.Restart)
}

func TestRealSweepsSpareOthers(t *testing.T) {
	t.Parallel()
	w := newWorld(t, nil)
	ended := w.hang(t)
	other := open(t, Options{ContainerSettings: at(w.docker.Socket)}, executor.Host{Name: "w2"})
	for _, namesake := range []executor.Host{{Name: "w1", Installation: "other"}, {Name: "w1", DataDir: "/copy"}} {
		open(t, Options{ContainerSettings: at(w.docker.Socket)}, namesake)
	}
	require.NoError(t, Cleanup(t.Context(), other.CleanupArgument()))
	require.NoError(t, w.sweep(t.Context(), labelInstance, w.instance))
	containers := w.docker.Containers()
	require.Len(t, containers, 1)
	require.Subset(t, containers[0].Labels, map[string]string{
		"belfry.worker": "w1", "belfry.job": "tidy", "belfry.run": "r1", "belfry.attempt": "2", "belfry.fence": "7",
	})

	var keepers sync.WaitGroup // as in `up`, which has a keeper for each cluster
	errs := make([]error, 2)
	for i := range errs {
		keepers.Go(func() { errs[i] = Cleanup(t.Context(), w.CleanupArgument()) })
	}
	keepers.Wait()
	require.Equal(t, []error{nil, nil}, errs)
	require.Empty(t, w.docker.Containers())
	require.NotEqual(t, run.StateSucceeded, (<-ended).State)
}

// BenchmarkRun takes turns between Run and `docker run --rm`, with the same init, network and log driver.
func BenchmarkRun(b *testing.B) {
	w := newWorld(b, nil)
	a, config := w.shell("echo done"), w.docker.Registry.Login()
	_, err := w.awaitImage(b.Context(), w.image)
	require.NoError(b, err)
	var belfry, bare []float64
	for b.Loop() {
		begin := time.Now()
		_, out := runOnce(b, w.Executor, a)
		belfry = append(belfry, time.Since(begin).Seconds())
		require.Equal(b, "done\n", out)

		cmd := exec.Command("docker", "--config", config, "--host", "unix://"+w.docker.Socket, "run", "--rm", "--pull", "never",
			"--init", "--network", "none", "--log-driver", "none", w.image, "sh", "-c", "echo done")
		cmd.Env = []string{}
		begin = time.Now()
		text, err := cmd.CombinedOutput()
		bare = append(bare, time.Since(begin).Seconds())
		require.NoError(b, err, "%s", text)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(site.Median(belfry)*1000, "median-ms")
	b.ReportMetric(site.Median(bare)*1000, "docker-run-median-ms")
	b.ReportMetric(site.Median(belfry)/site.Median(bare), "ratio")
}
