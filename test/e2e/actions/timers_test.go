package actions

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/test/harness/faults"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
)

// TestTimersOnRealKafka sets 100,000 timers in transactions, replaces a third and cancels a third, while
// workers, schedulers and a broker are killed and frozen.
func TestTimersOnRealKafka(t *testing.T) {
	if os.Getenv("BELFRY_TEST_ACTIONS") == "" {
		t.Skip("SKIPPED: make test-actions starts three brokers")
	}
	brokers := kafkatest.Run(t, kafkatest.Options{Version: os.Getenv("BELFRY_TEST_ACTIONS"), Brokers: 3})
	dir := t.TempDir()
	w := newWorld(t, dir, kafka.Options{Brokers: brokers.Brokers()}, 0, 0)
	policy := filepath.Join(dir, "policy.yaml")
	require.NoError(t, os.WriteFile(policy, []byte("topics: [billing.*]\n"), 0o600))
	scenario := faults.Start(t, w.Installation, brokers, "--policy", policy)
	w.belfry("topics", "create", "--topic", ticks, "--partitions", "3", "--replication", "3")
	w.belfry("topics", "create", "--clusters", w.Cluster, "--timers")
	file := "jobs:\n"
	for i := range timerJobs {
		file += fmt.Sprintf("  - {name: expire-%d, timers: {}, params: {version: {type: string}}, kafka: {topic: %s}}\n", i, ticks)
	}
	require.NoError(t, w.Apply(t.Context(), "jobs.yaml", file))
	w.from = time.Now().Add(45 * time.Second).Truncate(time.Second)
	standing := w.setTimers(100_000)
	require.True(t, time.Now().Before(w.from), "the test is invalid: some cancels came after their times")
	scenario.Inject(w.from, w.midTransaction)
	w.awaitMessages(len(standing))
	scenario.Leave()

	require.NoError(t, fetch.ReadAll(t.Context(), w.Kafka, ticks, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		want, stands := standing[string(r.Key)]
		require.True(t, stands, "%s was cancelled, or has fired before", r.Key)
		require.False(t, r.Timestamp.Before(want.At), "%s is early", r.Key)
		require.Contains(t, string(r.Value), want.Params["version"])
		delete(standing, string(r.Key))
		return nil
	}))
	require.Empty(t, standing)
}

const timerJobs = 4

// setTimers returns the requests that stand, by key. Some of its transactions abort.
func (w *world) setTimers(n int) map[string]run.TimerRequest {
	const batch = 10_000
	cl, err := txn.NewClient(w.Kafka, "shop", kgo.TransactionTimeout(time.Minute))
	require.NoError(w.t, err)
	defer cl.Close()
	standing := map[string]run.TimerRequest{}
	for from := 0; from < n; from += batch {
		var sets, changes, aborted []run.TimerRequest
		for i := from; i < from+batch; i++ {
			r := run.TimerRequest{
				Job: fmt.Sprint("expire-", i%timerJobs), Type: run.TimerSet, Key: fmt.Sprint("order-", i),
				At: w.from.Add(time.Duration(i*faults.Seconds*1000/n) * time.Millisecond), Params: map[string]string{"version": "first"},
			}
			cancel := run.TimerRequest{Job: r.Job, Type: run.TimerCancel, Key: r.Key}
			switch sets = append(sets, r); i % 3 {
			case 0:
				standing[r.Key], aborted = r, append(aborted, cancel)
			case 1:
				r.At, r.Params = r.At.Add(5*time.Second), map[string]string{"version": "second"}
				standing[r.Key], changes = r, append(changes, r)
			default:
				changes = append(changes, cancel)
			}
		}
		w.transact(cl, sets, kgo.TryCommit)
		w.transact(cl, aborted, kgo.TryAbort)
		w.transact(cl, changes, kgo.TryCommit)
	}
	return standing
}

func (w *world) transact(cl *kgo.Client, requests []run.TimerRequest, end kgo.TransactionEndTry) {
	var records []*kgo.Record
	for _, r := range requests {
		value, err := topic.EncodeTimerRequest(r)
		require.NoError(w.t, err)
		records = append(records, &kgo.Record{Topic: topic.Names{Prefix: topic.DefaultPrefix}.Timers(), Value: value})
	}
	require.NoError(w.t, cl.BeginTransaction())
	require.NoError(w.t, cl.ProduceSync(w.t.Context(), records...).FirstErr())
	require.NoError(w.t, cl.EndTransaction(w.t.Context(), end))
}

// awaitMessages returns a few seconds after n messages are committed, or when no more come.
func (w *world) awaitMessages(n int) {
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	idle := time.AfterFunc(patience, cancel)
	defer idle.Stop()
	require.ErrorIs(w.t, fetch.Follow(ctx, w.Kafka, ticks, nil, fetch.ReadCommitted, func(*kgo.Record) error {
		if n--; n == 0 {
			w.t.Logf("the last message came after %s", time.Since(w.from))
			idle.Reset(5 * time.Second)
		} else if n > 0 {
			idle.Reset(patience)
		}
		return nil
	}), context.Canceled)
}
