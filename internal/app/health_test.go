package app

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// patience is how long a test waits for a condition.
const patience = time.Minute

// askReady returns the status and the answer of /readyz.
func askReady(t *testing.T, addr string) (status int, answer readiness.Answer) {
	t.Helper()
	resp, err := http.Get("http://" + addr + "/readyz")
	if err != nil {
		return 0, answer
	}
	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.NoError(t, json.Unmarshal(body, &answer), "%s", body)
	require.Equal(t, "application/json", resp.Header.Get("Content-Type"))
	require.Equal(t, answer.Ready, resp.StatusCode == http.StatusOK)
	require.Equal(t, answer.Ready, len(answer.Reasons) == 0)
	return resp.StatusCode, answer
}

// awaitReady waits until /readyz answers with the status, and returns the
// reasons.
func awaitReady(t *testing.T, addr string, want int) []readiness.Reason {
	t.Helper()
	var last readiness.Answer
	require.Eventually(t, func() bool {
		status, answer := askReady(t, addr)
		last = answer
		return status == want
	}, patience, 50*time.Millisecond, "%s", addr)
	return last.Reasons
}

func requireHealthy(t *testing.T, addr string) {
	t.Helper()
	resp, err := http.Get("http://" + addr + "/healthz")
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, http.StatusOK, resp.StatusCode)
}

// diskBroker is a broker that can be killed and started again with the same
// data.
type diskBroker struct {
	*kfake.Cluster
	dir, addr string
}

func (b *diskBroker) start(t *testing.T) {
	t.Helper()
	var err error
	b.Cluster, err = kfake.NewCluster(kfake.NumBrokers(1), kfake.SleepOutOfOrder(), kfake.DataDir(b.dir),
		kfake.ListenFn(func(network, _ string) (net.Listener, error) { return net.Listen(network, b.addr) }))
	require.NoError(t, err)
}

// TestReadyzFollowsTheState checks that a scheduler and a worker are not ready
// while they wait for Kafka, ready once they work, not ready while Kafka is
// down, and ready again when it is back. /healthz must succeed all the time.
func TestReadyzFollowsTheState(t *testing.T) {
	broker := &diskBroker{dir: t.TempDir(), addr: site.FreeAddress(t)}
	node := func(name string) process.Options {
		return process.Options{
			Name: name, Kafka: kafka.Options{Brokers: []string{broker.addr}}, Wait: patience,
			Names: topic.Names{Prefix: topic.DefaultPrefix}, CreateTopics: true, Shards: 2,
			MetricsAddr: site.FreeAddress(t), Registry: prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler),
		}
	}
	scheduler, worker := node("s"), node("w")
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 2)
	go func() {
		ended <- Scheduler(ctx, SchedulerOptions{Process: scheduler, Clusters: []string{"cluster-a"}, Lead: 5 * time.Second})
	}()
	go func() {
		ended <- Worker(ctx, WorkerOptions{
			Process: worker, Cluster: "cluster-a", Queues: []run.Queue{run.QueueRuns, run.QueueRetries}, Slots: 1, RetrySlots: 1,
		})
	}()
	both := []process.Options{scheduler, worker}
	for _, n := range both {
		reasons := awaitReady(t, n.MetricsAddr, http.StatusServiceUnavailable)
		require.Equal(t, readiness.Starting, reasons[0].Code)
		require.Equal(t, n.Name, reasons[0].Of)
		require.WithinDuration(t, time.Now(), reasons[0].Since, patience)
		requireHealthy(t, n.MetricsAddr)
	}

	broker.start(t)
	for _, n := range both {
		require.Empty(t, awaitReady(t, n.MetricsAddr, http.StatusOK))
	}
	broker.Close()
	killed := time.Now()
	for _, n := range both {
		reasons := awaitReady(t, n.MetricsAddr, http.StatusServiceUnavailable)
		require.Equal(t, readiness.KafkaSilent, reasons[0].Code)
		require.Contains(t, reasons[0].Detail, "not acknowledged a heartbeat for")
		require.WithinDuration(t, killed, reasons[0].Since, readiness.GracePeriod)
		requireHealthy(t, n.MetricsAddr)
	}
	require.Less(t, time.Since(killed), 3*readiness.GracePeriod)

	broker.start(t)
	for _, n := range both {
		require.Empty(t, awaitReady(t, n.MetricsAddr, http.StatusOK))
	}
	stop()
	for range both {
		require.NoError(t, <-ended)
	}
	broker.Close()
}
