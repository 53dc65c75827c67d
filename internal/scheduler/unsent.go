package scheduler

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// A signal is written to the events of its receiver's shard. While that partition has no leader, a
// transaction with such a signal cannot commit, and one need or lock would stop all jobs of the sender's
// shard. So the signal waits in a header of the shard's record, which commits with the decision.

const (
	// unsentHeader has one signal. A field of the record would not do: releases up to 0.6 cannot read
	// a record with more than 16 KiB of fields that they do not know.
	unsentHeader = "unsent"
	// maxUnsentBytes limits the signals that wait. Beyond it, the shard waits for the partition.
	maxUnsentBytes = 256 << 10
)

// signal is an encoded signal, with the jobs that send and receive it.
type signal struct {
	from, to string
	value    []byte
}

// loadUnsent returns the signals that the last owner has left in the shard's record.
func (t *term) loadUnsent(record *kgo.Record) (unsent []signal) {
	for _, h := range record.Headers {
		if h.Key != unsentHeader {
			continue
		}
		ev, err := topic.DecodeEvent(h.Value)
		if err != nil || ev.Signal == nil {
			t.o.Log.Error("ignoring a saved update of a dependency or lock, because it cannot be read. Check belfry status for runs that keep waiting", "shard", t.shard, "error", err)
			continue
		}
		unsent = append(unsent, signal{from: ev.Signal.From, to: ev.Job, value: h.Value})
	}
	// Kafka may refuse the signals of a job that is set aside, and the shard would never commit again.
	return slices.DeleteFunc(unsent, func(s signal) bool { return slices.Contains(t.refused.jobs, s.from) })
}

func (t *term) unsentHeaders() (headers []kgo.RecordHeader) {
	for _, s := range t.unsent {
		headers = append(headers, kgo.RecordHeader{Key: unsentHeader, Value: s.value})
	}
	return headers
}

// canSendUnsent reports whether the partition of a waiting signal has a leader again.
func (t *term) canSendUnsent(ctx context.Context) bool {
	if len(t.unsent) == 0 {
		return false
	}
	offline := t.offlineShards(ctx)
	return slices.ContainsFunc(t.unsent, func(s signal) bool { return !slices.Contains(offline, t.shardOf(s.to)) })
}

// sendSignals adds the waiting signals and then the new ones to x, and keeps those for offline
// partitions in t.unsent. If that has changed, x must also contain the shard's record.
func (t *term) sendSignals(ctx context.Context, x *transaction, fresh []run.Event) (changed bool, err error) {
	all := slices.Clone(t.unsent)
	for i := range fresh {
		value, err := topic.EncodeEvent(fresh[i])
		if err != nil {
			return false, fmt.Errorf("encoding a signal: %w", err)
		}
		all = append(all, signal{from: fresh[i].Signal.From, to: fresh[i].Job, value: value})
	}
	if len(all) == 0 {
		return false, nil
	}

	offline := t.offlineShards(ctx)
	var unsent []signal
	size := 0
	for _, s := range all {
		p := t.shardOf(s.to)
		if slices.Contains(offline, p) {
			unsent = append(unsent, s)
			size += len(s.value)
			continue
		}
		x.add(t.o.Names.Events(), p, s.from, s.to, s.value)
		x.records[len(x.records)-1].Headers = []kgo.RecordHeader{{Key: signalHeader}}
	}
	if size > maxUnsentBytes {
		return false, fmt.Errorf("partitions %v of %s have no leader, and more than %d KiB of dependency and lock updates are waiting",
			offline, t.o.Names.Events(), maxUnsentBytes>>10)
	}
	changed = len(t.unsent)+len(unsent) > 0
	t.unsent = unsent
	return changed, nil
}

// offlineShards returns the shards whose partition of the events has no leader.
func (t *term) offlineShards(ctx context.Context) []int32 {
	t.queues.existing(ctx, t.o.Names.Events())
	return t.queues.offlinePartitions(t.o.Names.Events())
}

func (t *term) shardOf(job string) int32 { return topic.Partition(job, t.o.Shards) }
