package metadata_test

import (
	"errors"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
	"github.com/belfry-cron/belfry/test/harness/staleleader"
)

// tries covers every choice of the brokers that are asked first.
const tries = 20

func failMetadata(c *kfake.Cluster, err *kerr.Error, brokers ...int32) *kfake.FaultHandle {
	return c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Nodes: brokers, Topic: "t", Err: err, Count: -1})
}

func TestTopicExistsIfOneBrokerKnowsIt(t *testing.T) {
	c, o := kafkatest.Fake(t, 3, 2)
	cl := kafkatest.Client(t, o)
	failMetadata(c, kerr.UnknownTopicOrPartition, 0, 1)

	for range tries {
		found, err := metadata.DescribeTopic(t.Context(), cl, "t")
		require.NoError(t, err)
		require.Len(t, found.Partitions, 2)
	}
}

func TestTopicIsMissingOnlyIfAMajoritySaysSo(t *testing.T) {
	c, o := kafkatest.Fake(t, 3, 1)
	cl := kafkatest.Client(t, o)
	_, err := metadata.DescribeTopic(t.Context(), cl, "other")
	require.True(t, metadata.Missing(err), "%v", err)

	c.ControlKey(kmsg.Metadata.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return nil, io.EOF, c.CurrentNode() != 0
	})
	_, err = metadata.DescribeTopic(t.Context(), cl, "other")
	require.ErrorContains(t, err, "too few brokers answer")
	require.False(t, metadata.Missing(err))
}

func TestStartingBrokerIsIgnored(t *testing.T) {
	c, o := kafkatest.Fake(t, 3, 1)
	c.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return req.ResponseKind(), nil, c.CurrentNode() == 0
	})

	for range tries {
		about, err := metadata.Describe(t.Context(), kafkatest.Client(t, o))
		require.NoError(t, err)
		require.Equal(t, []string{"t"}, about.Topics.Names())
		require.Len(t, about.Brokers, 3)
	}
}

func TestMissingRightConcernsOnlyItsTopic(t *testing.T) {
	c, o := kafkatest.Fake(t, 3, 1, kfake.SeedTopics(1, "other"))
	failMetadata(c, kerr.TopicAuthorizationFailed)

	about, err := metadata.Describe(t.Context(), kafkatest.Client(t, o), "t", "other")
	require.NoError(t, err)
	require.ErrorIs(t, about.Topics["t"].Err, kerr.TopicAuthorizationFailed)
	require.NoError(t, about.Topics["other"].Err)
}

func TestDeposedLeaderIsOutvoted(t *testing.T) {
	for _, brokers := range []int{2, 3, 7} {
		c, o := kafkatest.Fake(t, brokers, 1)
		cl := kafkatest.Client(t, o)
		_, err := staleleader.Depose(t.Context(), c, cl, "t")
		require.NoError(t, err)

		for range tries {
			at, err := metadata.Locate(t.Context(), cl, "t", 0)
			require.NoError(t, err)
			require.Equal(t, metadata.Leader{ID: c.LeaderFor("t", 0), Epoch: c.PartitionInfo("t", 0).Epoch}, at.Leaders[0])
		}
	}
}

func TestLeaderDoesNotConfirmItself(t *testing.T) {
	c, o := kafkatest.Fake(t, 3, 1)
	cl := kafkatest.Client(t, o)
	deposed, err := staleleader.Depose(t.Context(), c, cl, "t")
	require.NoError(t, err)
	c.ControlKey(kmsg.Metadata.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return nil, io.EOF, c.CurrentNode() != deposed
	})

	at, err := metadata.Locate(t.Context(), cl, "t", 0)
	require.NoError(t, err)
	require.ErrorContains(t, at.Leaders[0].Err, "no follower confirms the partition's leader")
}

// Two of five replicas can elect a leader and acknowledge a record, so a majority of the others proves nothing.
func TestTwoSilentReplicasMayHaveANewLeader(t *testing.T) {
	c, o := kafkatest.Fake(t, 5, 1)
	cl := kafkatest.Client(t, o)
	created, err := kadm.NewClient(cl).CreateTopic(t.Context(), 1, 5, nil, "wide")
	require.NoError(t, errors.Join(err, created.Err))
	leader := c.LeaderFor("wide", 0)
	c.ControlKey(kmsg.Metadata.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return nil, io.EOF, c.CurrentNode() == (leader+1)%5 || c.CurrentNode() == (leader+2)%5
	})

	at, err := metadata.Locate(t.Context(), cl, "wide", 0)
	require.NoError(t, err)
	require.ErrorContains(t, at.Leaders[0].Err, "no follower confirms the partition's leader")
}

func TestOldIDOfARecreatedTopicIsOutvoted(t *testing.T) {
	c, o := kafkatest.Fake(t, 3, 1)
	cl := kafkatest.Client(t, o)
	_, err := staleleader.Depose(t.Context(), c, cl, "t")
	require.NoError(t, err)
	kafkatest.Recreate(t, c, "t")

	for range tries {
		found, err := metadata.DescribeTopic(t.Context(), cl, "t")
		require.NoError(t, err)
		require.EqualValues(t, c.TopicInfo("t").TopicID, found.ID)
	}
}
