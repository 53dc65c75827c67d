package scheduler_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func TestOpenTransactionsOfDeadWorkerAreAborted(t *testing.T) {
	conform(t, func(w *world) {
		ctx := w.t.Context()
		for _, id := range []string{w.names.Claims("w1", "retries"), txn.MessageIDs(w.names, "w1")[txn.MessageProducers-1]} {
			cl, err := txn.NewClient(w.kafka, id, kgo.TransactionTimeout(10*time.Minute))
			require.NoError(w.t, err)
			w.t.Cleanup(cl.Close)
			require.NoError(w.t, cl.BeginTransaction())
			require.NoError(w.t, cl.ProduceSync(ctx, &kgo.Record{Topic: w.names.Events(), Value: []byte("{}")}).FirstErr())
		}
		open, err := fetch.EndOffsets(ctx, w.cl, w.names.Events())
		require.NoError(w.t, err)

		last := member.Heartbeat{ID: "w1", Role: member.RoleWorker, Incarnation: 1, Seq: 1, At: time.Now().UTC(), Leaving: true, Died: true}
		last.Offer([]job.Kind{job.KindExec, job.KindKafka})
		value, err := topic.EncodeHeartbeat(last)
		require.NoError(w.t, err)
		w.produceTo(w.names.Members(), 0, last.ID, value)
		w.start("s1")
		site.Await(w.t, time.Minute, "the aborts", func() bool {
			stable, err := fetch.LastStableOffset(ctx, w.cl, w.names.Events(), 0)
			return err == nil && stable >= open[0]
		})
	})
}
