package txn_test

import (
	"errors"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
)

func open(t *testing.T, o kafka.Options) *txn.Producer {
	t.Helper()
	p, err := txn.Open(t.Context(), o, "id")
	require.NoError(t, err)
	t.Cleanup(p.Close)
	return p
}

func commitOne(t *testing.T, p *txn.Producer) (txn.Outcome, error) {
	t.Helper()
	return p.Transact(t.Context(), func() error {
		return p.Client().ProduceSync(t.Context(), kafkatest.Record("t", 0, "a")).FirstErr()
	})
}

// dropNext closes the connection of the next request of a kind, so that the client repeats it.
func dropNext(c *kfake.Cluster, key kmsg.Key) {
	c.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, io.EOF, true })
}

func TestRepeatedCommitNeedsANewEpoch(t *testing.T) {
	for name, version := range map[string]struct {
		requests *kversion.Versions
		next     txn.Outcome
	}{
		"3.9":                            {kversion.V3_9_0(), txn.Aborted},
		"4, where each commit raises it": {kversion.Stable(), txn.Committed},
	} {
		c, o := kafkatest.Fake(t, 1, 1, kfake.MaxVersions(version.requests))
		p := open(t, o)
		for range 2 {
			_, err := commitOne(t, p)
			require.NoError(t, err)
		}

		dropNext(c, kmsg.EndTxn)
		outcome, err := commitOne(t, p)
		require.NoError(t, err)
		require.Equal(t, txn.Committed, outcome)

		outcome, _ = commitOne(t, p)
		require.Equal(t, version.next, outcome, name)
	}
}

func TestFailedCommitIsUnknown(t *testing.T) {
	for _, answer := range []*kerr.Error{kerr.UnknownServerError, kerr.ProducerFenced} {
		c, o := kafkatest.Fake(t, 1, 1)
		p := open(t, o)
		c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.EndTxn}, Err: answer})

		outcome, err := commitOne(t, p)
		require.Equal(t, txn.Unknown, outcome)
		require.ErrorIs(t, err, answer)
		require.Error(t, p.Spent())
	}
}

func TestFailedWriteIsAborted(t *testing.T) {
	_, o := kafkatest.Fake(t, 1, 1)
	p, failed := open(t, o), errors.New("failed")

	outcome, err := p.Transact(t.Context(), func() error { return failed })
	require.Equal(t, txn.Aborted, outcome)
	require.ErrorIs(t, err, failed)
	require.Error(t, p.Spent())
}

func TestOutcomesOfASession(t *testing.T) {
	fail := func(key kmsg.Key, err *kerr.Error) func(*kfake.Cluster) {
		return func(c *kfake.Cluster) { c.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Err: err}) }
	}
	for name, c := range map[string]struct {
		fault func(*kfake.Cluster)
		want  txn.Outcome
		spent bool
	}{
		"a rebalance":                  {fail(kmsg.TxnOffsetCommit, kerr.RebalanceInProgress), txn.Aborted, false},
		"an error without a meaning":   {fail(kmsg.EndTxn, kerr.UnknownServerError), txn.Unknown, true},
		"a repeated commit":            {func(c *kfake.Cluster) { dropNext(c, kmsg.EndTxn) }, txn.Committed, true},
		"a repeated commit of offsets": {func(c *kfake.Cluster) { dropNext(c, kmsg.TxnOffsetCommit) }, txn.Committed, true},
	} {
		t.Run(name, func(t *testing.T) {
			broker, o := kafkatest.Fake(t, 1, 2, kfake.MaxVersions(kversion.V3_9_0()))
			kafkatest.Write(t, broker, "t", "run")
			session, err := txn.Join(o, "group", "worker", "id", []string{"t"})
			require.NoError(t, err)
			defer session.Close()
			require.NoError(t, session.Fence(t.Context()))
			require.Len(t, session.Client().PollRecords(kafkatest.Limited(t), 1).Records(), 1)

			c.fault(broker)
			outcome, err := session.Commit(t.Context(), []*kgo.Record{kafkatest.Record("t", 1, "claim")})
			require.Equal(t, c.want, outcome, "%v", err)
			require.Equal(t, c.spent, session.Spent() != nil)
		})
	}
}
