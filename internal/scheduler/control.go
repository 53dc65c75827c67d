package scheduler

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// broadcastFreeSlots publishes the free slots of each cluster, so that workers need not
// read all heartbeats. Only the owner of shard 0 does this.
func (w *watcher) broadcastFreeSlots(members []member.Member) {
	w.freeSlotsAt = time.Now()
	for cluster, room := range member.FreeSlotsByCluster(members) {
		w.sendControl(run.Control{
			Type: run.ControlFree, Cluster: cluster,
			FreeSlots: room.Runs, FreeRetrySlots: room.Retries, FreeHeavySlots: room.Heavy, FreeCallSlots: room.Calls,
		}, whatFreeSlots)
	}
}

// sendControl sends a control message to the workers of a cluster, without a
// transaction. Losing it does no harm.
func (w *watcher) sendControl(c run.Control, what string) {
	c.At = time.Now().UTC()
	value, err := topic.EncodeControl(c)
	if err != nil {
		w.o.Log.Error("internal error: cannot encode an instruction for workers, so it is not sent. Please report this as a bug", "what", what, "error", err)
		return
	}
	p := topic.ControlPartition(c.Cluster, w.controls)
	w.send(&kgo.Record{Topic: w.o.Names.Control(), Partition: p, Key: []byte(topic.ControlKey(&c)), Value: value}, what)
}

// unreadableHeartbeat writes a dead letter for an unreadable record in members.
// Every scheduler reads this topic and writes its own letter, because the
// owners of shards can change at any time. It ignores records from before the
// scheduler's start.
func (w *watcher) unreadableHeartbeat(r *kgo.Record, why error) {
	w.o.Log.Warn("unreadable heartbeat", "offset", r.Offset, "error", why)
	if !w.selfHeard {
		return
	}
	letter := deadLetter(r, why, w.o.Name)
	value, err := topic.EncodeDeadLetter(letter)
	if err != nil {
		w.o.Log.Error("internal error: cannot encode a failure, so it is missing from belfry dead list. Please report this as a bug", "error", err)
		return
	}
	w.send(&kgo.Record{Topic: w.o.Names.Dead(), Partition: 0, Key: []byte(topic.DeadKey(&letter)), Value: value}, whatDeadLetter)
}

// send produces a record without a transaction. Losing it does no harm.
func (w *watcher) send(r *kgo.Record, what string) {
	w.writer.TryProduce(context.Background(), r, func(_ *kgo.Record, err error) {
		if err != nil {
			w.metrics.errors.WithLabelValues(what, string(kafka.Classify(err))).Inc()
			w.o.Log.Warn("cannot write a record to Kafka", "what", what, "error", err)
		}
	})
}
