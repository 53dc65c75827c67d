package txn

import (
	"cmp"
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

const (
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

var errUnconfirmed = errors.New("the coordinator has confirmed neither a commit nor an abort")

// Session is a member of a consumer group that commits the offsets of what it has polled in the
// transactions that it writes.
type Session struct {
	session *kgo.GroupTransactSession
	guard   *guard
}

// Join joins the group as a consumer of topics. It takes the place of an earlier session of the
// same instance, whose partitions it gets without a rebalance (KIP-345); only LeaveGroup gives them
// to others. It starts at the beginning of partitions for which the group has no offset.
func Join(o kafka.Options, group, instance, txnID string, topics []string, extra ...kgo.Opt) (*Session, error) {
	base, err := o.TransactionalOptions()
	if err != nil {
		return nil, err
	}
	g := new(guard)
	opts := slices.Concat(base, options(txnID))
	opts = append(opts,
		kgo.WithHooks(g),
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
	return &Session{session: session, guard: g}, nil
}

// Client returns the client with which to poll.
func (s *Session) Client() *kgo.Client { return s.session.Client() }

// Close closes the client. The instance remains a member until its session times out.
func (s *Session) Close() { s.session.Close() }

// Fence takes over the transactional ID, and aborts the transaction that an earlier session has
// left open. That would hide all records behind it from readers.
func (s *Session) Fence(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, MaxStall)
	defer cancel()
	if err := s.guard.checkEpoch(ctx, s.Client()); err != nil {
		return fmt.Errorf("taking over the transactional ID: %w", err)
	}
	return nil
}

// Spent returns why the session can begin no further transaction, or nil. That is so after every
// error, and sometimes without one.
func (s *Session) Spent() error { return s.guard.spent }

// Commit writes the records and the polled offsets in one transaction. If a rebalance aborts it,
// there is no error, and the session polls the same records again unless it has lost them.
func (s *Session) Commit(ctx context.Context, records []*kgo.Record) (Outcome, error) {
	if err := s.begin(); err != nil {
		return Aborted, err
	}
	// An end without an error does not prove that the records were written.
	if _, err := ProduceByLeader(ctx, s.Client(), records); err != nil {
		ctx, cancel := context.WithTimeout(ctx, CommitTimeout)
		defer cancel()
		_, abortErr := s.session.End(ctx, kgo.TryAbort)
		return s.guard.fail(Aborted, fmt.Errorf("producing in a transaction: %w", errors.Join(err, abortErr)))
	}
	return s.end(ctx, kgo.TryCommit)
}

// Reset ends an empty transaction. After partitions were revoked, the client would otherwise
// abort the next transaction.
func (s *Session) Reset(ctx context.Context) error {
	if err := s.begin(); err != nil {
		return err
	}
	_, err := s.end(ctx, kgo.TryAbort)
	return err
}

func (s *Session) begin() error {
	if err := s.Spent(); err != nil {
		return err
	}
	if err := s.session.Begin(); err != nil {
		_, err = s.guard.fail(Aborted, fmt.Errorf("beginning a transaction: %w", err))
		return err
	}
	return nil
}

func (s *Session) end(ctx context.Context, how kgo.TransactionEndTry) (Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, CommitTimeout) // the client would repeat the request until a broker answers
	defer cancel()
	inits := s.guard.inits.Load()
	committed, err := s.session.End(ctx, how)
	if err != nil {
		return s.guard.fail(Unknown, fmt.Errorf("ending a transaction: %w", err))
	}
	err = s.guard.checkEpoch(ctx, s.Client())
	if committed {
		return Committed, nil
	}

	// The client does not ask for a new epoch after an abort that the coordinator has confirmed. If it has
	// asked, the commit may have taken effect.
	if err != nil || s.guard.inits.Load() > inits {
		return s.guard.fail(Unknown, fmt.Errorf("ending a transaction: %w", cmp.Or(err, errUnconfirmed)))
	}
	return Aborted, nil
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
