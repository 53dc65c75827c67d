package worker_test

import (
	"io"
	"log/slog"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/message"
)

// TestMessageIsReportedOnce checks who writes `finished`: the executor after a success, the
// worker after a failure, and nobody after a commit whose outcome is unknown.
func TestMessageIsReportedOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		require.NoError(t, w.broker.CreateTopic("ticks", 1, nil))
		e, err := message.Open(t.Context(), executor.Host{
			Name: "w1", Up: true, Kafka: w.kafka, Names: w.names, Registry: prometheus.NewRegistry(), Log: slog.New(slog.DiscardHandler),
		})
		require.NoError(t, err)
		defer func() { require.NoError(t, e.(io.Closer).Close()) }()
		stop := w.start(newScript(), func(o *worker.Options) { o.Executors[job.KindKafka] = e })
		defer stop()
		send := func(name, to string) run.Run {
			r := newRun(name, 0)
			r.Action = job.Action{Kafka: &job.Message{Topic: to, Value: name}}
			w.stage(r)
			return r
		}

		sent := send("sent", "ticks")
		require.Equal(t, "partition 0, offset 0", w.awaitEvent(run.EventFinished, sent).Outcome.Exit())
		require.Contains(t, w.awaitEvent(run.EventFinished, send("refused", "missing")).Outcome.StartFailure, "does not exist")

		for _, id := range txn.MessageIDs(w.names, "w1") {
			w.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.EndTxn}, TxnID: id, Err: kerr.ProducerFenced})
		}
		unknown := send("unknown", "ticks")
		claimed := w.awaitEvent(run.EventClaimed, unknown)
		w.await("a heartbeat without the run", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			last := heartbeats[len(heartbeats)-1]
			return last.Claims.Last >= claimed.Claim && last.Unlisted == 0
		})
		after := newRun("unknown", 0) // its events follow in the same partition
		w.stage(after)
		w.awaitEvent(run.EventFinished, after)
		require.Zero(t, w.count(run.EventFinished, unknown))
		require.Equal(t, 1, w.count(run.EventFinished, sent))
		require.Equal(t, [][]byte{[]byte("sent")}, w.read("ticks"))
	})
}
