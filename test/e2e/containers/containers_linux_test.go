package containers

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
	"github.com/belfry-cron/belfry/test/harness/docker"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// note is how each container begins: it writes its job, run, attempt and due time to a volume.
const note = "echo $BELFRY_JOB $BELFRY_RUN_ID $BELFRY_ATTEMPT $BELFRY_DUE >>/shared/starts; "

// world is an engine, and the settings with which Belfry's workers use it.
type world struct {
	*site.Installation
	t      *testing.T
	docker *docker.Engine
	image  string
}

func newWorld(t *testing.T, brokers ...string) *world {
	t.Parallel()
	d, dir := docker.Start(t), t.TempDir()
	bin, err := site.Binary(t.Context(), dir)
	require.NoError(t, err)
	i, err := site.NewInstallation(dir, bin, kafka.Options{Brokers: brokers}, "test.")
	require.NoError(t, err)
	w := &world{Installation: i, t: t, docker: d, image: d.Registry.Push("tools", v1.Config{
		Env: []string{"PATH=/bin"}, Entrypoint: []string{"/bin/sh", "-c", note + "sleep 600"},
	})}
	policy := w.write("policy.yaml", fmt.Sprintf("volumes: {shared: {source: %q, target: /shared}}", dir))
	w.write("token", "hush-hush")
	i.Env = append(i.Env, "DOCKER_CONFIG="+d.Registry.Login(), "BELFRY_CONTAINER_SOCKET="+d.Socket, "BELFRY_POLICY="+policy,
		"BELFRY_SECRETS_DIR="+dir, "BELFRY_CLUSTER="+i.Cluster, "BELFRY_DRAIN=1s")
	t.Cleanup(func() {
		i.Stop()
		site.ShowLogsIfFailed(t, dir)
	})
	return w
}

func (w *world) write(name, text string) string {
	path := filepath.Join(w.Dir, name)
	require.NoError(w.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// jobs returns a job file whose jobs run in containers.
func (w *world) jobs(lines ...string) string {
	text := "jobs:\n"
	for _, line := range lines {
		text += fmt.Sprintf("  - {cluster: %s, isolation: container, image: %q, volumes: [shared], %s}\n", w.Cluster, w.image, line)
	}
	return text
}

func (w *world) run(args ...string) string {
	out, err := w.Run(w.t.Context(), args...)
	require.NoError(w.t, err)
	return out
}

func (w *world) await(what string, ok func() bool) {
	w.t.Helper()
	site.Await(w.t, 2*docker.Patience, what, ok)
}

// starts returns the notes of a job's containers.
func (w *world) starts(job string) []string {
	text, _ := os.ReadFile(filepath.Join(w.Dir, "starts")) // missing before the first
	return slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return !strings.HasPrefix(line, job+" ") })
}

// containersOf counts the containers of a worker.
func (w *world) containersOf(worker string) (n int) {
	for _, c := range w.docker.Containers() {
		if c.Labels["belfry.worker"] == worker {
			n++
		}
	}
	return n
}

// hasRecord reports whether a topic has a record for which found returns true.
func (w *world) hasRecord(name string, found func(value []byte) bool) (yes bool) {
	require.NoError(w.t, fetch.ReadAll(w.t.Context(), w.Kafka, name, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		yes = yes || found(r.Value)
		return nil
	}))
	return yes
}

// event waits for an event.
func (w *world) event(what string, found func(*run.Event) bool) {
	w.t.Helper()
	w.await(what, func() bool {
		return w.hasRecord(w.Names.Events(), func(value []byte) bool {
			ev, err := topic.DecodeEvent(value)
			return err == nil && found(&ev)
		})
	})
}

// newCluster returns a world with a broker and a scheduler.
func newCluster(t *testing.T) *world {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SleepOutOfOrder(),
		kfake.BrokerConfigs(map[string]string{"group.initial.rebalance.delay.ms": "0"}))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	w := newWorld(t, broker.ListenAddrs()...)
	w.run("topics", "create", "--clusters", w.Cluster, "--shards", "2")
	require.NoError(t, w.StartMember("scheduler", "scheduler"))
	return w
}

// worker starts a worker, and returns its name, which is unique on this host.
func (w *world) worker(name string) string {
	name = fmt.Sprintf("worker-%s-%d", name, os.Getpid())
	require.NoError(w.t, w.StartMember(name, "worker"))
	return name
}

