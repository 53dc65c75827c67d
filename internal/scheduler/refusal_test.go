package scheduler_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// newDenyingWorld starts a scheduler and a worker. After deny, Kafka refuses all writes to that topic.
func newDenyingWorld(t *testing.T) (w *world, deny func(topic string)) {
	t.Helper()
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SleepOutOfOrder())
	require.NoError(t, err)
	t.Cleanup(c.Close)
	w = newWorld(t, c.ListenAddrs())
	w.metrics = prometheus.NewRegistry()
	w.follow()
	w.start("one")
	return w, func(topic string) {
		c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: topic, Err: kerr.TopicAuthorizationFailed, Count: -1})
	}
}

func TestRunsContinueWhileDeadLettersAreDenied(t *testing.T) {
	t.Parallel()
	w, deny := newDenyingWorld(t)
	deny(w.names.Dead())
	w.produce(w.names.Jobs(), "ticking", []byte("{not json")) // needs a dead letter
	w.apply("ticking")

	requireRow(t, w.receive("ticking", 3))
	require.Positive(t, measured(t, w.metrics, "belfry_scheduler_set_aside_total"))
}

func TestHeartbeatsListAClusterWhoseQueueIsDenied(t *testing.T) {
	t.Parallel()
	w, deny := newDenyingWorld(t)
	deny(w.names.Runs("cluster-a"))
	w.apply("ticking")

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var closed []member.Closed
	found := errors.New("found")
	err := fetch.Follow(ctx, w.kafka, w.names.Members(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		b, err := topic.DecodeHeartbeat(r.Value)
		closed = b.Closed
		if len(closed) > 0 {
			return found
		}
		return err
	})
	require.ErrorIs(t, err, found)
	require.Equal(t, []member.Closed{{Cluster: "cluster-a", Reason: run.ReasonNotAuthorized}}, closed)
}

// TestALoadThatFailsLeavesNoJobsInTheGauge lets each load read the job, and then fail to commit its due times.
func TestALoadThatFailsLeavesNoJobsInTheGauge(t *testing.T) {
	t.Parallel()
	w, deny := newDenyingWorld(t)
	w.apply("ticking")
	w.receive("ticking", 1)
	require.Eventually(t, func() bool { return measured(t, w.metrics, "belfry_scheduler_jobs") == 1 }, 2*time.Minute, 50*time.Millisecond)

	deny(w.names.Events())
	require.Eventually(t, func() bool { return measured(t, w.metrics, "belfry_scheduler_given_up_total") >= 5 }, 2*time.Minute, 50*time.Millisecond)
	require.LessOrEqual(t, measured(t, w.metrics, "belfry_scheduler_jobs"), 1.0)
}
