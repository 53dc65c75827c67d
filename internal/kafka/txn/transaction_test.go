package txn_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
)

func TestTransactionalIDFencesItsPredecessor(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		kafkatest.WithTopics(t, o, names)
		ctx := kafkatest.Limited(t)
		first, err := txn.NewClient(o, names.Prefix+"shard")
		require.NoError(t, err)
		defer first.Close()
		require.NoError(t, first.BeginTransaction())
		require.NoError(t, first.ProduceSync(ctx, kafkatest.Record(names.State(), 0, "first")).FirstErr())

		second, err := txn.NewClient(o, names.Prefix+"shard")
		require.NoError(t, err)
		defer second.Close()
		_, _, err = second.ProducerID(ctx)
		require.NoError(t, err)

		err = first.ProduceSync(ctx, kafkatest.Record(names.State(), 0, "zombie")).FirstErr()
		require.Equal(t, kafka.ClassFenced, kafka.Classify(err), "%v", err)

		require.NoError(t, second.BeginTransaction())
		require.NoError(t, second.ProduceSync(ctx, kafkatest.Record(names.State(), 0, "second")).FirstErr())
		require.NoError(t, second.EndTransaction(ctx, kgo.TryCommit))
		require.Equal(t, []string{"second"}, kafkatest.ReadAll(t, o, names.State(), fetch.ReadCommitted))
	})
}

// Kafka answers CONCURRENT_TRANSACTIONS without aborting anything while it is busy with the transaction.
func TestAbortAsksAgainWhileKafkaIsBusy(t *testing.T) {
	c, o := kafkatest.Fake(t, 1, 1)
	ctx := kafkatest.Limited(t)
	dead, err := txn.NewClient(o, "dead")
	require.NoError(t, err)
	defer dead.Close()
	require.NoError(t, dead.BeginTransaction())
	require.NoError(t, dead.ProduceSync(ctx, kafkatest.Record("t", 0, "open")).FirstErr())
	c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.InitProducerID}, Err: kerr.ConcurrentTransactions, Count: 3})

	require.NoError(t, txn.AbortOpenTransaction(ctx, kafkatest.Client(t, o), "dead"))

	err = dead.ProduceSync(ctx, kafkatest.Record("t", 0, "zombie")).FirstErr()
	require.Equal(t, kafka.ClassFenced, kafka.Classify(err), "%v", err)
}

func TestGroupSessionCommitsOffsetsAndRecordsTogether(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		cl, admin := kafkatest.WithTopics(t, o, names)
		ctx := kafkatest.Limited(t)
		require.NoError(t, cl.ProduceSync(ctx, kafkatest.Record(names.Runs("cluster-a"), 0, "a"), kafkatest.Record(names.Runs("cluster-a"), 1, "b")).FirstErr())
		require.EqualValues(t, 2, waiting(t, admin, names.Runs("cluster-a")))

		session, err := txn.Join(o, names.Group("cluster-a", "runs"), "worker", names.Prefix+"worker", []string{names.Runs("cluster-a")})
		require.NoError(t, err)
		defer session.Close()
		require.NoError(t, session.Fence(ctx))
		var claimed []string
		for len(claimed) < 2 {
			require.NoError(t, ctx.Err())
			polled := session.Client().PollRecords(ctx, 10).Records()
			var claims []*kgo.Record
			for _, r := range polled {
				claims = append(claims, kafkatest.Record(names.Events(), 0, "claimed "+string(r.Value)))
			}
			outcome, err := session.Commit(ctx, claims)
			require.NoError(t, err)
			if outcome == txn.Committed {
				for _, r := range polled {
					claimed = append(claimed, string(r.Value))
				}
			}
		}
		require.ElementsMatch(t, []string{"a", "b"}, claimed)
		require.ElementsMatch(t, []string{"claimed a", "claimed b"}, kafkatest.ReadAll(t, o, names.Events(), fetch.ReadCommitted))
		require.Zero(t, waiting(t, admin, names.Runs("cluster-a")), "markers do not count as waiting runs")
	})
}

// TestGroupSessionStaticMembership checks that a session replaces the one before it,
// which did not leave, and that only the latest can leave.
func TestGroupSessionStaticMembership(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		cl, _ := kafkatest.WithTopics(t, o, names)
		ctx, group := kafkatest.Limited(t), names.Group("cluster-a", "runs")
		join := func() (member string) {
			session, err := txn.Join(o, group, "worker", names.Prefix+"worker", []string{names.Runs("cluster-a")})
			require.NoError(t, err)
			defer session.Close()
			for generation := int32(-1); generation <= 0; member, generation = session.Client().GroupMetadata() {
				require.NoError(t, ctx.Err())
				poll, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
				session.Client().PollRecords(poll, 1)
				cancel()
			}
			return member
		}
		members := func() (ids []string) {
			described, err := kadm.NewClient(cl).DescribeGroups(ctx, group)
			require.NoError(t, err)
			for _, m := range described[group].Members {
				ids = append(ids, m.MemberID)
			}
			return ids
		}
		first, second := join(), join()
		require.Equal(t, []string{second}, members())
		if strings.HasSuffix(t.Name(), "/real") { // the one in this process ignores member IDs
			require.ErrorIs(t, txn.LeaveGroup(ctx, cl, group, "worker", first), kerr.FencedInstanceID)
			require.Equal(t, []string{second}, members())
		}
		require.NoError(t, txn.LeaveGroup(ctx, cl, group, "worker", second))
		require.Empty(t, members())
	})
}

func waiting(t *testing.T, admin *topicadmin.Admin, name string) int64 {
	t.Helper()
	topics, err := admin.ListTopics(kafkatest.Limited(t))
	require.NoError(t, err)
	for _, listed := range topics {
		if listed.Name == name {
			return listed.Waiting
		}
	}
	require.Fail(t, "not listed", name)
	return 0
}
