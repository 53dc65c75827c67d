package txn

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
)

// Producer commits transactions, one at a time.
type Producer struct {
	cl    *kgo.Client
	guard *guard
}

// Open takes over a transactional ID. It fences all earlier producers with that ID, and waits until
// their last transaction has ended. Brokers abort transactions after 15 s, unless extra changes that.
func Open(ctx context.Context, o kafka.Options, id string, extra ...kgo.Opt) (*Producer, error) {
	g := new(guard)
	cl, err := NewClient(o, id, slices.Concat(extra, []kgo.Opt{kgo.WithHooks(g)})...)
	if err != nil {
		return nil, err
	}
	if err := g.checkEpoch(ctx, cl); err != nil {
		cl.Close()
		return nil, err
	}
	return &Producer{cl: cl, guard: g}, nil
}

// Client returns the client with which to write the records of a transaction. It may also read.
func (p *Producer) Client() *kgo.Client { return p.cl }

// ID returns Kafka's producer ID. Kafka 4 changes it every 32,767 transactions.
func (p *Producer) ID() int64 { return p.guard.id }

// Close closes the client. A transaction that is still open is aborted by the next Open, or by its timeout.
func (p *Producer) Close() { p.cl.Close() }

// Spent returns why the producer can begin no further transaction, or nil. That is so after
// every error, and sometimes after a commit.
func (p *Producer) Spent() error { return p.guard.spent }

// Transact calls write in a transaction, and commits that unless write fails. The error is nil
// exactly if the outcome is Committed.
//
// write must wait for the result of every record. If the producer was fenced meanwhile, ending the
// transaction can succeed without committing anything.
//
// The commit takes at most CommitTimeout, because the client would repeat it until a broker answers.
func (p *Producer) Transact(ctx context.Context, write func() error) (Outcome, error) {
	if err := p.Spent(); err != nil {
		return Aborted, err
	}
	if err := p.cl.BeginTransaction(); err != nil {
		return p.guard.fail(Aborted, fmt.Errorf("beginning a transaction: %w", err))
	}
	if err := write(); err != nil {
		return p.guard.fail(Aborted, err)
	}

	ctx, cancel := context.WithTimeout(ctx, CommitTimeout)
	defer cancel()

	// No error shows that the commit has failed. A coordinator may log it, and then find that the
	// producer was fenced or that it is no longer the coordinator.
	if err := p.cl.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return p.guard.fail(Unknown, fmt.Errorf("ending a transaction: %w", err))
	}
	_ = p.guard.checkEpoch(ctx, p.cl) // a failure only concerns the next transaction
	return Committed, nil
}

// Abort tries to end the transaction that an outcome of Aborted has left open, so that it does not
// hold up readers until the next Open.
func (p *Producer) Abort(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, CommitTimeout)
	defer cancel()
	if p.cl.AbortBufferedRecords(ctx) == nil {
		_ = p.cl.EndTransaction(ctx, kgo.TryAbort)
	}
}
