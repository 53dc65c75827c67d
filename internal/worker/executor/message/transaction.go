package message

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

const (
	// lookUpTimeout limits the look-up of a topic's partitions.
	lookUpTimeout = 5 * time.Second
	// writeTimeout limits the wait for a producer together with the writes of its transaction.
	// The answer to the commit gets at least as long again.
	writeTimeout = 12 * time.Second
)

var (
	errNotHeld = errors.New("the worker lost contact with Kafka, so the run may have been reassigned")
	// errFinished aborts a transaction whose messages have their results already.
	errFinished = errors.New("the messages were not sent")
)

// send takes messages of one topic through the steps in the package's documentation, and gives
// each its result.
func (e *Executor) send(q *queue, batch []*message) {
	began := time.Now()
	if batch = e.address(q.topic, batch); len(batch) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
	defer cancel()
	p, err := e.pool.acquire(ctx)
	if err != nil {
		finish(batch, notSent(err))
		return
	}
	committing, cancel := context.WithTimeout(context.Background(), 2*writeTimeout)
	defer cancel()
	outcome, err := p.Transact(committing, func() error {
		if !e.write(ctx, p, batch) || !confirm(batch) {
			return errFinished
		}
		return nil
	})
	if p.Spent() != nil {
		e.discard(q, p)
	} else {
		e.pool.release(p)
	}

	switch outcome {
	case txn.Committed:
		e.progressed(q)
		e.metrics.seconds.Observe(time.Since(began).Seconds())
		for _, m := range batch {
			m.result <- result{status: statusCommitted, outcome: m.outcome}
		}
	case txn.Aborted:
		if !errors.Is(err, errFinished) {
			e.failAll(batch, err)
		}
	case txn.Unknown:
		e.log.Warn("Kafka did not confirm the messages that jobs sent. Belfry checks whether they arrived, and sends them again if not",
			"topic", q.topic, "messages", len(batch), "error", err)
		finish(batch, result{status: statusUnknown, err: err})
	}
}

func finish(batch []*message, r result) {
	for _, m := range batch {
		m.result <- r
	}
}

// address makes the records, and returns the messages whose partitions have a leader. The others
// get their results.
func (e *Executor) address(name string, batch []*message) []*message {
	ctx, cancel := context.WithTimeout(context.Background(), lookUpTimeout)
	defer cancel()
	leaders, err := fetch.Leaders(ctx, e.metadata, name)
	switch {
	case metadata.Missing(err):
		err = fmt.Errorf("topic %s does not exist (create it, for example with \"belfry topics create --topic %[1]s\")", name)
		finish(batch, result{status: statusRefused, err: err})
		return nil
	case err != nil:
		finish(batch, e.failure(name, err, 1))
		return nil
	}
	return slices.DeleteFunc(batch, func(m *message) bool {
		m.record = newRecord(m.attempt, len(leaders))
		offline := leaders[m.record.Partition] < 0
		if offline {
			m.result <- notSent(fmt.Errorf("partition %d is offline", m.record.Partition))
		}
		return offline
	})
}

// write writes the messages, and then their `finished` events. If it
// returns false, all messages have their results.
func (e *Executor) write(ctx context.Context, p *producer, batch []*message) bool {
	records := make([]*kgo.Record, len(batch))
	for i, m := range batch {
		records[i] = m.record
	}
	if _, err := txn.ProduceByLeader(ctx, p.Client(), records); err != nil {
		e.failAll(batch, err)
		return false
	}
	for i, m := range batch {
		records[i] = m.finished()
	}
	if _, err := txn.ProduceByLeader(ctx, p.Client(), records); err != nil {
		finish(batch, notSent(fmt.Errorf("writing the result: %w", err)))
		return false
	}
	return true
}

// failAll gives their results to messages that could not be written.
func (e *Executor) failAll(batch []*message, err error) {
	r := e.failure(batch[0].record.Topic, err, len(batch))
	// A producer that was fenced while it was idle learns it here.
	r.again = r.again || kafka.Classify(err) == kafka.ClassFenced
	finish(batch, r)
}

// failure returns the result of that many messages for which a topic has answered with err.
func (e *Executor) failure(name string, err error, messages int) result {
	invalid := kafka.Classify(err) == kafka.ClassTooLarge || errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.InvalidTopicException)
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return result{status: statusRefused, err: e.pool.kafka.SASL.WriteDenied(name)}
	case invalid && messages > 1: // Kafka refuses whole batches
		return result{again: true, alone: true}
	case invalid:
		return result{status: statusRefused, permanent: true, err: fmt.Errorf("topic %s refuses the message: %w", name, err)}
	}
	return notSent(err)
}

// confirm reports whether all messages may be committed. From then on their attempts cannot give
// up. If it returns false, all messages have their results.
func confirm(batch []*message) bool {
	for _, m := range batch { // all first, so that they share the worker's check
		m.worker.Written()
	}
	var held, others []*message
	for _, m := range batch {
		if m.worker.MayCommit() && m.decided.CompareAndSwap(false, true) {
			held = append(held, m)
		} else {
			others = append(others, m)
		}
	}
	if len(others) == 0 {
		return true
	}
	finish(others, notSent(errNotHeld))
	finish(held, result{again: true})
	return false
}
