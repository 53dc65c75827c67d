package edits

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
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
	// abortWait is how long a failed transaction tries to abort.
	abortWait = 3 * time.Second
	// jobsPerTransaction keeps the transactions of a large apply short, because an open one holds up the readers of its topics.
	jobsPerTransaction = 1000
	// allShards is the turn of an apply, which does not fence the edits of single jobs.
	allShards = -1
)

// commitInParts writes records of jobs, each followed by its audit record, in transactions of a thousand jobs. So a
// process that is killed leaves no audit record of a job that was not stored. An error says how many were written.
func (ed *Editor) commitInParts(ctx context.Context, records []*kgo.Record) error {
	if len(records) == 0 {
		return ed.author.Write(ctx) // it still warns of a passive Kafka
	}
	release, err := ed.turns.take(ctx, allShards)
	if err != nil {
		return err
	}
	defer release()
	ctx, done := change.Complete(ctx, change.CompleteWithin)
	defer done()
	w := partWriter{editor: ed}
	defer w.close()
	stored := 0
	for part := range slices.Chunk(records, 2*jobsPerTransaction) {
		err := retryIfFenced(ctx, func() error { return w.try(ctx, part) })
		if err != nil && stored > 0 {
			return fmt.Errorf("at least %d of %d changes were made; apply again for the rest: %w", stored, len(records)/2, err)
		}
		if err != nil {
			return err
		}
		stored += jobsPerTransaction
	}
	return nil
}

// partWriter commits the parts of one apply. It keeps its producer until another apply fences it.
type partWriter struct {
	editor   *Editor
	producer *txn.Producer
	// unsure is an audit record of the last attempt, if that did not learn whether its commit worked.
	unsure *kgo.Record
}

// try makes one attempt to commit a part. It sends copies, because Kafka's client changes the records that it is given.
func (w *partWriter) try(ctx context.Context, part []*kgo.Record) (err error) {
	topics := w.editor.author.Topics
	if w.producer == nil || w.producer.Spent() != nil {
		w.close()
		w.producer, err = txn.Open(ctx, topics.Kafka, topics.Names.Prefix+cmp.Or(w.editor.options.ApplyID, "editor.apply"))
		if err != nil {
			return fmt.Errorf("preparing to write the jobs: %w", err)
		}
	}
	if w.unsure != nil {
		committed, err := isCommitted(ctx, topics.Kafka, w.unsure)
		w.unsure = nil
		if committed || err != nil {
			return err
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

func (w *partWriter) close() {
	if w.producer != nil {
		w.producer.Close()
	}
}

// commit writes jobs and their audit records in one transaction. It ends the transaction
// even if its caller has gone, because an open one would hold up all readers.
func (ed *Editor) commit(ctx context.Context, producer *txn.Producer, records []*kgo.Record) (txn.Outcome, error) {
	lasting := context.WithoutCancel(ctx)
	outcome, err := producer.Transact(lasting, func() error { return ed.author.ProduceWith(ctx, producer.Client(), records) })
	if outcome == txn.Committed {
		ed.author.NoteWritten(ctx, records)
	}
	if outcome == txn.Aborted {
		ending, cancel := context.WithTimeout(lasting, abortWait)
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
	return fmt.Errorf("too many other changes at the same time: %w", err)
}
