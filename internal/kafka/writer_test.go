package kafka_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
)

func newWriter(t *testing.T, o kafka.Options) *kafka.Writer {
	t.Helper()
	w, err := o.NewWriter(kgo.UnknownTopicRetries(2))
	require.NoError(t, err)
	t.Cleanup(w.Close)
	return w
}

// Kafka 3.9 gets records by the name of their topic, so the first one reaches the new topic before the client
// knows of it. A client that had merely purged the topic would lose the second as a duplicate of that.
func TestWriterWritesToARecreatedTopic(t *testing.T) {
	for _, versions := range []*kversion.Versions{kversion.V3_9_0(), kversion.Stable()} {
		c, o := kafkatest.Fake(t, 1, 2, kfake.MaxVersions(versions))
		w := newWriter(t, o)
		var inFlight string
		for round := range 2 {
			require.NoError(t, w.ProduceSync(t.Context(), kafkatest.Record("t", 1, "old")))
			kafkatest.Recreate(t, c, "t")

			before := w.Client()
			var written []string
			for len(written) < 2 || w.Client() == before {
				written = append(written, fmt.Sprint(round, "-", len(written)))
				require.NoError(t, w.ProduceSync(kafkatest.Limited(t), kafkatest.Record("t", 0, written[len(written)-1])))
				before.ForceMetadataRefresh()
			}
			// A record that was in flight when the client noticed is written again. Its first copy
			// may be so late that it reaches the topic of the next round.
			stored := kafkatest.ReadAll(t, o, "t", fetch.ReadCommitted)
			stored = slices.DeleteFunc(stored, func(value string) bool { return value == inFlight })
			require.Equal(t, written, slices.Compact(stored))
			inFlight = written[len(written)-1]
		}
	}
}

func TestWriterOutlivesAFatalError(t *testing.T) {
	c, o := kafkatest.Fake(t, 1, 1)
	w := newWriter(t, o)
	c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.InitProducerID}, Err: kerr.ClusterAuthorizationFailed})

	require.ErrorIs(t, w.ProduceSync(t.Context(), kafkatest.Record("t", 0, "a")), kerr.ClusterAuthorizationFailed)
	require.NoError(t, w.ProduceSync(t.Context(), kafkatest.Record("t", 0, "b")))
}

func TestRefusalLastsUntilTheTopicTakesARecord(t *testing.T) {
	c, o := kafkatest.Fake(t, 1, 1)
	o.Refusals = new(kafka.Refusals)
	w := newWriter(t, o)
	reasons := func() []readiness.Reason { return readiness.Writes{Refusals: o.Refusals.List()}.Reasons(time.Now()) }

	require.Error(t, w.ProduceSync(t.Context(), kafkatest.Record("other", 0, "a")))
	require.NoError(t, w.ProduceSync(t.Context(), kafkatest.Record("t", 0, "a")))
	require.Len(t, reasons(), 1)
	require.Contains(t, reasons()[0].Detail, "cannot write to topic other")

	require.NoError(t, c.CreateTopic("other", 1, nil))
	require.NoError(t, w.ProduceSync(t.Context(), kafkatest.Record("other", 0, "a")))
	require.Empty(t, reasons())
}
