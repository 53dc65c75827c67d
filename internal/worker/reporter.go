package worker

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/claim"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/run"
	"github.com/belfry-cron/belfry/internal/topic"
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
		w.o.Log.Error("encoding an event", "type", ev.Type, "run", ev.Run, "error", err)
	}
	return &kgo.Record{Topic: w.o.Names.Events(), Partition: shard, Key: []byte(ev.Job), Value: value}
}

// sendStarting writes a `starting` event and tells the loop whether it is in the log.
func (w *worker) sendStarting(ev run.Event, r run.Run) {
	w.produce(ev, r, func(err error) {
		if err != nil {
			w.tell(claim.StartingFailed{Key: r.Key()})
			return
		}
		w.tell(claim.StartingAcked{Key: r.Key()})
	})
}

const (
	// gatherAfter is how many `finished` events are sent one by one within gatherFor. Further ones
	// wait for its end, or for a `starting` with which they can share a request.
	gatherAfter = 8
	gatherFor   = 50 * time.Millisecond
)

// gathered holds the events that wait. It belongs to the loop.
type gathered struct {
	reports []report
	due     <-chan time.Time // nil if none waits
	// n counts recent events. It is halved with each gatherFor, last at since.
	n     int
	since time.Duration
}

type report struct {
	event run.Event
	run   run.Run
}

// gather sends the last event about a run: at once, or with others if there are many.
func (w *worker) gather(ev run.Event, r run.Run) {
	g := &w.gathered
	if age := w.mono() - g.since; age >= gatherFor {
		g.since, g.n = g.since+age, g.n>>(age/gatherFor)
	}
	if g.n++; g.n <= gatherAfter || ev.Type != run.EventFinished {
		w.sendLast(ev, r)
		return
	}
	if g.reports = append(g.reports, report{ev, r}); g.due == nil {
		g.due = time.After(gatherFor)
	}
}

func (w *worker) sendGathered() {
	g := &w.gathered
	for i := range g.reports {
		w.sendLast(g.reports[i].event, g.reports[i].run)
	}
	clear(g.reports)
	g.reports, g.due = g.reports[:0], nil
}

// sendLast writes the last event about a run, as often as it takes until it is in the
// log, and then tells the loop.
func (w *worker) sendLast(ev run.Event, r run.Run) {
	w.produce(ev, r, func(err error) {
		if err == nil {
			if apart(&r) {
				go w.farewell.settle(r.Key()) // it may wait for the keeper
			}
			w.tell(claim.Settled{Key: r.Key()})
			return
		}
		time.AfterFunc(reportRetry, func() {
			select {
			case <-w.stopped:
			default:
				w.sendLast(ev, r)
			}
		})
	})
}

// produce writes one event and then calls done with the error, if any.
func (w *worker) produce(ev run.Event, r run.Run, done func(error)) {
	w.reports.Produce(context.Background(), w.record(ev, r.Shard), func(_ *kgo.Record, err error) {
		switch {
		case err == nil && ev.Type != run.EventStarting:
			w.o.OnEvent(ev, r)
		case err != nil:
			w.refused(&ev, err)
		}
		done(err)
	})
}

// refused counts and logs an event that will be sent again.
func (w *worker) refused(ev *run.Event, err error) {
	w.metrics.errors.WithLabelValues(whatReport, string(kafka.Classify(err))).Inc()
	w.o.Log.Warn("Kafka did not acknowledge an event; it is sent again", "type", ev.Type, "run", ev.Run, "error", err)
}

// deadLetter returns the dead letter for r, which could not be read.
func (w *worker) deadLetter(r *kgo.Record, why error) *kgo.Record {
	letter := topic.Unreadable(time.Now().UTC(), w.o.Name, why, kafka.PlaceOf(r), r.Key, r.Value)
	value, err := topic.EncodeDeadLetter(letter)
	if err != nil {
		w.o.Log.Error("encoding a dead letter", "error", err)
	}
	key := topic.DeadKey(&letter)
	name, partition := w.partitions.ofDead(key)
	return &kgo.Record{Topic: name, Partition: partition, Key: []byte(key), Value: value}
}
