package owner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/ownership"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
)

const (
	// maxEarly is the number of requests that a load reads before the first decisions. Others are handled after them.
	maxEarly = 1000
	// freshBatchSize is how many definitions that no owner has handled go into one transaction.
	freshBatchSize = 2000
)

// loader builds the core of a shard from the log, at the beginning of a term. It belongs to the owner's goroutine, and
// is dropped when the load ends. It reads with the producer's client, whose connections the consumer will use too.
type loader struct {
	p           *process.Process
	number      int32
	client      *kgo.Client
	state       *ownership.State
	refused     *refusals
	committer   *committer
	stepper     *stepper
	fieldTables *sync.Pool
	// slots limits how many large shards load at once, and holdsSlot is true while this load is one of them.
	slots     chan struct{}
	holdsSlot bool
	result    *loadResult
}

// loadResult is what the rest of a term needs from its load, besides the core.
type loadResult struct {
	// ends is where the shard's partitions ended when the term began.
	ends    shard.Offsets
	decoder *decoder
	// moreCommands is true if more than maxEarly requests were waiting.
	moreCommands bool
}

// load builds the core and commits its first decisions. The term calls it once, when the previous owner is fenced.
//
// The first decisions come last, because they catch up on the due times that passed without an owner. By then the core must
// know which runs have ended and which jobs were paused or edited meanwhile.
func (l *loader) load(ctx context.Context) error {
	defer l.releaseSlot()
	// The barrier follows everything that the previous owner has committed, so the records up to it are its complete state.
	if err := l.committer.commitRecord(ctx, topic.BarrierKey, topic.ShardRecord{At: time.Now().UTC()}, nil); err != nil {
		return err
	}
	names, ends := l.p.Names, &l.result.ends
	if err := lookUpOffsets(ctx, l.p.Client, l.number, endOf, map[string]*int64{names.Jobs(): &ends.Jobs, names.Commands(): &ends.Commands, names.Events(): &ends.Events}); err != nil {
		return err
	}
	states, err := l.loadStates(ctx)
	if err != nil {
		return err
	}
	if err := l.clampOffsets(ctx, states.clamped); err != nil {
		return err
	}
	if l.p.MovingGap != nil {
		l.state.Written.Gaps = l.state.Written.Gaps.With(l.p.MovingGap())
	}
	l.state.Resume()
	l.result.decoder = &decoder{p: l.p, fieldTables: l.fieldTables, replayed: l.state.Replayed, asideUntil: maps.Clone(l.refused.until)}

	var waiting backlog
	if err := l.replay(ctx, states.producers, &waiting); err != nil {
		return err
	}
	if l.p.Clock.InDoubt() { // the next stages decide by the time, such as which records have expired
		l.releaseSlot()
		return l.stepper.awaitClock(ctx)
	}
	if err := l.readCommands(ctx, &waiting); err != nil {
		return err
	}
	if err := l.checkExpired(ctx, &waiting); err != nil {
		return err
	}
	return l.loadJobs(ctx, append(l.refused.inputs(), states.problems...), &waiting)
}

// backlog contains the events and requests that the previous owner had not handled. They wait until the core has the definitions.
type backlog struct {
	events   []*kgo.Record
	requests []shard.Input
	// next is where the consumer continues after them.
	next shard.Offsets
}

// reader returns a function that passes on each record of the shard's partition of a topic, from an offset to the present end. The stages of
// a load call it once for each topic. The function stores the offset after the last record in next, unless that is nil.
func (l *loader) reader(name string, from int64, isolation fetch.Isolation, next *int64) readFunc {
	return func(ctx context.Context, each func(*kgo.Record) error) error {
		ends, err := fetch.ReadWith(ctx, l.client, l.p.Kafka.Log, name, map[int32]int64{l.number: from}, isolation, each)
		if next != nil {
			*next = ends[l.number]
		}
		return err
	}
}

// clampOffsets moves saved offsets that are beyond the end of the log back to that end, and commits them with the states in clamped.
// load calls it when the states are read, and it usually finds nothing.
//
// After a power cut, the log can end before what the previous owner has read. Reading from there would fail, and begin again with the
// oldest records. The correction is committed at once, because the next owner could not see the error once the log has grown.
func (l *loader) clampOffsets(ctx context.Context, clamped map[string]jobstate.JobState) error {
	w, ends := &l.state.Written, l.result.ends
	if len(clamped) == 0 && w.Jobs <= ends.Jobs && w.Commands <= ends.Commands && max(w.Events, w.Replay) <= ends.Events {
		return nil
	}
	l.p.Log.Warn("Kafka has lost records that the previous scheduler had already read, possibly after a power failure. Check recent runs with belfry runs", "shard", l.number)
	w.Jobs, w.Commands = min(w.Jobs, ends.Jobs), min(w.Commands, ends.Commands)
	w.Events, w.Replay = min(w.Events, ends.Events), min(w.Replay, ends.Events)
	w.At = time.Now().UTC()
	return l.committer.commitRecord(ctx, topic.ShardKey, *w, slices.Collect(maps.Values(clamped)))
}

