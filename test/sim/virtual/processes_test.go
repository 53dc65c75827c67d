//go:build synctests

package virtual

import (
	"context"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/app/httpserver"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/core/egress"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/scheduler"
	"github.com/belfry-cron/belfry/internal/scheduler/hostclock"
	"github.com/belfry-cron/belfry/internal/server/notify"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/message"
)

const (
	// The addresses of the server and of the target of its notices, on the network in memory.
	serverAddress = "localhost:8080"
	targetAddress = "localhost:8081"

	// spareCluster has no jobs. Schedulers create its topics when they start.
	spareCluster = "spare"

	// restartDelay is how long the service manager waits before it starts a process again.
	restartDelay = 2 * time.Second
)

// boot starts a process behind the relay. If the process exits, it is started again, as by a service manager.
func (t *trial) boot(name string) {
	t.launch(name, t.relay.dialer(name), func(ctx context.Context, m *member, k kafka.Options) error {
		for {
			err := t.runProcess(ctx, m, k)
			if ctx.Err() != nil {
				t.log.Info("stopped", "process", name, "error", err)
				return nil
			}
			t.exits.Add(1)
			t.t.Logf("%s %s exited: %v", clock(time.Now()), name, err)
			t.pass(restartDelay)
		}
	})
}

// runProcess runs what "belfry scheduler", "belfry worker" or "belfry server" runs.
func (t *trial) runProcess(ctx context.Context, m *member, k kafka.Options) error {
	k.Log = t.log.With("process", m.name)
	node := process.Options{
		Name: m.name, Kafka: k, Names: t.names, Wait: time.Minute, CreateTopics: true,
		Registry: prometheus.NewRegistry(), Log: k.Log,
	}
	switch role, _, _ := strings.Cut(m.name, "-"); role {
	case "scheduler":
		return app.Scheduler(ctx, app.SchedulerOptions{
			Process: node, Clusters: []string{cluster, spareCluster}, Lead: scheduler.DefaultLead, Machine: new(hostclock.Machine),
		})
	case "worker":
		node.Drivers = executor.Drivers{
			job.KindKafka: {Open: message.Open},
			job.KindExec: {Open: func(context.Context, executor.Host) (executor.Executor, error) {
				return &commands{world: t.world, member: m, output: "done\n"}, nil
			}},
		}
		return app.Worker(ctx, app.WorkerOptions{
			Process: node, Cluster: cluster, Queues: []run.Queue{run.QueueRuns, run.QueueRetries}, Slots: t.slots, RetrySlots: t.retrySlots, Drain: 3 * time.Second,
			Commands:       app.Commands{Rules: app.Rules{Policy: &policy.Policy{Topics: []string{messageTopic}}}},
			MemoryPressure: func() float64 { return float64(t.memoryPressure.Load()) },
		})
	}
	target := notify.Target{Name: noticeTarget, Kind: notify.KindWebhook, URL: &url.URL{Scheme: "http", Host: targetAddress}}
	return app.Server(ctx, app.ServerOptions{
		Process: node, Data: t.data, OnServe: func(string) {},
		HTTP: httpserver.Options{Addr: serverAddress, Listen: t.listen, Hooks: filepath.Join(t.data, "hooks.yaml")},
		Notices: &notify.Settings{
			Targets: map[string]notify.Target{noticeTarget: target}, Allowed: egress.List{Hosts: []string{"localhost"}}, Dialer: t.network.DialContext,
		},
	})
}

// listen listens on the network in memory. Its connections get an IP address, because the server
// refuses clients without one.
func (t *trial) listen(network, address string) (net.Listener, error) {
	l, err := t.network.Listen(network, address)
	return loopbackListener{l}, err
}

type loopbackListener struct{ net.Listener }

func (l loopbackListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return loopbackConn{c}, err
}

type loopbackConn struct{ net.Conn }

func (loopbackConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv6loopback} }

// writeHooks defines the server's incoming webhook.
func (t *trial) writeHooks() {
	for name, content := range map[string]string{
		"hooks.yaml": "hooks: {push: {job: " + hookJob + ", scheme: token, secret_file: secret, params: {n: /n}}}",
		"secret":     hookSecret,
	} {
		require.NoError(t.t, os.WriteFile(filepath.Join(t.data, name), []byte(content), 0o600))
	}
}

// crash kills processes and starts them again.
func (t *trial) crash(names ...string) {
	for _, name := range names {
		t.log.Info("kill", "process", name)
		t.kill(t.members[name])
		t.boot(name)
	}
}

// restart stops a process and starts it again.
func (t *trial) restart(name string) {
	t.log.Info("stop", "process", name)
	t.stop(t.members[name])
	t.boot(name)
}
