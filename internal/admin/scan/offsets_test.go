package scan

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// afterListing is called after each answer about offsets.
type afterListing func()

func (f afterListing) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.ListOffsets.Int16() {
		f()
	}
}

func TestRecordsWrittenDuringALookupByTimeAreRead(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	require.NoError(t, err)
	defer c.Close()
	writer, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.DefaultProduceTopic("t"))
	require.NoError(t, err)
	defer writer.Close()
	old := &kgo.Record{Timestamp: time.Now().Add(-time.Hour)}
	require.NoError(t, writer.ProduceSync(t.Context(), old).FirstErr())
	write := afterListing(func() { writer.ProduceSync(t.Context(), &kgo.Record{}) })
	reader, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.WithHooks(write))
	require.NoError(t, err)
	defer reader.Close()

	from, err := (&Topics{Client: reader}).OffsetsAt(t.Context(), "t", nil, time.Now().Add(-time.Minute))
	require.NoError(t, err)
	require.Equal(t, map[int32]int64{0: 1}, from)
}