// replay applies the events that are newer than the saved states, so that the core knows all that the previous owner knew. load calls
// it after the states. producers has the IDs of earlier owners, whose transactions have all ended. It does not wait for those of workers.
//
// It also puts the events that the previous owner had not handled into waiting, up to the first open transaction. The first decisions need
// them, or a run that has ended would still keep the next one from starting.
func (l *loader) replay(ctx context.Context, producers map[int64]bool, waiting *backlog) error {
	written, events := &l.state.Written, l.p.Names.Events()
	stable, err := fetch.LastStableOffset(ctx, l.p.Client, events, l.number)
	if err != nil {
		return err
	}
	apply := func(chunk []decoded[run.Event]) error {
		for _, r := range chunk {
			// If an owner's decision were skipped, its due times would be decided again.
			if errors.Is(r.err, topic.ErrVersion) && producers[r.record.ProducerID] {
				return fmt.Errorf("shard %d belongs to a later release: event at offset %d: %w", l.number, r.record.Offset, r.err)
			}
			if r.err == nil {
				l.state.Core.Replay(run.Logged{Event: r.value, Offset: r.record.Offset})
			}
			if r.record.Offset >= written.Events && r.record.Offset < stable {
				waiting.events = append(waiting.events, r.record)
			}
		}
		return nil
	}
	if max(stable, l.result.ends.Events) > written.Replay {
		if err := decodeAhead(ctx, l.reader(events, written.Replay, fetch.ReadResolved, nil), l.result.decoder.event, apply); err != nil {
			return err
		}
	}
	handled := l.state.Core.EndReplay(written.Events, written.Replay)
	waiting.events = slices.DeleteFunc(waiting.events, func(r *kgo.Record) bool { return r.Offset < handled })
	slices.SortFunc(waiting.events, func(a, b *kgo.Record) int { return cmp.Compare(a.Offset, b.Offset) })
	l.state.Intake.Read.Events, waiting.next.Events = handled, max(handled, stable)
	return nil
}

// readCommands puts the requests that the previous owner had not handled into waiting, up to maxEarly. load calls it after the replay.
// The first decisions need them, because a job that was paused while the shard had no owner must not be caught up.
func (l *loader) readCommands(ctx context.Context, waiting *backlog) error {
	from := l.state.Intake.Read.Commands
	waiting.next.Commands = from
	if from >= l.result.ends.Commands {
		return nil
	}
	return l.reader(l.p.Names.Commands(), from, fetch.ReadCommitted, nil)(ctx, func(r *kgo.Record) error {
		l.result.moreCommands = len(waiting.requests) == maxEarly
		if !l.result.moreCommands {
			waiting.requests = append(waiting.requests, l.result.decoder.command(r))
			waiting.next.Commands = r.Offset + 1
		}
		return nil
	})
}

// checkExpired looks up where commands and events start, and warns if Kafka has deleted records that no owner had handled. load
// calls it after it has read both topics, because Kafka may also delete records during that reading.
func (l *loader) checkExpired(ctx context.Context, waiting *backlog) error {
	var starts shard.Offsets
	if err := lookUpOffsets(ctx, l.p.Client, l.number, startOf, map[string]*int64{l.p.Names.Commands(): &starts.Commands, l.p.Names.Events(): &starts.Events}); err != nil {
		return err
	}
	loss := l.state.CheckExpired(starts, time.Now().UTC())
	if loss != (member.Loss{}) {
		l.p.Log.Warn("Kafka deleted records while no scheduler was running, so some work is unknown. Run belfry status", "shard", l.number, "runs", loss.Runs, "requests", loss.Requests)
	}
	waiting.next = waiting.next.Max(starts)
	return nil
}

// loadJobs is the last stage of a load. It gives the core the inputs and every definition, a chunk in each step. The final step
// tells the core that all jobs are loaded, and gives it the backlog. From that step on, the core decides due times.
//
// Definitions that an earlier owner has handled need no transaction. New ones do, so they are passed on in larger batches.
func (l *loader) loadJobs(ctx context.Context, inputs []shard.Input, waiting *backlog) error {
	var next int64
	decoder, lost, read := l.result.decoder, &l.committer.headers.lostJobs, &l.state.Intake.Read
	wasAside := l.state.Written.Aside // the first commit replaces it
	decode := func(r *kgo.Record) (shard.Input, error) { return decoder.job(r), nil }
	err := decodeAhead(ctx, l.reader(l.p.Names.Jobs(), fetch.FromStart, fetch.ReadCommitted, &next), decode, func(chunk []decoded[shard.Input]) error {
		for _, r := range chunk {
			inputs = append(inputs, r.value)
			delete(lost.names, string(r.record.Key))
		}
		fresh := len(chunk) > 0 && chunk[0].record.Offset >= l.state.Replayed
		if fresh && len(inputs) < freshBatchSize {
			return nil
		}
		err := l.stepper.step(ctx, inputs)
		inputs = inputs[:0]
		return err
	})
	if err != nil {
		return err
	}
	inputs = append(inputs, lost.inputs(l.p.Name)...)
	inputs = append(inputs, shard.JobsLoaded{})
	for _, a := range wasAside {
		inputs = append(inputs, shard.WasAside{Job: a.Job})
	}
	for _, r := range waiting.events {
		inputs = decoder.appendEvent(inputs, r)
	}
	*read = shard.Offsets{Jobs: max(read.Jobs, next), Commands: waiting.next.Commands, Events: waiting.next.Events}
	return l.stepper.step(ctx, append(inputs, waiting.requests...))
}
