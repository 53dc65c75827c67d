package owner

import (
	"context"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
)

const (
	// loadChunk is the number of records that a load decodes and passes to the core together.
	loadChunk = 250
	// loadAhead is the number of chunks that it decodes in advance.
	loadAhead = 4
)

// decoder turns the records of jobs, commands and events into inputs for the core. The loader creates it, and nobody
// changes it afterwards, so the goroutines of the load and then the consumer can all use it.
type decoder struct {
	p           *process.Process
	fieldTables *sync.Pool
	// replayed is the offset in jobs before which an earlier owner has handled all definitions.
	replayed int64
	// asideUntil has, for each job that is set aside, the offset from which its definition is new.
	asideUntil map[string]int64
}

// job returns the input for a record of the jobs topic: a definition, a deletion, or a dead letter if it cannot be read. It is called for each
// such record, in the load and by the consumer. A definition that was handled before is marked as replayed, so that the core does
// not take it for an edit, and does not bring back a job that was set aside with it.
func (d *decoder) job(r *kgo.Record) shard.Input {
	replayed := r.Offset < d.replayed || r.Offset < d.asideUntil[string(r.Key)]
	if len(r.Value) == 0 {
		return shard.JobChanged{Name: string(r.Key), Replayed: replayed}
	}
	table := d.fieldTables.Get().(*job.FieldTable)
	defer d.fieldTables.Put(table)
	j, err := topic.DecodeJobWith(table, r.Value)
	if err == nil {
		err = topic.CheckJobPartition(fetch.PlaceOf(r), r.Key, j.Job.Name, d.p.Shards)
	}
	if err != nil {
		u := unreadable(d.p, r, err)
		u.Job, u.Replayed = string(r.Key), replayed
		return u
	}
	return shard.JobChanged{Name: j.Job.Name, Job: &j.Job, AppliedAt: j.AppliedAt, Replayed: replayed}
}

// command returns the input for a record of the commands topic: a request such as run or pause, or a dead letter if it
// cannot be read. It is called for each such record, in the load and by the consumer.
func (d *decoder) command(r *kgo.Record) shard.Input {
	req, err := topic.DecodeRequest(r.Value)
	if err == nil {
		err = topic.CheckJobPartition(fetch.PlaceOf(r), r.Key, req.Job, d.p.Shards)
	}
	if err != nil {
		return unreadable(d.p, r, err)
	}
	return shard.Requested{Request: req}
}

// appendEvent appends the input for a record of the events topic, if that is a worker's report or a signal, or cannot be read. An owner's
// own decisions are not inputs. The consumer calls it for new events, and the load for those that the previous owner had not handled.
func (d *decoder) appendEvent(inputs []shard.Input, r *kgo.Record) []shard.Input {
	ev, err := d.event(r)
	if err != nil {
		return append(inputs, unreadable(d.p, r, err))
	}
	if !ev.Type.IsInput() {
		return inputs
	}
	return append(inputs, shard.Reported{Event: ev, Offset: r.Offset})
}

// event decodes a record of the events topic, and checks that its job belongs to this partition. The replay and appendEvent call it.
func (d *decoder) event(r *kgo.Record) (run.Event, error) {
	ev, err := topic.DecodeEvent(r.Value)
	if err == nil {
		err = topic.CheckJobPartition(fetch.PlaceOf(r), r.Key, ev.Job, d.p.Shards)
	}
	return ev, err
}

// unreadable counts and logs a record that cannot be decoded, and returns the input that makes a dead letter of it. The decoder and the
// timer feed call it. Other programs can write to the topics, and one bad record must not stop a shard.
func unreadable(p *process.Process, r *kgo.Record, why error) shard.Unreadable {
	p.Metrics.Unreadable.WithLabelValues(strings.TrimPrefix(r.Topic, p.Names.Prefix)).Inc()
	p.Log.Warn("unreadable record", "topic", r.Topic, "partition", r.Partition, "offset", r.Offset, "error", why)
	return shard.Unreadable{Letter: process.DeadLetter(r, why, p.Name)}
}

// readFunc calls each for some records, in the order of the log.
type readFunc func(ctx context.Context, each func(*kgo.Record) error) error

// decoded is a record with its value, or with the reason why it cannot be read.
type decoded[T any] struct {
	record *kgo.Record
	value  T
	err    error
}

// decodeAhead reads records and decodes them in chunks, on all processors. It calls take for the chunks in the order of the log, on
// the caller's goroutine. The loader uses it for states, events and definitions, because a scheduler with a million jobs
// spends most of its start on decoding.
func decodeAhead[T any](ctx context.Context, read readFunc, decode func(*kgo.Record) (T, error), take func([]decoded[T]) error) error {
	var group sync.WaitGroup
	defer group.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	chunks := make(chan chan []decoded[T], loadAhead)
	var records []*kgo.Record
	startChunk := func() error {
		chunk, all := make(chan []decoded[T], 1), records
		group.Go(func() { chunk <- decodeAll(all, decode) })
		records = make([]*kgo.Record, 0, loadChunk)
		if !process.Send(ctx, chunks, chunk) {
			return ctx.Err()
		}
		return nil
	}
	var failed error
	group.Go(func() {
		defer close(chunks)
		failed = read(ctx, func(r *kgo.Record) error {
			records = append(records, r)
			if len(records) < loadChunk {
				return nil
			}
			return startChunk()
		})
		if failed == nil {
			failed = startChunk()
		}
	})
	for chunk := range chunks {
		if err := take(<-chunk); err != nil {
			return err
		}
	}
	return failed
}

// decodeAll decodes one chunk of records. decodeAhead runs it in a new goroutine for each chunk.
func decodeAll[T any](records []*kgo.Record, decode func(*kgo.Record) (T, error)) []decoded[T] {
	all := make([]decoded[T], len(records))
	for i, r := range records {
		all[i].record = r
		all[i].value, all[i].err = decode(r)
	}
	return all
}
