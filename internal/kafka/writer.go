package kafka

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// replaceEvery limits how often a Writer replaces its client while Kafka keeps refusing it.
const replaceEvery = time.Second

// Writer writes records outside of transactions, in a process that runs for long. It replaces its
// client when that has become useless:
//
//   - A client never accepts the new ID of a topic that was deleted and created again.
//   - After some errors of InitProducerID, a client fails all further records.
//
// Purging the topic from the client would not be safe. That starts the sequence numbers over, and
// before Kafka 4.1 the client may have written to the new topic already. The broker would then
// acknowledge the next record as a duplicate, without storing it.
type Writer struct {
	// first is the client that the Writer began with. All others end with it.
	first    *kgo.Client
	refusals *Refusals

	mu       sync.Mutex
	current  *kgo.Client
	replaced time.Time
}

// NewWriter returns a Writer with a client of its own.
func (o Options) NewWriter(extra ...kgo.Opt) (*Writer, error) {
	cl, err := o.Client(extra...)
	if err != nil {
		return nil, err
	}
	return o.Writer(cl), nil
}

// Writer returns a Writer that begins with cl, and works until that is closed. cl must not consume.
func (o Options) Writer(cl *kgo.Client) *Writer {
	return &Writer{first: cl, current: cl, refusals: o.Refusals}
}

// Close closes all clients of the Writer, which fails the records that are not acknowledged.
func (w *Writer) Close() {
	w.first.Close()
	w.Client().Close()
}

// Client returns the client that writes now.
func (w *Writer) Client() *kgo.Client {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.current
}

type (
	promise = func(*kgo.Record, error)
	produce = func(*kgo.Client, context.Context, *kgo.Record, promise)
)

// Produce is like the client's Produce.
func (w *Writer) Produce(ctx context.Context, r *kgo.Record, done func(*kgo.Record, error)) {
	w.send(ctx, (*kgo.Client).Produce, r, done)
}

// TryProduce is like the client's TryProduce: it fails the record if the buffer is full.
func (w *Writer) TryProduce(ctx context.Context, r *kgo.Record, done func(*kgo.Record, error)) {
	w.send(ctx, (*kgo.Client).TryProduce, r, done)
}

// ProduceSync waits for the results of all records, and returns the first error.
func (w *Writer) ProduceSync(ctx context.Context, records ...*kgo.Record) error {
	results := make(chan error, len(records))
	for _, r := range records {
		w.Produce(ctx, r, func(_ *kgo.Record, err error) { results <- err })
	}
	var first error
	for range records {
		first = cmp.Or(first, <-results)
	}
	return first
}

func (w *Writer) send(ctx context.Context, how produce, r *kgo.Record, done promise) {
	began, cl := time.Now(), w.Client()
	finish := func(r *kgo.Record, err error) {
		w.refusals.note(r.Topic, began, err)
		done(r, err)
	}
	how(cl, ctx, r, func(r *kgo.Record, err error) {
		recreated := errors.Is(err, kerr.UnknownTopicID)
		switch {
		case recreated:
			w.replace(cl, 0)
		case mayBeFatal(err):
			w.replace(cl, replaceEvery)
		}

		// The record may have been given to a client just before that was replaced.
		next := w.Client()
		staleClient := recreated || errors.Is(err, kgo.ErrClientClosed)
		if staleClient && next != cl {
			next.TryProduce(ctx, r, finish) // a promise must not wait for room: it would hold up all later ones
			return
		}
		finish(r, err)
	})
}

// mayBeFatal reports whether an error may concern the client, and not just a record or its topic.
func mayBeFatal(err error) bool {
	code, answered := errors.AsType[*kerr.Error](err)
	if !answered || code.Retriable {
		return false
	}
	return Classify(err) != ClassTooLarge && !errors.Is(err, kerr.TopicAuthorizationFailed)
}

// replace gives the Writer a new client, unless old was replaced already or is younger than minAge.
func (w *Writer) replace(old *kgo.Client, minAge time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	owner := w.first.Context()
	if w.current != old || time.Since(w.replaced) < minAge || owner.Err() != nil {
		return
	}
	next, err := kgo.NewClient(w.first.Opts()...)
	if err != nil { // the options were valid for the first client
		return
	}
	w.current, w.replaced = next, time.Now()
	if old == w.first {
		context.AfterFunc(owner, func() { w.Client().Close() })
		return
	}
	go func() {
		_ = old.Flush(owner) // its records for other topics are still written
		old.Close()
	}()
}
