package worker

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// reportRetry is the pause before an event that Kafka refused is sent again. While Kafka
// does not answer, the client itself keeps trying.
const reportRetry = time.Second

// author returns the author of this worker's events.
func (w *worker) author() claim.Author {
	return claim.Author{Name: w.o.Name, Incarnation: w.incarnation}
}

// record returns the record of an event, for the partition of its run's shard.
func (w *worker) record(ev run.Event, shard int32) *kgo.Record {
	value, err := topic.EncodeEvent(ev)
	if err != nil {
		// It cannot happen: our events hold only values that JSON can express.
		w.o.Log.Error("internal error: cannot encode a report about a run. Please report this as a bug", "type", ev.Type, "run", ev.Run, "error", err)
	}
	return &kgo.Record{Topic: w.o.Names.Events(), Partition: shard, Key: []byte(ev.Job), Value: value}
}

const (
	// batchAfter is how many `finished` events are sent one by one within batchWindow. Further ones
	// wait for its end, or for another event with which they can share a request.
	batchAfter  = 8
	batchWindow = 50 * time.Millisecond
	// batchMaxWait is how long they wait from some 1,000 a second on. By then a `starting` has come.
	batchMaxWait = claim.StartAhead
)

// eventBatch holds the events that wait, at least for the end of a step. They are encoded already:
// encoding hundreds takes longer than the client lingers, and would split their request. It
// belongs to the loop.
type eventBatch struct {
	reports []report
	urgent  bool             // they are sent at the end of this step
	due     <-chan time.Time // else then; nil if none waits
	// n counts recent `finished` events. It is halved with each batchWindow, last at since.
	n     int
	since time.Duration
}

type report struct {
	event  run.Event
	run    run.Run
	record *kgo.Record
}

// add adds a report at the monotonic time now.
func (g *eventBatch) add(r report, now time.Duration) {
	g.reports = append(g.reports, r)
	if r.event.Type != run.EventFinished {
		g.urgent = true
		return
	}
	if age := now - g.since; age >= batchWindow {
		g.since, g.n = now, g.n>>(age/batchWindow)
	}
	if g.n++; g.n <= batchAfter {
		g.urgent = true
	} else if g.due == nil {
		g.due = time.After(min(batchWindow*time.Duration(1+g.n/(2*batchAfter)), batchMaxWait))
	}
}

func (w *worker) flushEvents() {
	g := &w.batch
	for i := range g.reports {
		if r := g.reports[i]; r.event.Type == run.EventStarting {
			w.sendStarting(r)
		} else {
			w.sendLast(r)
		}
	}
	clear(g.reports)
	g.reports, g.urgent, g.due = g.reports[:0], false, nil
}

// sendStarting writes a `starting` event and tells the loop whether it is in the log.
func (w *worker) sendStarting(r report) {
	key := r.run.Key()
	w.reports.Produce(context.Background(), r.record, func(_ *kgo.Record, err error) {
		if err != nil {
			w.reportFailed(run.EventStarting, key.ID, err)
			w.send(claim.StartingFailed{Key: key})
			return
		}
		w.send(claim.StartingAcked{Key: key})
	})
}

// sendLast writes the last event about a run, as often as it takes until it is in the
// log, and then tells the loop.
func (w *worker) sendLast(r report) {
	w.reports.Produce(context.Background(), r.record, func(_ *kgo.Record, err error) {
		if err == nil {
			w.o.OnEvent(r.event, r.run)
			if w.mayOutliveKeeper(&r.run) {
				go w.lastHeartbeat.settle(r.run.Key()) // it may wait for the keeper
			}
			w.send(claim.Settled{Key: r.run.Key()})
			return
		}
		w.reportFailed(r.event.Type, r.run.ID, err)
		time.AfterFunc(reportRetry, func() {
			select {
			case <-w.stopped:
			default:
				w.sendLast(report{r.event, r.run, w.record(r.event, r.run.Shard)})
			}
		})
	})
}

// reportFailed counts and logs an event that will be sent again.
func (w *worker) reportFailed(what run.EventType, id run.ID, err error) {
	w.metrics.errors.WithLabelValues(whatReport, string(kafka.Classify(err))).Inc()
	w.o.Log.Warn("Kafka did not acknowledge a report about a run; retrying", "type", what, "run", id, "error", err)
}

// deadLetter returns the dead letter for r, which could not be read.
func (w *worker) deadLetter(r *kgo.Record, why error) *kgo.Record {
	letter := topic.Unreadable(time.Now().UTC(), w.o.Name, why, fetch.PlaceOf(r), r.Key, r.Value)
	value, err := topic.EncodeDeadLetter(letter)
	if err != nil {
		w.o.Log.Error("internal error: cannot encode a failure, so it is missing from belfry dead list. Please report this as a bug", "error", err)
	}
	key := topic.DeadKey(&letter)
	name, partition := w.partitions.ofDead(key)
	return &kgo.Record{Topic: name, Partition: partition, Key: []byte(key), Value: value}
}