func TestKilledWorker(t *testing.T) {
	w := newCluster(t)
	name := w.worker("killed")
	require.NoError(t, w.Apply(t.Context(), "jobs.yaml", w.jobs(
		"name: long, on_lost: fail",
		`name: secret, command: "echo token $TOKEN", env: {TOKEN: {secret: token}}`)))
	w.run("run", "secret")
	w.event("the masked secret", func(ev *run.Event) bool { return ev.Outcome != nil && ev.Outcome.Tail == "token ***\n" })

	w.run("run", "long")
	w.await("the container", func() bool { return len(w.starts("long")) == 1 })
	w.Members[name].Kill()
	w.await("the keeper's heartbeat", func() bool {
		return w.hasRecord(w.Names.Members(), func(value []byte) bool {
			b, err := topic.DecodeHeartbeat(value)
			return err == nil && b.Died
		})
	})
	require.Empty(t, w.docker.Containers())

	w.worker("killed")
	w.event("the loss", func(ev *run.Event) bool { return ev.Job == "long" && ev.Type == run.EventLost })
	w.run("run", "long")
	w.await("the next container", func() bool { return len(w.starts("long")) == 2 })
	require.NoError(t, w.Members[name].Freeze()) // or it would replace its keeper
	w.await("the freeze", w.Members[name].Frozen)
	for _, pid := range keeper.Children(w.Members[name].Pid()) {
		require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
	}
	w.Members[name].Kill()
	require.Equal(t, 1, w.containersOf(name), "the keeper has died too")
	w.worker("killed")
	w.await("the next start to remove it", func() bool { return w.containersOf(name) == 0 })
}

func TestOutputsReachADependant(t *testing.T) {
	w := newCluster(t)
	w.worker("outputs")
	require.NoError(t, w.Apply(t.Context(), "jobs.yaml", w.jobs(
		`name: dump, outputs: [url], user: "65534", command: "echo 'url=s3://é?a=$(id) b' >>$BELFRY_OUTPUT"`,
		`name: load, needs: [dump], command: 'echo "$BELFRY_NEEDS_DUMP_URL"'`)))
	w.run("run", "dump", "--downstream")
	w.event("the output in the dependant", func(ev *run.Event) bool {
		return ev.Job == "load" && ev.Outcome != nil && ev.Outcome.Tail == "s3://é?a=$(id) b\n"
	})
}

func TestFrozenWorker(t *testing.T) {
	w := newCluster(t)
	frozen := w.worker("frozen")
	require.NoError(t, w.Apply(t.Context(), "jobs.yaml", w.jobs(
		fmt.Sprintf("name: long, on_lost: retry, command: %q", note+"[ $BELFRY_ATTEMPT = 2 ] || sleep 600"),
		fmt.Sprintf(`name: tick, schedule: "*/3 * * * * *", seconds: true, overlap: allow, on_lost: retry, command: %q`, note))))
	w.run("run", "long")
	w.await("the containers", func() bool { return len(w.starts("long")) == 1 && len(w.starts("tick")) > 0 })
	other := w.worker("other")
	require.NoError(t, w.Members[frozen].Freeze())
	w.await("the second attempt", func() bool { return len(w.starts("long")) == 2 })
	require.NoError(t, w.Members[frozen].Thaw())
	w.await("the first attempt to be stopped", func() bool { return w.containersOf(frozen) == 0 })
	thawed := len(w.starts("tick"))
	w.await("further runs", func() bool { return len(w.starts("tick")) > thawed+1 })

	require.NoError(t, w.Leave([]string{frozen, other}))
	require.Empty(t, w.docker.Containers())
	starts := slices.Sorted(slices.Values(append(w.starts("long"), w.starts("tick")...)))
	require.Equal(t, starts, slices.Compact(slices.Clone(starts)), "an attempt had two containers")
}

// TestKilledUp also shows that the image is pulled while the run is staged.
func TestKilledUp(t *testing.T) {
	w := newWorld(t)
	due := time.Now().UTC().Add(20 * time.Second)
	jobs := w.write("jobs.yaml", w.jobs(fmt.Sprintf(`name: long, schedule: "%d * * * * *", seconds: true`, due.Second())))
	up, err := w.Up("--dir", filepath.Join(w.Dir, "data"), "--jobs", jobs, "--http", "", "--lead", "10s",
		"--listen", "127.0.0.1:"+strconv.Itoa(site.FreePort(t)))
	require.NoError(t, err)
	w.await("the pull", func() bool { return w.docker.Registry.Pulls("tools") == 1 })
	pulled := time.Now()
	w.await("the container", func() bool { return len(w.starts("long")) == 1 })
	due, err = time.Parse(time.RFC3339, strings.Fields(w.starts("long")[0])[3])
	require.NoError(t, err)
	require.True(t, pulled.Before(due), "pulled at %s for %s", pulled, due)

	up.Kill()
	w.await("the keepers to remove it", func() bool { return len(w.docker.Containers()) == 0 })
}

func TestTryLeavesNoContainer(t *testing.T) {
	w := newWorld(t)
	jobs := w.write("jobs.yaml", w.jobs("name: long", `name: secret, command: "echo token $TOKEN", env: {TOKEN: {secret: token}}`))
	require.Contains(t, w.run("try", "secret", "-f", jobs), "token ***\n")
	require.Empty(t, w.docker.Containers())

	try, err := w.Try("long", "-f", jobs)
	require.NoError(t, err)
	w.await("the container", func() bool { return len(w.starts("long")) == 1 })
	try.Kill()
	w.await("the keeper to remove it", func() bool { return len(w.docker.Containers()) == 0 })
}
