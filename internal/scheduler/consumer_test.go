package scheduler_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/staleleader"
)

// TestAStaleLeaderRepeatsNoRequest refuses the position of a new owner, as a broker does that was cut
// off and still takes itself for the leader. The first request came before its job, and must stay refused.
func TestAStaleLeaderRepeatsNoRequest(t *testing.T) {
	t.Parallel()
	repo.SkipOnRealKafka(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SleepOutOfOrder())
	require.NoError(t, err)
	t.Cleanup(c.Close)
	w := newWorld(t, c.ListenAddrs())
	w.follow()
	stop := w.start("one")
	w.answered(w.ask("early", "asked"))
	w.define("asked", "")
	second := w.ask("second", "asked")
	require.Equal(t, second, w.receive("asked", 1)[0].ID)
	stop()

	stale := staleleader.RefuseFetch(c, w.names.Commands(), topic.Partition("asked", shards))
	w.start("two")
	require.NoError(t, stale.Wait(t.Context(), 1))
	third := w.ask("third", "asked")
	require.Equal(t, third, w.receive("asked", 1)[0].ID)
}

// TestAStaleLeaderRepeatsNoEventOrDefinition refuses the position of a shard that is working. It must
// load again, and not take the old records for new ones.
func TestAStaleLeaderRepeatsNoEventOrDefinition(t *testing.T) {
	t.Parallel()
	c, o := kafkatest.Fake(t, 1, 1)
	w := newWorld(t, o.Brokers)
	w.follow()
	w.start("one")
	w.define("asked", "")
	barriers := func() (n int) {
		for _, record := range w.readShard(w.names.State(), "asked") {
			if string(record.Key) == topic.BarrierKey {
				n++
			}
		}
		return n
	}

	for _, name := range []string{w.names.Events(), w.names.Jobs()} {
		id := w.ask("before-"+name, "asked")
		require.Equal(t, id, w.receive("asked", 1)[0].ID)
		loads := barriers()
		staleleader.RefuseFetch(c, name, topic.Partition("asked", shards))
		require.Eventually(t, func() bool { return barriers() > loads }, time.Minute, 50*time.Millisecond, name)
	}
	for _, record := range w.readShard(w.names.Events(), "asked") {
		ev, err := topic.DecodeEvent(record.Value)
		require.NoError(t, err)
		require.NotEqual(t, run.EventLate, ev.Type)
	}
}

// readShard returns the records in the partition of a job's shard.
func (w *world) readShard(name, job string) (all []*kgo.Record) {
	w.t.Helper()
	require.NoError(w.t, fetch.ReadAll(w.t.Context(), w.kafka, name, []int32{topic.Partition(job, shards)}, fetch.ReadResolved, func(r *kgo.Record) error {
		all = append(all, r)
		return nil
	}))
	return all
}
