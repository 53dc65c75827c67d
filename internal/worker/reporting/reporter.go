package reporting

import (
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/worker/death"
	"github.com/belfry-cron/belfry/internal/worker/inbox"
	"github.com/belfry-cron/belfry/internal/worker/incarnation"
	"github.com/belfry-cron/belfry/internal/worker/metrics"
	"github.com/belfry-cron/belfry/internal/worker/topics"
)

// reportRetry is the pause before an event that Kafka refused is sent again. While Kafka
// does not answer, the client itself keeps trying.
const reportRetry = time.Second

// Config is what a Reporter uses.
type Config struct {
	// Writer produces the events and the dead letters.
	Writer      *kafka.Writer
	EventsTopic string
	DeadTopic   *topics.Topic
	// OnEvent is called with the last event of each run, once that is in the log.
	OnEvent func(run.Event, run.Run)

	Self          *incarnation.Self
	Inbox         *inbox.Inbox
	LastHeartbeat *death.LastHeartbeat
	Metrics       *metrics.Metrics
	Log           *slog.Logger
}

// Reporter encodes a worker's events and dead letters, and writes those that are not part of a transaction.
// It has no state of its own, so any goroutine may use it.
type Reporter struct {
	cfg Config
}

// New returns a reporter. The partitions of cfg.DeadTopic must have been counted.
func New(cfg Config) *Reporter { return &Reporter{cfg: cfg} }

// Record encodes an event as a record for the partition of its run's shard. It does not write it, so that
// claimers and transactional executors can put it into their transactions.
func (w *Reporter) Record(ev run.Event, shard int32) *kgo.Record {
	value, err := topic.EncodeEvent(ev)
	if err != nil {
		// It cannot happen: our events hold only values that JSON can express.
		w.cfg.Log.Error("internal error: cannot encode a report about a run. Please report this as a bug", "type", ev.Type, "run", ev.Run, "error", err)
	}
	return &kgo.Record{Topic: w.cfg.EventsTopic, Partition: shard, Key: []byte(ev.Job), Value: value}
}

// Queue adds the event that e asks for to b, and counts it. The loop calls it for each SendStarting,
// SendFinished, SendReturned and SendDropped. Nothing is sent before Flush.
func (w *Reporter) Queue(b *Batch, e claim.Effect) {
	ev, r, _ := w.cfg.Self.Author().Report(e, time.Now())
	w.cfg.Metrics.CountEvent(ev)
	b.add(report{ev, r, w.Record(ev, r.Shard)}, w.cfg.Self.Mono())
}

// Flush hands all events in b to the Kafka client and empties b, without waiting for acknowledgements. The
// loop calls it at the end of a step if b is urgent, and otherwise when b is due. The results reach the loop
// later, as inputs.
func (w *Reporter) Flush(b *Batch) {
	for _, r := range b.reports {
		if r.event.Type == run.EventStarting {
			w.sendStarting(r)
		} else {
			w.sendLast(r)
		}
	}
	clear(b.reports)
	b.reports, b.urgent, b.due = b.reports[:0], false, nil
}

// sendStarting produces a `starting` event for Flush, and later sends the loop StartingAcked or
// StartingFailed. It does not retry, because only claim.State knows whether the run is still to start.
func (w *Reporter) sendStarting(r report) {
	key := r.run.Key()
	w.cfg.Writer.Produce(context.Background(), r.record, func(_ *kgo.Record, err error) {
		if err != nil {
			w.reportFailed(run.EventStarting, key.ID, err)
			w.cfg.Inbox.Send(claim.StartingFailed{Key: key})
			return
		}
		w.cfg.Inbox.Send(claim.StartingAcked{Key: key})
	})
}

// sendLast produces the last event of a run (`finished`, `returned` or `dropped`) for Flush. It retries until
// Kafka acknowledges the event or the loop has ended. After the acknowledgement it sends the loop Settled,
// upon which the worker forgets the run.
func (w *Reporter) sendLast(r report) {
	w.cfg.Writer.Produce(context.Background(), r.record, func(_ *kgo.Record, err error) {
		if err == nil {
			w.cfg.OnEvent(r.event, r.run)
			if w.cfg.LastHeartbeat.MayOutliveKeeper(&r.run) {
				go w.cfg.LastHeartbeat.Settle(r.run.Key()) // it may wait for the keeper
			}
			w.cfg.Inbox.Send(claim.Settled{Key: r.run.Key()})
			return
		}
		w.reportFailed(r.event.Type, r.run.ID, err)
		time.AfterFunc(reportRetry, func() {
			select {
			case <-w.cfg.Inbox.Stopped():
			default:
				w.sendLast(report{r.event, r.run, w.Record(r.event, r.run.Shard)})
			}
		})
	})
}

