package scheduler

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

const (
	// timerPollWait is the longest wait of a fetch. A timer that becomes due by a resume or a command waits that long.
	timerPollWait = 500 * time.Millisecond
	// noTimersPollWait replaces it in a shard without timers.
	noTimersPollWait = 3 * time.Second
	// timerIdleEvery is how often a shard is told how far the requests of other shards were read.
	timerIdleEvery = 10 * time.Second
	// jobsReadEvery is how often the feed looks whether the loop has read the definitions.
	jobsReadEvery = 5 * time.Millisecond
)

// errTimersChanged means that the timers topic has other partitions or offsets than before.
var errTimersChanged = errors.New("the topic of timers was resized, truncated or recreated")

// timerFeed loads the timers of a term and reads their requests, beside the loop. Whatever fails here
// delays only timers.
type timerFeed struct {
	*term
	reader *kgo.Client
	into   chan<- batch
	muted  bool

	// The loop sets these after each step. wanted is closed once the shard has timers, and applied gets a
	// value when it has applied a batch.
	wanted, applied chan struct{}
	want            sync.Once
	due             atomic.Pointer[time.Time]
	jobsRead        atomic.Int64
	// handled is how far all requests of the shard are applied, or nil. The core only hears of that every timerIdleEvery.
	handled atomic.Pointer[map[int32]int64]
	// unapplied belongs to the loop.
	unapplied bool

	// next is where the feed goes on in the timers topic, or nil until the timers are loaded.
	next map[int32]int64
	// source is where those offsets are valid, or those of the stored cursor.
	source metadata.Origin
}

func (t *term) newTimerFeed(into chan<- batch) *timerFeed {
	f := &timerFeed{term: t, into: into, muted: t.refused.isMuted(t.o.Names.TimerState()), wanted: make(chan struct{}), applied: make(chan struct{}, 1)}
	f.stepped()
	return f
}

// stepped tells the feed what the last step of the loop has changed.
func (f *timerFeed) stepped() {
	f.due.Store(new(f.core.TimersDue()))
	f.jobsRead.Store(f.intake.Read.Jobs)
	f.status.hasTimers.Store(f.core.HasTimers())
	if f.core.HasTimers() {
		f.want.Do(func() { close(f.wanted) })
	}
	if f.unapplied && !f.core.TimersBusy() {
		f.unapplied = false
		f.applied <- struct{}{}
	}
}

// feed runs until ctx ends. It logs a failure once a minute.
func (f *timerFeed) feed(ctx context.Context) {
	var logged time.Time
	for wait := firstRetry; ctx.Err() == nil; wait = min(2*wait, lastRetry) {
		began, err := time.Now(), f.follow(ctx)
		if ctx.Err() != nil {
			return
		}
		f.handled.Store(nil)
		f.status.timersFailing.SetIfZero(time.Now())
		f.metrics.errors.WithLabelValues(whatTimers, string(kafka.Classify(err))).Inc()
		if time.Since(logged) > time.Minute {
			logged = time.Now()
			f.o.Log.Warn("timers are not firing, because they cannot be read from Kafka", "shard", f.shard, "error", err)
		}
		if time.Since(began) > lastRetry {
			wait = firstRetry
		}
		clock.Sleep(ctx, wait)
	}
}

