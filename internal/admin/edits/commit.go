package edits

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

const (
	// editTries is how often a transaction is tried while other editors with the same transactional ID fence it.
	editTries = 8
	// editPause is the longest wait before the second try. It doubles with each try.
	editPause = 50 * time.Millisecond
	// abortWait is how long a failed transaction tries to abort, and an interrupted one to commit.
	abortWait = 3 * time.Second

	// A transaction of an apply has at most this many jobs, and ends with the job that reaches this size. While it is
	// open, schedulers cannot read later edits, and so they hold back requests.
	jobsPerTransaction, bytesPerTransaction = 1000, 1 << 20
	// firstTimeout is when Kafka aborts the transaction of an apply that was killed. It doubles with each
	// try, up to txn.ShardTimeout, so that a slow link or a stalled broker only costs tries.
	firstTimeout = 3 * time.Second
	// applyIDs is the number of transactional IDs from which each apply draws one. With a single ID, applies that
	// run at the same time would fence each other. With a new one for each, brokers would have to remember them all.
	applyIDs = 1024
)

// commitInParts writes records of jobs, each followed by its audit record, in small transactions. So a
// process that is killed leaves no audit record of a job that was not stored. An error says how many were written.
func (ed *Editor) commitInParts(ctx context.Context, records []*kgo.Record) error {
	if len(records) == 0 {
		return ed.author.Write(ctx) // it still warns of a passive Kafka
	}
	ctx, done := change.Complete(ctx, change.CompleteWithin)
	defer done()
	w := partWriter{editor: ed, timeout: firstTimeout}
	defer w.close()
	for stored := 0; stored < len(records); {
		part := firstPart(records[stored:])
		err := retryIfFenced(ctx, func() error { return w.try(ctx, part) })
		if err != nil && w.unsure != nil {
			err = fmt.Errorf("the jobs may or may not have been changed, because Kafka did not answer. When it is back, \"belfry plan\" shows what is left to apply: %w", err)
		}
		if err != nil && stored > 0 {
			return fmt.Errorf("at least %d of %d changes were made; apply again for the rest: %w", stored/2, len(records)/2, err)
		}
		if err != nil {
			return err
		}
		stored += len(part)
	}
	return nil
}

// firstPart returns the pairs of records that go into the next transaction.
func firstPart(records []*kgo.Record) []*kgo.Record {
	end, size := 0, 0
	for end < min(len(records), 2*jobsPerTransaction) && size < bytesPerTransaction {
		size += len(records[end].Value) + len(records[end+1].Value)
		end += 2
	}
	return records[:end]
}

// partWriter commits the parts of one apply. It keeps its producer until that is fenced, by its timeout or by another apply.
type partWriter struct {
	editor   *Editor
	producer *txn.Producer
	// timeout is that of the next producer.
	timeout time.Duration
	// unsure is an audit record of the last attempt, if that did not learn whether its commit worked.
	unsure *kgo.Record
}

// try makes one attempt to commit a part. It sends copies, because Kafka's client changes the records that it is given.
func (w *partWriter) try(ctx context.Context, part []*kgo.Record) error {
	if w.producer == nil || w.producer.Spent() != nil {
		if err := w.open(ctx); err != nil {
			return err
		}
	}
	if w.unsure != nil {
		committed, err := isCommitted(ctx, w.editor.author.Topics.Kafka, w.unsure)
		if err != nil {
			return err
		}
		w.unsure = nil
		if committed {
			return nil
		}
	}
	copies := make([]*kgo.Record, len(part))
	for i, r := range part {
		copies[i] = new(*r)
	}
	outcome, err := w.editor.commit(ctx, w.producer, copies)
	if outcome == txn.Unknown {
		w.unsure = copies[len(copies)-1]
	}
	return err
}

// isCommitted reports whether the ended transaction that wrote a record was committed. Kafka may log a commit
// and still answer that the producer was fenced. Writing that part again would double its audit records.
func isCommitted(ctx context.Context, o kafka.Options, written *kgo.Record) (found bool, err error) {
	from := map[int32]int64{written.Partition: written.Offset}
	_, err = fetch.ReadFrom(ctx, o, written.Topic, from, fetch.ReadCommitted, func(r *kgo.Record) error {
		found = found || r.Offset == written.Offset
		return nil
	})
	return found, err
}

// open replaces the producer by one with a random transactional ID.
func (w *partWriter) open(ctx context.Context) (err error) {
	w.close()
	topics := w.editor.author.Topics
	id := topics.Names.Prefix + cmp.Or(w.editor.options.ApplyID, "editor.apply") + "." + strconv.Itoa(rand.N(applyIDs))
	w.producer, err = txn.Open(ctx, topics.Kafka, id, kgo.TransactionTimeout(w.timeout))
	if err != nil {
		return fmt.Errorf("preparing to write the jobs: %w", err)
	}
	w.timeout = min(2*w.timeout, txn.ShardTimeout)
	return nil
}

func (w *partWriter) close() {
	if w.producer != nil {
		w.producer.Close()
	}
}

// commit writes jobs and their audit records in one transaction. It ends the transaction
// for a moment after its caller has gone, because an open one would hold up all readers.
func (ed *Editor) commit(ctx context.Context, producer *txn.Producer, records []*kgo.Record) (txn.Outcome, error) {
	committing, stop := txn.TransactionContext(ctx, abortWait)
	defer stop()
	outcome, err := producer.Transact(committing, func() error { return ed.author.ProduceWith(ctx, producer.Client(), records) })
	if outcome == txn.Committed {
		ed.author.NoteWritten(ctx, records)
	}
	if outcome == txn.Aborted {
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortWait)
		defer cancel()
		producer.Abort(ending)
	}
	return outcome, err
}

// retryIfFenced calls try again, after a random pause, while editors in other processes take its transactional ID.
func retryIfFenced(ctx context.Context, try func() error) (err error) {
	wait := editPause
	for range editTries {
		err = try()
		if kafka.Classify(err) != kafka.ClassFenced {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(rand.N(wait)):
			wait *= 2
		}
	}
	return fmt.Errorf("too many other changes at the same time. Try again: %w", err)
}
