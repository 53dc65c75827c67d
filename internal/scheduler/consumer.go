package scheduler

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// batch contains the inputs of a poll, and the next offset of each topic.
type batch struct {
	inputs []shard.Input
	read   shard.Offsets
	err    error
	// timers is set if the timerFeed waits for the batch to be applied. It says where its offsets are valid.
	timers *metadata.Origin
}

const (
	// pollPause follows a poll that brought little. Without it, each report of a
	// worker would cost Kafka a fetch.
	pollPause = 50 * time.Millisecond
	// signalPause replaces it for signalsFresh after a signal. A run that waits for its needs
	// starts after two more polls, and is not staged ahead.
	signalPause, signalsFresh = 10 * time.Millisecond, time.Second
)

// consume follows the shard's partitions of jobs, commands and events from the offsets in
// read. The client continues to fetch while the loop commits.
func (t *term) consume(ctx context.Context, read shard.Offsets, into chan<- batch) {
	names := t.o.Names
	at := func(offset int64) map[int32]kgo.Offset {
		return map[int32]kgo.Offset{t.shard: kgo.NewOffset().At(offset)}
	}
	t.cl.AddConsumePartitions(map[string]map[int32]kgo.Offset{
		names.Jobs():     at(read.Jobs),
		names.Commands(): at(read.Commands),
		names.Events():   at(read.Events),
	})
	commands, jobs := make(chan batch, maxCommandBatches), make(chan int64, 1)
	go t.delayCommands(ctx, read.Jobs, commands, jobs, into)
	next := positions{names.Jobs(): read.Jobs, names.Commands(): read.Commands, names.Events(): read.Events}
	var signalled time.Time
	for ctx.Err() == nil {
		b, asked := t.convert(t.cl.PollFetches(ctx), next)
		if slices.ContainsFunc(b.inputs, isSignal) {
			signalled = time.Now()
		}
		if !sendOrCancel(ctx, into, b) || asked.read.Commands > 0 && !sendOrCancel(ctx, commands, asked) {
			return
		}
		if b.read.Jobs > 0 {
			select {
			case <-jobs: // only the latest counts
			default:
			}
			jobs <- b.read.Jobs
		}
		if t.o.Lead > 0 && len(b.inputs) < loadChunk {
			pause := pollPause
			if time.Since(signalled) < signalsFresh {
				pause = signalPause
			}
			select {
			case <-ctx.Done():
			case <-time.After(pause):
			}
		}
	}
}

func isSignal(in shard.Input) bool {
	r, ok := in.(shard.Reported)
	return ok && r.Event.Signal != nil
}

// sendOrCancel sends a value unless ctx ends first.
func sendOrCancel[T any](ctx context.Context, into chan<- T, what T) bool {
	select {
	case into <- what:
		return true
	case <-ctx.Done():
		return false
	}
}

// positions contains, for each topic, the lowest offset that the shard has not read.
type positions map[string]int64

// advance moves past the records of a poll, and fails if one of them was read before. The client
// rewinds when a broker says that its offset is out of range. A stale leader says so too, because it
// lacks the newest records. Only a new load can tell whether the log was really cut.
func (p positions) advance(fetches kgo.Fetches) error {
	for r := range fetches.RecordsAll() {
		if r.Offset < p[r.Topic] {
			return fmt.Errorf("following %s/%d: the consumer went back from offset %d to %d", r.Topic, r.Partition, p[r.Topic], r.Offset)
		}
		p[r.Topic] = r.Offset + 1
	}
	return nil
}