// send gives the loop inputs, and waits until it has committed all that follows from them.
func (f *timerFeed) send(ctx context.Context, inputs ...shard.Input) error {
	if sendOrCancel(ctx, f.into, batch{inputs: inputs, timers: new(f.source)}) {
		select {
		case <-f.applied:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// follow passes the requests on until there is an error.
func (f *timerFeed) follow(ctx context.Context) (err error) {
	if err := f.awaitTopics(ctx); err != nil {
		return err
	}
	if f.reader, err = f.o.Kafka.Client(); err != nil {
		return err
	}
	defer f.reader.Close()
	poller, err := f.open(ctx)
	if err != nil {
		return err
	}
	var sent time.Time
	for {
		due := *f.due.Load()
		records, err := poller.Poll(ctx, f.pollWait(due))
		if err != nil {
			return err
		}
		f.status.timersFailing.Clear()
		own, requests := f.own(records)
		timerDue := !due.IsZero() && poller.MayHaveReached(due)
		if len(own) > 0 || timerDue || time.Since(sent) > timerIdleEvery {
			sent = time.Now()
			if err := f.pass(ctx, poller, own, requests); err != nil {
				return err
			}
		}
		f.next = poller.Next()
		f.handled.Store(new(maps.Clone(f.next)))
		if int(f.queues.existing(ctx, f.o.Names.Timers())) > len(f.next) {
			return errTimersChanged
		}
		if !requests && due.IsZero() && len(records) < loadChunk {
			clock.Sleep(ctx, pollPause) // or each request would cost a fetch of every shard
		}
	}
}

// pollWait returns how long the next poll may wait. due is when the next timer could fire, or zero.
func (f *timerFeed) pollWait(due time.Time) time.Duration {
	switch {
	case !due.IsZero():
		return min(timerPollWait, time.Until(due).Truncate(time.Millisecond)+time.Millisecond)
	case f.status.hasTimers.Load() || len(f.next) > 1: // a poll waits for the leaders of all partitions
		return timerPollWait
	}
	return noTimersPollWait
}

// pass gives the loop the records of a poll, and tells it as of when the topic was read.
func (f *timerFeed) pass(ctx context.Context, poller *fetch.Poller, records []*timer.Record, requests bool) error {
	asOf, err := poller.AsOf(ctx)
	if err != nil {
		return err
	}
	if requests {
		if err := f.awaitJobs(ctx); err != nil {
			return err
		}
	}
	return f.send(ctx, shard.TimersRead{Records: records, Next: poller.Next(), AsOf: asOf})
}

// open returns a poller at the shard's position. It loads the timers first, unless the shard has them.
func (f *timerFeed) open(ctx context.Context) (poller *fetch.Poller, err error) {
	name, from := f.o.Names.Timers(), map[int32]int64{}
	loaded, inputs := shard.TimersLoaded{}, []shard.Input(nil)
	lost := func(p int32, why string) {
		letter := run.DeadLetter{At: time.Now().UTC(), By: f.o.Name, Reason: "timers may be lost: " + why, Topic: name, Partition: p, Offset: from[p]}
		inputs = append(inputs, shard.Unreadable{Letter: letter})
	}
	partitions, errCount := f.queues.count(ctx, name)
	origin, err := metadata.LookUpOrigin(ctx, f.reader, f.o.Names.TimerState(), name)
	if origin.Recreated(f.source, 0) {
		f.next = nil
	}
	if err = cmp.Or(errCount, err); err == nil && f.next == nil {
		loaded, inputs, err = f.load(ctx)
	}
	if err != nil {
		return nil, err
	}
	if origin.Recreated(f.source, 0) {
		if loaded.Cursor = nil; f.status.hasTimers.Load() {
			lost(0, fmt.Sprintf("the topic was deleted and created again, with any requests that shard %d had not read", f.shard))
		}
	}
	for p := range partitions {
		from[p] = max(f.next[p], loaded.Cursor[p].From)
	}
	if poller, err = fetch.NewPoller(ctx, f.reader, name, from); err != nil {
		return nil, err
	}
	for p, next := range poller.Next() {
		switch {
		case next < from[p] && f.next != nil:
			f.next = nil
			return nil, errTimersChanged
		case next < from[p]: // a power cut has taken the end of the log
			loaded.Cursor[p] = timer.Position{From: next}
			if !f.source.HasIDs() && !origin.Embedded() {
				lost(p, fmt.Sprintf("the topic is shorter than shard %d had read; if it was created again, repeat its first %d requests", f.shard, next))
			}
		case next > from[p]:
			lost(p, fmt.Sprintf("Kafka deleted the requests up to offset %d before shard %d had read them", next-1, f.shard))
		}
	}
	if f.next == nil {
		inputs = append(inputs, loaded)
	}
	f.next, f.source = poller.Next(), origin
	return poller, f.send(ctx, append(inputs, shard.TimersRead{Next: maps.Clone(f.next)})...)
}

// own decodes the markers and the shard's requests, and reports whether there are any of the latter. A
// record that names no job belongs to the shard of the empty name.
func (f *timerFeed) own(records []*kgo.Record) (own []*timer.Record, requests bool) {
	for _, r := range records {
		if !r.Attrs.IsControl() && topic.Partition(topic.TimerJob(r.Value), f.o.Shards) != f.shard {
			continue
		}
		own, requests = append(own, TimerRecord(r, f.o.Name)), requests || !r.Attrs.IsControl()
	}
	return own, requests
}

// TimerRecord decodes a record of the timers topic. by is the writer of its dead letter.
func TimerRecord(r *kgo.Record, by string) *timer.Record {
	next := &timer.Record{Partition: r.Partition, Offset: r.Offset, Producer: r.ProducerID, Timestamp: r.Timestamp.UnixMilli()}
	if r.Attrs.IsControl() {
		if next.Kind = timer.Abort; fetch.IsCommitMarker(r) {
			next.Kind = timer.Commit
		}
		return next
	}
	var err error
	next.Request, err = topic.DecodeTimerRequest(r.Value)
	if next.Letter = deadLetter(r, cmp.Or(err, errors.New("")), by); r.Attrs.IsTransactional() {
		next.Kind = timer.Transactional
		next.Letter.Key, next.Letter.Value = bytes.Clone(next.Letter.Key), bytes.Clone(next.Letter.Value) // or it would keep its whole fetch
	}
	return next
}

// awaitJobs waits until the loop has read the definitions that were written before now. A request may
// concern a job that was applied just before it.
func (f *timerFeed) awaitJobs(ctx context.Context) error {
	end, err := fetch.HighWatermark(ctx, f.plain, f.o.Names.Jobs(), f.shard)
	for ; err == nil && f.jobsRead.Load() < end; err = ctx.Err() {
		clock.Sleep(ctx, jobsReadEvery)
	}
	return err
}
