package membership

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/scheduler/metrics"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
)

// controlWriter writes the records that the watcher sends outside any transaction: instructions for workers, and the dead letters of
// unreadable heartbeats. Losing one does no harm. It belongs to the watcher's goroutine.
type controlWriter struct {
	p      *process.Process
	writer *kafka.Writer
	// notified has the workers that were told since the last tick that a newer process uses their name, with that process's incarnation.
	notified map[string]int64
	// freeSlotsAt is when the free slots were last published.
	freeSlotsAt time.Time
}

// publishFreeSlots tells the workers of each cluster how many slots are free in it, so that they need not read all heartbeats. The watcher
// calls it after each membership snapshot, but only in the scheduler that owns shard 0. An idle `belfry up` skips most of those calls.
func (c *controlWriter) publishFreeSlots(members []member.Member) {
	if c.p.Status.IdleAndAlone() && time.Since(c.freeSlotsAt) <= member.IdleEvery-snapshotEvery/2 {
		return
	}
	c.freeSlotsAt = time.Now()
	for cluster, room := range member.FreeSlotsByCluster(members) {
		c.sendControl(run.Control{
			Type: run.ControlFree, Cluster: cluster,
			FreeSlots: room.Runs, FreeRetrySlots: room.Retries, FreeHeavySlots: room.Heavy, FreeCallSlots: room.Calls,
		}, metrics.WhatFreeSlots)
	}
}

// notifyReplaced tells a worker that a newer process uses its name, if the heartbeat b shows that. The watcher calls it for each new
// heartbeat, and each worker is told at most once in a tick. Workers do not read heartbeats themselves, because with many workers
// that would be most of Kafka's work.
func (c *controlWriter) notifyReplaced(view *member.View, b *member.Heartbeat, assignment []string) {
	over, ok := view.Superseded(*b)
	if !ok || c.notified[over.ID] == over.By || !responsibleFor(c.p.Name, over.ID, assignment) {
		return
	}
	c.notified[over.ID] = over.By
	if b.Incarnation == over.By && b.Seq == 1 {
		c.p.Metrics.Replaced.Inc() // once, however often the worker is told
	}
	c.sendControl(run.Control{Type: run.ControlReplaced, Cluster: over.Cluster, Member: over.ID, Incarnation: over.By}, metrics.WhatReplaced)
}

// responsibleFor reports whether a scheduler is one of the two that look after a worker. It is asked before a worker is told that it was
// replaced, and before its transactions are aborted. The two are the owner of the shard to which the worker's name hashes, and the next
// other owner. So one is left if the other is dead but still counts as live.
func responsibleFor(scheduler, id string, assignment []string) bool {
	if len(assignment) == 0 {
		return false
	}
	at := topic.Partition(id, int32(len(assignment)))
	ring := slices.Concat(assignment[at:], assignment[:at])
	next := slices.IndexFunc(ring, func(name string) bool { return name != ring[0] })
	isSecond := next > 0 && scheduler == ring[next]
	return scheduler == ring[0] || isSecond
}

// sendControl writes an instruction to the partition of the control topic that a cluster's workers read. publishFreeSlots and notifyReplaced
// call it. what names the instruction in the metric and the log if it cannot be sent.
func (c *controlWriter) sendControl(control run.Control, what string) {
	control.At = time.Now().UTC()
	value, err := topic.EncodeControl(control)
	if err != nil {
		c.p.Log.Error("internal error: cannot encode an instruction for workers, so it is not sent. Please report this as a bug", "what", what, "error", err)
		return
	}
	partition := topic.ControlPartition(control.Cluster, c.p.ControlPartitions)
	c.send(&kgo.Record{Topic: c.p.Names.Control(), Partition: partition, Key: []byte(topic.ControlKey(&control)), Value: value}, what)
}

// sendDeadLetter writes the dead letter for a heartbeat that the watcher could not decode. Every scheduler reads that record
// and writes its own letter. None can leave it to another, because the owners of shards can change at any time.
func (c *controlWriter) sendDeadLetter(letter run.DeadLetter) {
	value, err := topic.EncodeDeadLetter(letter)
	if err != nil {
		c.p.Log.Error("internal error: cannot encode a failure, so it is missing from belfry dead list. Please report this as a bug", "error", err)
		return
	}
	c.send(&kgo.Record{Topic: c.p.Names.Dead(), Partition: 0, Key: []byte(topic.DeadKey(&letter)), Value: value}, metrics.WhatDeadLetter)
}

// send produces one record for sendControl or sendDeadLetter, and does not wait for Kafka, because the watcher must keep reading heartbeats. A failure
// is only counted and logged.
func (c *controlWriter) send(r *kgo.Record, what string) {
	c.writer.TryProduce(context.Background(), r, func(_ *kgo.Record, err error) {
		if err != nil {
			c.p.Metrics.CountError(what, err)
			c.p.Log.Warn("cannot write a record to Kafka", "what", what, "error", err)
		}
	})
}