// convert decodes the records of a poll. The core may use b at once. It may
// only use the commands in asked after the definitions that were written before
// them.
func (t *term) convert(fetches kgo.Fetches, expected positions) (b, asked batch) {
	fetches.EachError(func(name string, p int32, err error) {
		if b.err == nil {
			b.err = fmt.Errorf("following %s/%d: %w", name, p, err)
		}
	})
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		// The client skips deleted records in silence. Only a new load finds out what that means.
		if b.err == nil && p.Topic == t.o.Names.Events() && p.LogStartOffset > expected[p.Topic] {
			b.err = fmt.Errorf("following %s/%d: Kafka has deleted records that were not read", p.Topic, p.Partition)
		}
	})
	if b.err == nil {
		b.err = expected.advance(fetches)
	}
	if b.err != nil {
		return b, asked
	}
	jobs, commands, events := t.o.Names.Jobs(), t.o.Names.Commands(), t.o.Names.Events()
	fetches.EachRecord(func(r *kgo.Record) {
		next := r.Offset + 1
		control := r.Attrs.IsControl()
		switch r.Topic {
		case jobs:
			b.read.Jobs = next
			if !control {
				b.inputs = append(b.inputs, t.jobInput(r))
			}
		case commands:
			asked.read.Commands = next
			if !control {
				asked.inputs = append(asked.inputs, t.commandInput(r))
			}
		case events:
			b.read.Events = next
			ownDecision := r.ProducerID == t.producerID.Load() && len(r.Headers) == 0 // see signalHeader
			if control && r.ProducerID == t.producerID.Load() && r.Offset >= t.ended.Events {
				t.noteBrokerTime(r.Timestamp)
			}
			if !control && !ownDecision {
				b.inputs = t.appendEvent(b.inputs, r)
			}
		}
	})
	return b, asked
}

// jobInput decodes a definition.
func (t *term) jobInput(r *kgo.Record) shard.Input {
	replayed := r.Offset < t.replayed || t.refused.known(string(r.Key), r.Offset)
	if len(r.Value) == 0 {
		return shard.JobChanged{Name: string(r.Key), Replayed: replayed}
	}
	table := t.fieldTables.Get().(*job.FieldTable)
	defer t.fieldTables.Put(table)
	j, err := topic.DecodeJobWith(table, r.Value)
	if err == nil {
		err = topic.CheckJobPartition(fetch.PlaceOf(r), r.Key, j.Job.Name, t.o.Shards)
	}
	if err != nil {
		u := t.unreadable(r, err)
		u.Job, u.Replayed = string(r.Key), replayed
		return u
	}
	return shard.JobChanged{Name: j.Job.Name, Job: &j.Job, AppliedAt: j.AppliedAt, Replayed: replayed}
}

func (t *term) commandInput(r *kgo.Record) shard.Input {
	req, err := topic.DecodeRequest(r.Value)
	if err == nil {
		err = topic.CheckJobPartition(fetch.PlaceOf(r), r.Key, req.Job, t.o.Shards)
	}
	if err != nil {
		return t.unreadable(r, err)
	}
	return shard.Requested{Request: req}
}

// appendEvent appends a worker's event or a signal.
func (t *term) appendEvent(inputs []shard.Input, r *kgo.Record) []shard.Input {
	ev, err := t.event(r)
	if err != nil {
		return append(inputs, t.unreadable(r, err))
	}
	if !ev.Type.IsInput() {
		return inputs
	}
	return append(inputs, shard.Reported{Event: ev, Offset: r.Offset})
}

// event decodes an event of the shard.
func (t *term) event(r *kgo.Record) (run.Event, error) {
	ev, err := topic.DecodeEvent(r.Value)
	if err == nil {
		err = topic.CheckJobPartition(fetch.PlaceOf(r), r.Key, ev.Job, t.o.Shards)
	}
	return ev, err
}

func (t *term) unreadable(r *kgo.Record, why error) shard.Unreadable {
	t.metrics.unreadable.WithLabelValues(strings.TrimPrefix(r.Topic, t.o.Names.Prefix)).Inc()
	t.o.Log.Warn("unreadable record", "topic", r.Topic, "partition", r.Partition, "offset", r.Offset, "error", why)
	return shard.Unreadable{Letter: deadLetter(r, why, t.o.Name)}
}

func deadLetter(r *kgo.Record, why error, by string) run.DeadLetter {
	return topic.Unreadable(time.Now().UTC(), by, why, fetch.PlaceOf(r), r.Key, r.Value)
}
