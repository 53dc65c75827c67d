package scheduler

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

// finalCommitTimeout limits the last transaction when the shard moves to another
// scheduler or this one stops.
const finalCommitTimeout = 3 * time.Second

// transaction contains the records that are committed together.
type transaction struct {
	records []*kgo.Record
	// jobs contains the job to which each record belongs, or "". The keys of runs do not tell.
	jobs []string
}

// add adds a record about a job. A nil value deletes the key.
func (x *transaction) add(name string, p int32, job, key string, value []byte) {
	x.records = append(x.records, &kgo.Record{Topic: name, Partition: p, Key: []byte(key), Value: value})
	x.jobs = append(x.jobs, job)
}

// transact commits a transaction. After an error the term must end, whether the outcome is
// aborted or unknown: the core has moved on, and the next load reads what was committed.
func (t *term) transact(ctx context.Context, x *transaction) error {
	ctx, cancel := txn.TransactionContext(ctx, finalCommitTimeout)
	defer cancel()
	t.stamp(x.records)
	t.intake.Begin(t.clock())
	t.status.committing.Set(time.Now())
	defer t.status.committing.Clear()
	outcome, err := t.producer.Transact(ctx, func() error {
		return txn.WhileOnline(ctx, t.plain, x.records, func(ctx context.Context) error { return t.produce(ctx, x) })
	})
	if errors.Is(err, txn.ErrOffline) {
		t.queues.refresh() // so that the next term avoids that partition
	}
	if outcome != txn.Committed {
		return err
	}
	t.producerID.Store(t.producer.ID())
	return nil
}

// produce writes the records. Its error names a record that Kafka will never take.
func (t *term) produce(ctx context.Context, x *transaction) error {
	r, err := txn.ProduceByLeader(ctx, t.cl, x.records)
	if err == nil {
		return nil
	}
	// Other missing rights, such as that for the transactional ID, say nothing about the record's topic.
	if kafka.Classify(err) == kafka.ClassTooLarge || errors.Is(err, kerr.TopicAuthorizationFailed) {
		err = &refusedError{record: r, job: x.jobs[slices.Index(x.records, r)], err: err}
	}
	return fmt.Errorf("producing in a transaction: %w", err)
}
