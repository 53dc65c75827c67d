package owner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ownership"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
)

// finalCommitTimeout limits a transaction from the moment at which the shard moves to another scheduler, or this one stops.
const finalCommitTimeout = 3 * time.Second

// committer writes the transactions of one term. It belongs to the owner's goroutine, except for producerID.
type committer struct {
	p        *process.Process
	status   *status.Shard
	state    *ownership.State
	producer *txn.Producer
	refused  *refusals
	headers  headers
	// producerID is written after each commit, because Kafka 4 changes the ID every 32,767 transactions. The consumer
	// reads it to recognise this owner's own records.
	producerID atomic.Int64
}

// commit writes the effects of a step, and then counts and logs them. The stepper calls it after each step. An export
// also calls it, to recall runs. After an error, it is unknown whether the effects are in the log.
func (c *committer) commit(ctx context.Context, effects shard.Effects) error {
	var x transaction
	err := c.write(ctx, &x, &effects)
	reportDropped(c.p, &x)
	if err != nil {
		return err
	}
	reportCommitted(c.p, &x, &effects)
	return nil
}

// write is the part of commit that talks to Kafka. It puts the runs, their events, the changed states, and how far the topics
// were read into the one transaction x. That is why each due time is decided once.
//
// A transaction is expensive, so the intake keeps effects that can wait, and adds them to a later one. write then
// sends nothing and leaves effects empty.
func (c *committer) write(ctx context.Context, x *transaction, effects *shard.Effects) error {
	intake := c.state.Intake
	record, mustWriteRecord := c.state.Record(time.Now().UTC())
	forced := mustWriteRecord || c.headers.unsent.canSend(ctx, c.p)
	needed := intake.Commits(effects, forced, c.p.Clock.Elapsed())
	if !needed {
		return nil
	}
	if err := x.addEffects(c.p, c.status.Number, effects, c.refused); err != nil {
		return err
	}
	unsentChanged, err := c.headers.unsent.send(ctx, c.p, x, effects.Signals)
	if err != nil {
		return err
	}
	withRecord := mustWriteRecord || unsentChanged || intake.Positions(effects)
	if withRecord {
		if err := c.addRecord(x, topic.ShardKey, record); err != nil {
			return err
		}
	}
	if err := c.transact(ctx, x); err != nil {
		return err
	}
	intake.Committed(effects, c.p.Clock.Elapsed())
	if withRecord {
		c.state.Wrote(record)
	}
	return nil
}

// commitRecord commits a record of the shard under a key, with the states of some jobs, outside a step. The loader calls it for
// the barrier and for corrected offsets, and save for the record that marks a clean stop.
func (c *committer) commitRecord(ctx context.Context, key string, record topic.ShardRecord, states []jobstate.JobState) error {
	var x transaction
	if err := x.addEffects(c.p, c.status.Number, &shard.Effects{States: states}, c.refused); err != nil {
		return err
	}
	if err := c.addRecord(&x, key, record); err != nil {
		return err
	}
	return c.transact(ctx, &x)
}

// addRecord names this process as the writer of a record of the shard, and adds it to x. write and commitRecord
// call it last, before they commit x. key is topic.ShardKey or topic.BarrierKey.
func (c *committer) addRecord(x *transaction, key string, record topic.ShardRecord) error {
	record.Shard, record.Owner, record.Incarnation = c.status.Number, c.p.Name, c.p.Incarnation
	value, err := topic.EncodeShard(record)
	if err != nil {
		return fmt.Errorf("encoding the shard's record: %w", err)
	}
	x.add(c.p.Names.State(), c.status.Number, "", key, value)
	return nil
}

// transact begins a Kafka transaction, produces the records of x, and commits. Every transaction of a shard goes through
// it, once x is complete. After an error the term must end, whether the transaction was aborted or its outcome is
// unknown: the core has moved on, and the next load reads what was committed.
func (c *committer) transact(ctx context.Context, x *transaction) error {
	ctx, cancel := txn.TransactionContext(ctx, finalCommitTimeout)
	defer cancel()
	c.headers.addTo(x.records)
	began := time.Now()
	c.state.Intake.Begin(c.p.Clock.Elapsed())
	c.status.Committing.Set(began)
	defer c.status.Committing.Clear()
	outcome, err := c.producer.Transact(ctx, func() error {
		return txn.WhileOnline(ctx, c.p.Client, x.records, func(ctx context.Context) error { return c.produce(ctx, x) })
	})
	if errors.Is(err, txn.ErrOffline) {
		c.p.Queues.Refresh() // so that the next term avoids that partition
	}
	if outcome != txn.Committed {
		return err
	}
	c.producerID.Store(c.producer.ID())
	x.committed, x.took = true, time.Since(began)
	return nil
}

// produce sends the records of x, and waits until Kafka has acknowledged them. transact calls it inside the open transaction. If Kafka
// refuses a record for its size or its topic, the error is a refusedError, so that the next term can do without that record.
func (c *committer) produce(ctx context.Context, x *transaction) error {
	r, err := txn.ProduceByLeader(ctx, c.producer.Client(), x.records)
	if err == nil {
		return nil
	}
	// Other missing rights, such as that for the transactional ID, say nothing about the record's topic.
	if kafka.Classify(err) == kafka.ClassTooLarge || errors.Is(err, kerr.TopicAuthorizationFailed) {
		err = &refusedError{record: r, job: x.jobs[slices.Index(x.records, r)], err: err}
	}
	return fmt.Errorf("producing in a transaction: %w", err)
}
