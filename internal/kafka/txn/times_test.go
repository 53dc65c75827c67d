package txn

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// TestOrderOfTimes checks which limit of a transaction applies first, because
// that decides whether its outcome is known. After the death of a broker,
// transactions were delayed by 12 s with Kafka's default session timeout, and
// by 24 s with ZooKeeper.
func TestOrderOfTimes(t *testing.T) {
	for _, tt := range []struct {
		why             string
		shorter, longer time.Duration
	}{
		{"a transaction outlasts the longest standstill that was measured, and the next request after it", 24*time.Second + 2*kafka.DefaultRequestTimeout + kafka.TransactionalExtra, MaxStall},
		{"a shard's records are given up before its transaction is", MaxStall, CommitTimeout},
		{"a shard knows what became of its transaction before a broker aborts it", CommitTimeout, ShardTimeout},
		{"a claim outlasts a standstill of KRaft", 12 * time.Second, transactionTimeout},
		{"a dead worker's claim holds up its queue for less than the lead, with the 10 s after which brokers look", transactionTimeout + 10*time.Second, 30 * time.Second},
		{"a frozen broker is given up before its session ends", 2*kafka.DefaultRequestTimeout + kafka.TransactionalExtra, 9 * time.Second},
		{"with the longest request timeout, a request still ends before its transaction is given up", kafka.MaxTimeout + kafka.TransactionalExtra, MaxStall},
		{"a group is joined again before a claim is given up", sessionTimeout, MaxStall},
		{"the read of a topic goes on for as long as Kafka may stand still", 24 * time.Second, fetch.IdleTimeout},
	} {
		require.Less(t, tt.shorter, tt.longer, tt.why)
	}
}