// WriteSync produces one event and waits for its acknowledgement, retrying as often as it takes. It returns
// false if ctx ends first. It is used at startup for the `claimed` event of an adopted command, which must be
// in the log before the first heartbeat.
func (w *Reporter) WriteSync(ctx context.Context, ev run.Event, shard int32) bool {
	for {
		err := w.cfg.Writer.ProduceSync(ctx, w.Record(ev, shard))
		if err == nil {
			return true
		}
		w.reportFailed(ev.Type, ev.Run, err)
		if !clock.Sleep(ctx, reportRetry) {
			return false
		}
	}
}

// reportFailed counts and logs an event that Kafka has not acknowledged. Sending it again is up to the caller.
func (w *Reporter) reportFailed(what run.EventType, id run.ID, err error) {
	w.cfg.Metrics.CountError(metrics.WhatReport, err)
	w.cfg.Log.Warn("Kafka did not acknowledge a report about a run; retrying", "type", what, "run", id, "error", err)
}

// Unreadable returns the dead letter for a record of a queue or of the control topic that cannot be decoded.
// The caller writes it.
func (w *Reporter) Unreadable(r *kgo.Record, why error) *kgo.Record {
	letter := topic.Unreadable(time.Now().UTC(), w.cfg.Self.Name, why, fetch.PlaceOf(r), r.Key, r.Value)
	return w.DeadLetter(topic.DeadKey(&letter), letter)
}

// DeadLetter encodes a dead letter as a record with that key, for an unreadable record or a refused run. The
// caller writes it.
func (w *Reporter) DeadLetter(key string, letter run.DeadLetter) *kgo.Record {
	value, err := topic.EncodeDeadLetter(letter)
	if err != nil {
		w.cfg.Log.Error("internal error: cannot encode a failure, so it is missing from belfry dead list. Please report this as a bug", "error", err)
	}
	return w.cfg.DeadTopic.Record(key, value)
}

// SendDeadLetter produces a dead letter outside a transaction, and does not wait for Kafka. A failure is counted
// and logged, and the letter is not sent again.
func (w *Reporter) SendDeadLetter(letter *kgo.Record) {
	w.cfg.Writer.Produce(context.Background(), letter, func(_ *kgo.Record, err error) {
		if err != nil {
			w.cfg.Metrics.CountError(metrics.WhatDeadLetter, err)
			w.cfg.Log.Error("Kafka did not acknowledge a dead letter, so belfry dead list may not show that failure", "error", err)
		}
	})
}

const (
	// batchAfter is how many `finished` events are sent one by one within batchWindow. Further ones
	// wait for its end, or for another event with which they can share a request.
	batchAfter  = 8
	batchWindow = 50 * time.Millisecond
	// batchMaxWait is how long they wait from some 1,000 a second on. By then a `starting` has come.
	batchMaxWait = claim.StartAhead
)

// Batch holds the events that the loop has queued and not yet flushed, so that they share a produce request.
// They are already encoded, because encoding hundreds takes longer than the client lingers, and would split
// the request. A Batch belongs to the loop, and its zero value is empty.
type Batch struct {
	reports []report
	urgent  bool
	due     <-chan time.Time
	// n counts recent `finished` events. It is halved with each batchWindow, last at since.
	n     int
	since time.Duration
}

// Urgent reports whether the loop must flush the batch at the end of this step.
func (b *Batch) Urgent() bool { return b.urgent }

// Due returns a channel that fires when a batch that is not urgent must be flushed. It is nil while nothing waits.
func (b *Batch) Due() <-chan time.Time { return b.due }

// report is an event that waits to be sent, with its run and its encoded record.
type report struct {
	event  run.Event
	run    run.Run
	record *kgo.Record
}

// add appends a report for Queue, and decides when the batch must be flushed. now is the monotonic time. Every
// event makes the batch urgent, except for a `finished` while many runs are ending: that waits for at most
// batchMaxWait, to save requests.
func (b *Batch) add(r report, now time.Duration) {
	b.reports = append(b.reports, r)
	if r.event.Type != run.EventFinished {
		b.urgent = true
		return
	}
	if age := now - b.since; age >= batchWindow {
		b.since, b.n = now, b.n>>(age/batchWindow)
	}
	if b.n++; b.n <= batchAfter {
		b.urgent = true
	} else if b.due == nil {
		b.due = time.After(min(batchWindow*time.Duration(1+b.n/(2*batchAfter)), batchMaxWait))
	}
}
