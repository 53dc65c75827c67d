package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/kafka"
)

// A dead broker counts as in sync until its session ends (9 s, or 18 s with
// ZooKeeper). After that, its partitions and coordinators must move. For 9 to
// 24 s, as measured, Kafka acknowledges nothing for partitions with a replica
// there. It is cheaper to wait than to give up a transaction, because that adds
// a take-over or a new group session.
const (
	// MaxStall is the longest stall that a transaction should survive: the
	// longest one measured, and almost as much again for a busy host. Requests
	// and records in transactions are given up after this time.
	MaxStall = 40 * time.Second

	// CommitTimeout limits the time from the beginning of a transaction to the
	// answer about its end. It allows for one stall and the work around
	// it.
	CommitTimeout = MaxStall + 5*time.Second

	// ShardTimeout is when a broker aborts a shard's transaction. It may be
	// longer than all timeouts of the client, because the next owner takes over
	// the transactional ID and thereby aborts an open transaction.
	ShardTimeout = 60 * time.Second

	// transactionTimeout is when a broker aborts other transactions, up to 10 s
	// late. Until then, an open claim blocks its partitions of the queue and
	// hides later records, unless a scheduler ends it (AbortOpenTransaction). So these
	// transactions survive a stall of 9 to 12 s, but not one of 24 s; then
	// the claim is fenced and its runs are polled again.
	transactionTimeout = 15 * time.Second

	// transactionLinger keeps the first record of a transaction from leaving in a request of its own.
	// ProduceSync ends it with the last record.
	transactionLinger = 10 * time.Millisecond
)

// NewClient returns a client for transactions with the transactional ID. Brokers abort them after
// 15 s, unless extra changes that. Only tests use it directly; see Open.
func NewClient(o kafka.Options, id string, extra ...kgo.Opt) (*kgo.Client, error) {
	base, err := o.TransactionalOptions()
	if err != nil {
		return nil, err
	}
	cl, err := kgo.NewClient(slices.Concat(base, options(id), extra)...)
	if err != nil {
		return nil, fmt.Errorf("setting up the Kafka client: %w", err)
	}
	return cl, nil
}

// abortRetry is the pause before AbortOpenTransaction asks again.
const abortRetry = 50 * time.Millisecond

// AbortOpenTransaction has Kafka abort the transaction that a dead client has left open under a
// transactional ID. If the client is alive, its next transaction fails.
func AbortOpenTransaction(ctx context.Context, cl *kgo.Client, id string) error {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID = &id
	req.TransactionTimeoutMillis = int32(transactionTimeout.Milliseconds())
	for {
		resp, err := req.RequestWith(ctx, cl)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err == nil {
			return nil
		}
		// Kafka gives this answer when it has begun the abort, but also when it is busy with another change
		// of the transaction and has done nothing.
		if !errors.Is(err, kerr.ConcurrentTransactions) {
			return fmt.Errorf("aborting the open transaction of %s: %w", id, err)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("aborting the open transaction of %s: %w", id, err)
		case <-time.After(abortRetry):
		}
	}
}

func options(id string) []kgo.Opt {
	return []kgo.Opt{
		kgo.TransactionalID(id),
		kgo.TransactionTimeout(transactionTimeout),
		kgo.RecordDeliveryTimeout(MaxStall),
		kgo.ProducerLinger(transactionLinger),
		// The number of retries must allow for a coordinator that is
		// unavailable during a whole stall.
		kgo.RequestRetries(int(MaxStall / kafka.RetryBackoff)),
		kgo.RetryTimeoutFn(retryTimeout),
	}
}

// TransactionContext returns the context for a transaction that begins now. It ends after
// CommitTimeout, or grace after the context of the transaction's role has
// ended. A transaction that is still open then is aborted by
// the next user of the transactional ID.
func TransactionContext(role context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(role), CommitTimeout)
	stop := context.AfterFunc(role, func() { time.AfterFunc(grace, cancel) })
	return ctx, func() {
		stop()
		cancel()
	}
}

// retryTimeout returns for how long to retry a request of that kind. A group
// member that is silent for its whole session has lost its membership, so
// retrying is useless after that.
func retryTimeout(key int16) time.Duration {
	switch kmsg.Key(key) {
	case kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat:
		return sessionTimeout
	}
	return MaxStall
}
