package message

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

const (
	// minReady is how many producers the pool tries to have ready. They take turns, because a
	// coordinator refuses the next transaction of an ID until it has written the last one's markers.
	minReady = 2
	// fenceTimeout limits an attempt to abort what an ID has left open.
	fenceTimeout = 2 * time.Second
	// reopenWait is the pause after a producer could not be opened.
	reopenWait = time.Second
)

var errNoProducer = errors.New("no transactional producer is ready; see the worker's log")

// pool opens a producer for each transactional ID when it is needed.
type pool struct {
	kafka  kafka.Options
	plain  *kgo.Client
	log    *slog.Logger
	closed <-chan struct{}
	ready  chan *producer
	wanted chan struct{} // each value has one more ID used
}

// producer is a producer of the pool.
type producer struct {
	*txn.Producer
	// discarded takes a function to call when the ID has a new producer.
	discarded chan func()
}

func newPool(k kafka.Options, plain *kgo.Client, log *slog.Logger, closed <-chan struct{}) *pool {
	return &pool{
		kafka: k, plain: plain, log: log, closed: closed,
		ready: make(chan *producer, txn.MessageProducers), wanted: make(chan struct{}, txn.MessageProducers),
	}
}

// acquire returns the producer that has been ready for longest. The caller must release or discard it.
func (l *pool) acquire(ctx context.Context) (*producer, error) {
	for range minReady - len(l.ready) {
		select {
		case l.wanted <- struct{}{}:
		default:
		}
	}
	select {
	case p := <-l.ready:
		return p, nil
	case <-ctx.Done():
	case <-l.closed:
	}
	return nil, errNoProducer
}

func (l *pool) release(p *producer) { l.ready <- p }

// maintain waits until the ID is needed, and then replaces its producer whenever that is
// discarded, until ctx ends.
func (l *pool) maintain(ctx context.Context, id string) {
	select {
	case <-l.wanted:
	case <-ctx.Done():
		return
	}
	defer l.fence(context.WithoutCancel(ctx), id)
	for recovered := func() {}; ctx.Err() == nil; {
		p, err := l.open(ctx, id)
		if err != nil {
			l.pause(ctx, id, err)
			continue
		}
		l.release(p)
		recovered()
		select {
		case recovered = <-p.discarded:
		case <-ctx.Done():
		}
		p.Close()
	}
}

// open returns a new producer. It waits until the last transaction of the ID has ended.
func (l *pool) open(ctx context.Context, id string) (*producer, error) {
	// Consumers that lack a codec stop at the first batch that has it.
	p, err := txn.Open(ctx, l.kafka, id, kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return nil, err
	}
	return &producer{Producer: p, discarded: make(chan func(), 1)}, nil
}

func (l *pool) pause(ctx context.Context, id string, err error) {
	if ctx.Err() == nil {
		l.log.Warn("cannot open a Kafka producer for job messages; retrying", "transactional_id", id, "error", err)
	}
	select {
	case <-time.After(reopenWait):
	case <-ctx.Done():
	}
}

// fence aborts the open transaction of the ID, if there is one. If that fails, its timeout does.
func (l *pool) fence(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(ctx, fenceTimeout)
	defer cancel()
	if err := txn.AbortOpenTransaction(ctx, l.plain, id); err != nil {
		l.log.Debug("a transactional ID was not fenced", "error", err)
	}
}
