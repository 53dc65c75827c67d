package fetch_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
	"github.com/belfry-cron/belfry/test/harness/staleleader"
)

var errEnough = errors.New("the test has read enough")

func TestEndComesFromTheCurrentLeader(t *testing.T) {
	c, o := kafkatest.Fake(t, 3, 1)
	cl := kafkatest.Client(t, o)
	_, err := staleleader.Depose(t.Context(), c, cl, "t")
	require.NoError(t, err)
	kafkatest.Write(t, c, "t", "new")

	for range 20 {
		end, err := fetch.HighWatermark(t.Context(), cl, "t", 0)
		require.NoError(t, err)
		require.EqualValues(t, 1, end)
	}
}

func TestEndFinderLeavesADeposedLeader(t *testing.T) {
	c, o := kafkatest.Fake(t, 3, 1)
	cl := kafkatest.Client(t, o)
	finder := fetch.NewEndFinder(cl, "t", 0)
	for range 2 {
		end, err := finder.Find(t.Context())
		require.NoError(t, err)
		require.Zero(t, end)
	}
	_, err := staleleader.Depose(t.Context(), c, cl, "t")
	require.NoError(t, err)
	kafkatest.Write(t, c, "t", "recall")

	for range 2 {
		end, err := finder.Find(t.Context())
		require.NoError(t, err)
		require.EqualValues(t, 1, end)
	}
}

func TestPollerDoesNotBelieveADeposedLeader(t *testing.T) {
	c, o := kafkatest.Fake(t, 3, 1)
	cl := kafkatest.Client(t, o)
	poller, err := fetch.NewPoller(t.Context(), cl, "t", map[int32]int64{0: 0})
	require.NoError(t, err)
	_, err = staleleader.Depose(t.Context(), c, cl, "t")
	require.NoError(t, err)
	kafkatest.Write(t, c, "t", "cancellation")
	written := time.Now()

	records, err := poller.Poll(t.Context(), 0)
	require.Empty(t, records)
	if err == nil { // on a slow machine, Poll itself has looked for new leaders
		require.True(t, poller.MayHaveReached(written))
		_, err = poller.AsOf(t.Context())
	}
	require.ErrorContains(t, err, "partition 0 has a new leader")
}

// followAfter follows "t" from its first record, and calls change once it has read that. It returns the next record.
func followAfter(t *testing.T, c *kfake.Cluster, o kafka.Options, change func()) (value string, err error) {
	t.Helper()
	kafkatest.Write(t, c, "t", "first")
	err = fetch.Follow(kafkatest.Limited(t), o, "t", nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		value = string(r.Value)
		if value != "first" {
			return errEnough
		}
		change()
		return nil
	})
	return value, err
}

func TestFollowLeavesADeposedLeader(t *testing.T) {
	t.Parallel()
	c, o := kafkatest.Fake(t, 3, 1)
	o.FetchWait = 10 * time.Millisecond // a fetch that waits would learn of the election
	value, err := followAfter(t, c, o, func() {
		_, err := staleleader.Depose(t.Context(), c, kafkatest.Client(t, o), "t")
		require.NoError(t, err)
		kafkatest.Write(t, c, "t", "second")
	})
	require.ErrorIs(t, err, errEnough)
	require.Equal(t, "second", value)
}

func TestFollowGoesOnAfterALeadersWrongAnswer(t *testing.T) {
	for _, wrong := range []*kerr.Error{kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.OffsetOutOfRange} {
		c, o := kafkatest.Fake(t, 3, 1)
		value, err := followAfter(t, c, o, func() {
			fault := c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "t", Err: wrong})
			require.NoError(t, fault.Wait(t.Context(), 1))
			kafkatest.Write(t, c, "t", "second")
		})
		require.ErrorIs(t, err, errEnough, wrong)
		require.Equal(t, "second", value)
	}
}

func TestFollowEndsWhenItsTopicIsRecreated(t *testing.T) {
	c, o := kafkatest.Fake(t, 3, 1)
	_, err := followAfter(t, c, o, func() {
		kafkatest.Recreate(t, c, "t")
		kafkatest.Write(t, c, "t", "a", "b")
	})
	require.True(t, fetch.OffsetsInvalid(err), "%v", err)
}

// Kafka does not send the start of the log with OFFSET_OUT_OF_RANGE.
func TestReadSkipsWhatTheRetentionDeletesMeanwhile(t *testing.T) {
	c, o := kafkatest.Fake(t, 1, 1)
	kafkatest.Write(t, c, "t", "a", "b", "c")
	c.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.DropControl()
		c.SleepControl(func() { _ = c.DeleteRecords("t", 0, 2) }) // the assertion below shows a failure
		asked, resp := req.(*kmsg.FetchRequest).Topics[0], req.ResponseKind().(*kmsg.FetchResponse)
		refused := kmsg.FetchResponseTopicPartition{ErrorCode: kerr.OffsetOutOfRange.Code, LogStartOffset: -1}
		resp.Topics = []kmsg.FetchResponseTopic{{Topic: asked.Topic, TopicID: asked.TopicID, Partitions: []kmsg.FetchResponseTopicPartition{refused}}}
		return resp, nil, true
	})

	require.Equal(t, []string{"c"}, kafkatest.ReadAll(t, o, "t", fetch.ReadCommitted))
}

func TestOnePartitionDoesNotDependOnAnother(t *testing.T) {
	c, o := kafkatest.Fake(t, 3, 2)
	cl := kafkatest.Client(t, o)
	kafkatest.Write(t, c, "t", "a")
	c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "t", Partitions: []int32{1}, Err: kerr.NotLeaderForPartition, Count: -1})

	stable, err := fetch.LastStableOffset(t.Context(), cl, "t", 0)
	require.NoError(t, err)
	require.EqualValues(t, 1, stable)

	ends, err := fetch.EndOffsets(t.Context(), cl, "t")
	require.ErrorContains(t, err, "partition 1")
	require.Equal(t, map[int32]int64{0: 1}, ends)
}
