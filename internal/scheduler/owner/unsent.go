package owner

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
)

// A signal is written to the events of its receiver's shard. While that partition has no leader, a
// transaction with such a signal cannot commit, and one need or lock would stop all jobs of the sender's
// shard. So the signal waits in a header of the shard's record, which commits with the decision.

const (
	// signalHeader marks signals, which are the only events with a header that a shard writes. A signal can
	// be for the sender's own shard, so the consumer decodes these, and skips the owner's other events.
	signalHeader = "signal"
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

// unsentSignals contains the signals that wait for an offline partition, oldest first.
type unsentSignals []signal

// loadUnsent returns the waiting signals that the previous owner has left in the headers of the shard's record. Each load calls it. It drops
// the signals of the jobs in aside, because Kafka may refuse those, and the shard would then never commit again.
func loadUnsent(record *kgo.Record, aside []string, log *slog.Logger) (unsent unsentSignals) {
	for _, h := range record.Headers {
		if h.Key != unsentHeader {
			continue
		}
		ev, err := topic.DecodeEvent(h.Value)
		if err != nil || ev.Signal == nil {
			log.Error("ignoring a saved update of a dependency or lock, because it cannot be read. Check belfry status for runs that keep waiting", "shard", record.Partition, "error", err)
			continue
		}
		unsent = append(unsent, signal{from: ev.Signal.From, to: ev.Job, value: h.Value})
	}
	return slices.DeleteFunc(unsent, func(s signal) bool { return slices.Contains(aside, s.from) })
}

// headers returns one header for each waiting signal. They are added each time that the shard's record is written.
func (u unsentSignals) headers() (headers []kgo.RecordHeader) {
	for _, s := range u {
		headers = append(headers, kgo.RecordHeader{Key: unsentHeader, Value: s.value})
	}
	return headers
}

// canSend reports whether the partition of a waiting signal has a leader again. The committer asks after each step, and
// then commits even if the step has decided nothing.
func (u unsentSignals) canSend(ctx context.Context, p *process.Process) bool {
	if len(u) == 0 {
		return false
	}
	offline := offlineShards(ctx, p)
	return slices.ContainsFunc(u, func(s signal) bool { return !slices.Contains(offline, topic.Partition(s.to, p.Shards)) })
}

// send adds the waiting signals and then the fresh ones of a step to x, and keeps those for offline partitions. The committer calls it
// for each transaction of a step. If changed is true, x must also contain the shard's record, whose headers store the kept ones.
func (u *unsentSignals) send(ctx context.Context, p *process.Process, x *transaction, fresh []run.Event) (changed bool, err error) {
	all := slices.Clone(*u)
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

	offline := offlineShards(ctx, p)
	var unsent unsentSignals
	size := 0
	for _, s := range all {
		partition := topic.Partition(s.to, p.Shards)
		if slices.Contains(offline, partition) {
			unsent = append(unsent, s)
			size += len(s.value)
			continue
		}
		x.add(p.Names.Events(), partition, s.from, s.to, s.value)
		x.records[len(x.records)-1].Headers = []kgo.RecordHeader{{Key: signalHeader}}
	}
	if size > maxUnsentBytes {
		return false, fmt.Errorf("partitions %v of %s have no leader, and more than %d KiB of dependency and lock updates are waiting",
			offline, p.Names.Events(), maxUnsentBytes>>10)
	}
	changed = len(*u)+len(unsent) > 0
	*u = unsent
	return changed, nil
}

// offlineShards returns the shards whose partition of events has no leader, according to the cached metadata. It is called
// whenever a shard has signals to send.
func offlineShards(ctx context.Context, p *process.Process) []int32 {
	p.Queues.Existing(ctx, p.Names.Events())
	return p.Queues.Offline(p.Names.Events())
}
