package worker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// readControl reads the recalls and cancels that the control topic holds for our cluster,
// and returns the offset from which to follow it. The topic keeps the latest record
// about each run for a day, which bounds the work.
func (w *worker) readControl(ctx context.Context) (map[int32]int64, error) {
	from := map[int32]int64{w.partitions.ofControl(w.o.Cluster): fetch.FromStart}
	return fetch.ReadWith(ctx, w.queries, w.o.Kafka.Log, w.o.Names.Control(), from, fetch.ReadCommitted, func(r *kgo.Record) error {
		// The workers that ran when an unreadable record was written have kept it.
		if c, err := w.control(r); len(r.Value) > 0 && err == nil && w.concerns(c) {
			w.remember(c)
		}
		return nil
	})
}

// remember takes a record that was written before the worker started.
func (w *worker) remember(c run.Control) {
	switch c.Type {
	case run.ControlFree, run.ControlCalls, run.ControlConfirm: // out of date
	case run.ControlReplaced:
		w.raiseIncarnation(c)
	case run.ControlRecall, run.ControlCancel, run.ControlDrain, run.ControlUndrain:
		w.step(claim.Controlled{Control: c})
	}
}

// concerns reports whether c is for workers of our cluster. Several clusters may share a
// partition. Records of earlier releases name no cluster.
func (w *worker) concerns(c run.Control) bool { return c.Cluster == "" || c.Cluster == w.o.Cluster }

// control decodes a control record and checks that it is in its place.
func (w *worker) control(r *kgo.Record) (run.Control, error) {
	c, err := topic.DecodeControl(r.Value)
	if err == nil && w.concerns(c) {
		err = topic.CheckControlPlace(r.Key, &c)
	}
	return c, err
}

// takeControl passes a control record to the loop. Every worker writes a dead letter for
// a record that it cannot read; all these letters have the same key.
func (w *worker) takeControl(r *kgo.Record, offsets *claim.ControlOffsets) {
	offsets.Read(r.Offset)
	if len(r.Value) == 0 {
		return
	}
	c, err := w.control(r)
	switch {
	case err != nil:
	case !w.concerns(c):
		return
	case c.Type == run.ControlReplaced:
		w.stopIfReplaced(c)
		return
	default:
		w.send(claim.Controlled{Control: c, Incarnation: w.incarnation, Contiguous: offsets.TakeContiguous()})
		return
	}
	w.metrics.unreadable.WithLabelValues(ofControl).Inc()
	w.o.Log.Error("ignoring an instruction from a scheduler, because it cannot be read. Run belfry dead list to see it",
		"partition", r.Partition, "offset", r.Offset, "error", err)
	w.reports.Produce(context.Background(), w.deadLetter(r, err), func(_ *kgo.Record, err error) {
		if err != nil {
			w.metrics.errors.WithLabelValues(whatDeadLetter, string(kafka.Classify(err))).Inc()
			w.o.Log.Error("Kafka did not acknowledge a dead letter, so belfry dead list may not show that failure", "error", err)
		}
	})
}
