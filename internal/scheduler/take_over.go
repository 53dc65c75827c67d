package scheduler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

// takeOver makes this scheduler the only one that can commit for the shard. It fences the last
// owner and ends its open transaction.
func (l *loop) takeOver(ctx context.Context) (*term, error) {
	options, err := l.o.Kafka.LongPollsWhenIdle()
	if err != nil {
		return nil, err
	}
	options = append(options, kgo.TransactionTimeout(txn.ShardTimeout), kgo.KeepControlRecords(), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	producer, err := txn.Open(ctx, l.o.Kafka, TransactionalID(l.o.Names, l.shard), options...)
	if err != nil {
		return nil, fmt.Errorf("fencing the shard's last owner: %w", err)
	}
	t := &term{loop: l, producer: producer, cl: producer.Client(), owners: map[int64]bool{}, intake: shard.NewIntake(l.o.Lead)}
	t.producerID.Store(producer.ID())
	return t, nil
}

// TransactionalID returns the ID with which a shard's owner fences the previous one.
func TransactionalID(names topic.Names, shard int32) string {
	return names.Prefix + "scheduler." + strconv.Itoa(int(shard))
}

func (t *term) close() { t.producer.Close() }

// load builds the core from the log.
func (t *term) load(ctx context.Context) error {
	if err := t.barrier(ctx); err != nil {
		return err
	}
	ends, err := t.ends(ctx)
	if err != nil {
		return err
	}
	if t.origin, err = LookUpOrigin(ctx, t.plain, t.o.Names); err != nil {
		return err
	}
	t.ended, t.clamped = ends, map[string]jobstate.JobState{}
	t.core = shard.New(shard.Config{Shard: t.shard, By: t.o.Name, Lead: leadWithOffset(t.o.Lead), BatchWindow: shard.BatchWindowFor(t.o.Lead)}, nil)
	unreadable, err := t.loadStates(ctx)
	if err != nil {
		return err
	}
	if err := t.clampOffsets(ctx, ends); err != nil {
		return err
	}
	if !t.drainingSince.IsZero() {
		t.written.Gaps = t.written.Gaps.With(MovingGap(t.drainingSince))
	}
	t.core.SetGaps(t.written.Gaps)
	t.replayed, t.recordChanged = t.written.Jobs, t.written.Stopped
	t.intake.Resume(shard.Offsets{Jobs: t.written.Jobs, Commands: t.written.Commands, Events: t.written.Events})
	if err := t.replay(ctx); err != nil {
		return err
	}
	asked, err := t.loadCommands(ctx)
	if err != nil {
		return err
	}
	starts, err := t.starts(ctx) // after the reading, during which Kafka may have deleted records
	if err != nil {
		return err
	}
	t.checkExpired(starts)
	t.early.Commands, t.early.Events = max(t.early.Commands, starts.Commands), max(t.early.Events, starts.Events)
	return t.loadJobs(ctx, append(t.refusedBefore(), unreadable...), asked)
}

// read reads the shard's partition of a topic from an offset to its end, and returns where to
// continue. The consumer will use the same connections.
func (t *term) read(ctx context.Context, name string, from int64, isolation fetch.Isolation, each func(*kgo.Record) error) (int64, error) {
	next, err := fetch.ReadWith(ctx, t.cl, t.o.Kafka.Log, name, map[int32]int64{t.shard: from}, isolation, each)
	return next[t.shard], err
}

// leadWithOffset adds half a second to a lead of whole seconds. Otherwise runs would be staged and
// claimed at the very instants at which others start and need Kafka and the processors.
func leadWithOffset(lead time.Duration) time.Duration {
	if lead == 0 || lead%time.Second != 0 {
		return lead
	}
	return lead + time.Second/2
}

// ends looks up where the shard's partitions end. After a power cut, that can be
// before what the last owner has read. Reading from there on would fail, and begin
// again with the oldest records.
func (t *term) ends(ctx context.Context) (ends shard.Offsets, err error) {
	var mu sync.Mutex
	var asking sync.WaitGroup
	for name, into := range map[string]*int64{
		t.o.Names.Jobs(): &ends.Jobs, t.o.Names.Commands(): &ends.Commands, t.o.Names.Events(): &ends.Events,
	} {
		asking.Go(func() {
			all, failed := fetch.EndOffsets(ctx, t.plain, name, t.shard)
			end, ok := all[t.shard]
			mu.Lock()
			defer mu.Unlock()
			if *into = end; !ok {
				err = errors.Join(err, fmt.Errorf("finding the end of %s/%d: %w", name, t.shard, failed))
			}
		})
	}
	asking.Wait()
	return ends, err
}

// clampOffsets corrects positions beyond the end of the log. It writes them at once: when
// the log has grown, the next owner could not tell that they are wrong.
func (t *term) clampOffsets(ctx context.Context, ends shard.Offsets) error {
	w := &t.written
	if len(t.clamped) == 0 && w.Jobs <= ends.Jobs && w.Commands <= ends.Commands && max(w.Events, w.Replay) <= ends.Events {
		return nil
	}
	t.o.Log.Warn("Kafka has lost records that the previous scheduler had already read, possibly after a power failure. Check recent runs with belfry runs", "shard", t.shard)
	w.Jobs, w.Commands = min(w.Jobs, ends.Jobs), min(w.Commands, ends.Commands)
	w.Events, w.Replay = min(w.Events, ends.Events), min(w.Replay, ends.Events)
	w.Shard, w.Owner, w.Incarnation, w.At = t.shard, t.o.Name, t.incarnation, time.Now().UTC()
	var x transaction
	if err := t.encode(&x, &shard.Effects{States: slices.Collect(maps.Values(t.clamped))}); err != nil {
		return err
	}
	if err := t.encodeRecord(&x, w); err != nil {
		return err
	}
	t.clamped = nil
	return t.transact(ctx, &x)
}

// barrier commits a record after everything that the last owner committed. The
// commit proves that this scheduler owns the shard. The records up to the
// barrier contain its complete state.
func (t *term) barrier(ctx context.Context) error {
	value, err := topic.EncodeShard(topic.ShardRecord{
		Shard: t.shard, Owner: t.o.Name, Incarnation: t.incarnation, At: time.Now().UTC(),
	})
	if err != nil {
		return err
	}
	var x transaction
	x.add(t.o.Names.State(), t.shard, "", topic.BarrierKey, value)
	return t.transact(ctx, &x)
}

// skipBacklog skips all existing commands and events. The shard's record is lost, so
// it is unknown which of them were handled, and handling them twice would be
// worse than not at all.
func (t *term) skipBacklog() {
	t.o.Log.Error("the saved Kafka offset of a group of jobs (shard) is lost, so recent commands such as run or cancel, and results from workers, may be ignored. Check belfry runs, and repeat any command that had no effect", "shard", t.shard)
	t.written.Commands, t.written.Events = t.ended.Commands, t.ended.Events
}

// replay applies the events after the written states. All transactions of the
// last owner have ended, because it is fenced. replay does not wait for open
// transactions of workers.
//
// It keeps the records that the last owner has not handled, up to the first open
// transaction. The first decisions need them: a run that has ended is in nobody's way.
func (t *term) replay(ctx context.Context) error {
	stable, err := fetch.LastStableOffset(ctx, t.plain, t.o.Names.Events(), t.shard)
	if err != nil {
		return err
	}
	read := func(ctx context.Context, each func(*kgo.Record) error) error {
		if max(stable, t.ended.Events) <= t.written.Replay {
			return nil
		}
		_, err := t.read(ctx, t.o.Names.Events(), t.written.Replay, fetch.ReadResolved, each)
		return err
	}
	decode := func(r *kgo.Record) replayed {
		ev, err := t.event(r)
		return replayed{r, ev, err}
	}
	err = decodeAhead(ctx, read, decode, func(chunk []replayed) error {
		for _, r := range chunk {
			// Without an owner's decision, its due times would be decided again.
			if errors.Is(r.err, topic.ErrVersion) && t.owners[r.at.ProducerID] {
				return fmt.Errorf("shard %d belongs to a later release: event at offset %d: %w", t.shard, r.at.Offset, r.err)
			}
			if r.err == nil {
				t.core.Replay(run.Logged{Event: r.event, Offset: r.at.Offset})
			}
			if r.at.Offset >= t.written.Events && r.at.Offset < stable {
				t.unhandled = append(t.unhandled, r.at)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	handled := t.core.EndReplay(t.written.Events, t.written.Replay)
	t.unhandled = slices.DeleteFunc(t.unhandled, func(r *kgo.Record) bool { return r.Offset < handled })
	slices.SortFunc(t.unhandled, func(a, b *kgo.Record) int { return cmp.Compare(a.Offset, b.Offset) })
	t.intake.Read.Events, t.early.Events = handled, max(handled, stable)
	return nil
}

// replayed is a decoded record of the events.
type replayed struct {
	at    *kgo.Record
	event run.Event
	err   error // why it cannot be read
}

// maxEarly is the number of requests that the first decisions wait for. Others are handled
// after them.
const maxEarly = 1000

// loadCommands returns the requests that the last owner has not handled. The first decisions
// need them: a job that was paused while the shard had no owner must not be caught up.
func (t *term) loadCommands(ctx context.Context) (asked []shard.Input, err error) {
	next := &t.early.Commands
	*next = t.intake.Read.Commands
	if *next >= t.ended.Commands {
		return nil, nil
	}
	_, err = t.read(ctx, t.o.Names.Commands(), *next, fetch.ReadCommitted, func(r *kgo.Record) error {
		if t.moreCommands = len(asked) == maxEarly; !t.moreCommands {
			asked, *next = append(asked, t.commandInput(r)), r.Offset+1
		}
		return nil
	})
	return asked, err
}

// freshBatchSize is how many definitions that no owner has handled go into one transaction.
const freshBatchSize = 2000

// definition is a decoded record of the jobs. It is fresh if no owner has handled it.
type definition struct {
	key   string
	input shard.Input
	fresh bool
}

func (t *term) decodeJob(r *kgo.Record) definition {
	return definition{string(r.Key), t.jobInput(r), r.Offset >= t.replayed}
}

// loadJobs passes every definition to the core, and then the requests in asked. An earlier
// owner has handled the definitions before the saved offset.
func (t *term) loadJobs(ctx context.Context, inputs, asked []shard.Input) error {
	var next int64
	wasAside := t.written.Aside // the first commit replaces it
	read := func(ctx context.Context, each func(*kgo.Record) error) (err error) {
		next, err = t.read(ctx, t.o.Names.Jobs(), fetch.FromStart, fetch.ReadCommitted, each)
		return err
	}
	err := decodeAhead(ctx, read, t.decodeJob, func(chunk []definition) error {
		for i := range chunk {
			inputs = append(inputs, chunk[i].input)
			delete(t.lostJobs.names, chunk[i].key)
		}
		if len(chunk) > 0 && chunk[0].fresh && len(inputs) < freshBatchSize {
			return nil
		}
		err := t.step(ctx, inputs)
		inputs = inputs[:0]
		return err
	})
	if err != nil {
		return err
	}
	t.intake.Read.Jobs = max(t.intake.Read.Jobs, next)
	inputs = append(inputs, t.lostJobs.inputs(t.o.Name)...)
	inputs = append(inputs, shard.JobsLoaded{})
	for _, a := range wasAside {
		inputs = append(inputs, shard.WasAside{Job: a.Job})
	}
	for _, r := range t.unhandled {
		inputs = t.appendEvent(inputs, r)
	}
	t.unhandled = nil
	t.intake.Read.Commands, t.intake.Read.Events = t.early.Commands, t.early.Events
	return t.step(ctx, append(inputs, asked...))
}
