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

	// queueFetch is how much is fetched from a partition of a queue at once, in bytes: the usual runs
	// of a worker's largest claim.
	queueFetch = 2 << 20

	// The timers of a classic consumer group. Six seconds is the shortest
	// session that a broker allows by default. Members learn of a rebalance
	// through a heartbeat. A member that asks a frozen coordinator to join waits
	// for the rebalance timeout before it asks the next one; claiming must go on
	// before the lead of the schedulers is used up.
	sessionTimeout    = 6 * time.Second
	heartbeatInterval = 2 * time.Second
	rebalanceTimeout  = 6 * time.Second
)

// NewClient returns a client for transactions with the transactional ID.
// Brokers abort them after 15 s, unless extra changes that. The first call of
// ProducerID fences all earlier clients with this ID. After any error, close
// the client and create a new one.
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

// GroupSession joins the group as a consumer of topics. It takes the place of an
// earlier session of the same instance, whose partitions it gets without a
// rebalance (KIP-345); only LeaveGroup gives them to others. Its End commits the
// polled offsets and the records produced since Begin in one transaction. It
// starts at the beginning of partitions for which the group has no offset. End
// returns (true, nil) if the transaction was committed, (false, nil) if it was
// aborted, and an error if the outcome is unknown.
func GroupSession(o kafka.Options, group, instance, txnID string, topics []string, extra ...kgo.Opt) (*kgo.GroupTransactSession, error) {
	base, err := o.TransactionalOptions()
	if err != nil {
		return nil, err
	}
	opts := slices.Concat(base, options(txnID))
	opts = append(opts,
		kgo.ConsumerGroup(group),
		kgo.InstanceID(instance),
		kgo.ConsumeTopics(topics...),
		kgo.FetchMaxPartitionBytes(queueFetch),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.SessionTimeout(sessionTimeout),
		kgo.HeartbeatInterval(heartbeatInterval),
		kgo.RebalanceTimeout(rebalanceTimeout),
	)
	session, err := kgo.NewGroupTransactSession(append(opts, extra...)...)
	if err != nil {
		return nil, fmt.Errorf("joining consumer group %s: %w", group, err)
	}
	return session, nil
}

// LeaveGroup ends the membership of an instance after its session. member is the ID
// that the group gave to the session; a later session of the instance stays.
func LeaveGroup(ctx context.Context, cl *kgo.Client, group, instance, member string) error {
	leaving := kmsg.NewLeaveGroupRequestMember()
	leaving.MemberID, leaving.InstanceID = member, &instance
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Group, req.MemberID = group, member
	req.Members = append(req.Members, leaving)
	resp, err := req.RequestWith(ctx, cl)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	for i := 0; err == nil && i < len(resp.Members); i++ {
		err = kerr.ErrorForCode(resp.Members[i].ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("leaving group %s: %w", group, err)
	}
	return nil
}

// AbortOpenTransaction has Kafka abort the transaction that a dead client has left open under a
// transactional ID. If the client is alive, its next transaction fails.
func AbortOpenTransaction(ctx context.Context, cl *kgo.Client, id string) error {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID = &id
	req.TransactionTimeoutMillis = int32(transactionTimeout.Milliseconds())
	resp, err := req.RequestWith(ctx, cl)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil && !errors.Is(err, kerr.ConcurrentTransactions) { // it is being aborted
		return fmt.Errorf("aborting the open transaction of %s: %w", id, err)
	}
	return nil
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
