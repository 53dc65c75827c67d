package owner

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
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/scheduler/metrics"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

const (
	// timerPollWait is the longest wait of a fetch. A timer that becomes due by a resume or a command waits that long.
	timerPollWait = 500 * time.Millisecond
	// noTimersPollWait replaces it in a shard without timers.
	noTimersPollWait = 3 * time.Second
	// timerIdleEvery is how often a shard is told how far the requests of other shards were read.
	timerIdleEvery = 10 * time.Second
	// jobsReadEvery is how often the feed looks whether the owner has read the definitions.
	jobsReadEvery = 5 * time.Millisecond
)

// errTimersChanged means that the timers topic has other partitions or offsets than before.
var errTimersChanged = errors.New("the topic of timers was resized, truncated or recreated")

// timerFeed loads a shard's timers, and then reads the requests for them, on a goroutine of its own. Whatever fails here
// delays only timers, and does not end the term.
type timerFeed struct {
	p        *process.Process
	status   *status.Shard
	progress *timerProgress
	into     chan<- batch
	// muted is true at first if Kafka has just denied writes to the topic of the timers' state.
	muted  bool
	reader *kgo.Client
	// next is where the feed continues in the timers topic, or nil until the timers are loaded.
	next map[int32]int64
	// source says where those offsets are valid, or those of the stored cursor.
	source metadata.Origin
}

// timerProgress is all that a timer feed and the owner's goroutine share, besides the batches.
type timerProgress struct {
	// The owner writes these after each step, and the feed reads them. wanted is closed once the shard has timers, and
	// applied gets a value when the core has applied a batch of the feed. due is when the next timer could fire, or zero.
	wanted, applied chan struct{}
	want            sync.Once
	due             readiness.Latest[time.Time]
	jobsRead        atomic.Int64
	// queued is for the consumer, and says that due timers wait for runs to end.
	queued atomic.Bool
	// The feed writes handled after each poll, and the owner reads it when it saves. It says how far all requests of the shard are applied, or is nil.
	handled atomic.Pointer[map[int32]int64]
}

// run is the goroutine of the feed, which the term starts after the load. It follows the timers topic until ctx ends, and begins again
// after each error. It logs a failure at most once a minute.
func (f *timerFeed) run(ctx context.Context) {
	var logged time.Time
	for wait := firstRetry; ctx.Err() == nil; wait = min(2*wait, lastRetry) {
		began, err := time.Now(), f.follow(ctx)
		if ctx.Err() != nil {
			return
		}
		f.progress.handled.Store(nil)
		f.status.TimersFailing.SetIfZero(time.Now())
		f.p.Metrics.CountError(metrics.WhatTimers, err)
		if time.Since(logged) > time.Minute {
			logged = time.Now()
			f.p.Log.Warn("timers are not firing, because they cannot be read from Kafka", "shard", f.status.Number, "error", err)
		}
		if time.Since(began) > lastRetry {
			wait = firstRetry
		}
		clock.Sleep(ctx, wait)
	}
}

// send gives the owner a batch of inputs, and waits until it has committed all that follows from them. The feed calls it with
// the loaded timers, and then for its polls. The wait keeps a flood of requests in Kafka instead of in memory.
func (f *timerFeed) send(ctx context.Context, inputs ...shard.Input) error {
	if process.Send(ctx, f.into, batch{inputs: inputs, timers: new(f.source)}) {
		select {
		case <-f.progress.applied:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// follow waits for the topics, loads the timers if necessary, and then polls for requests until there is an error. run calls it in a loop.
// The owner hears of a poll if it has records for this shard, if a timer may be due, and otherwise every timerIdleEvery.
func (f *timerFeed) follow(ctx context.Context) (err error) {
	if err := f.awaitTopics(ctx); err != nil {
		return err
	}
	if f.reader, err = f.p.Kafka.Client(); err != nil {
		return err
	}
	defer f.reader.Close()
	poller, err := f.open(ctx)
	if err != nil {
		return err
	}
	var sent time.Time
	for {
		due := f.progress.due.Get()
		records, err := poller.Poll(ctx, f.pollWait(due))
		if err != nil {
			return err
		}
		f.status.TimersFailing.Clear()
		own, requests := f.decodeOwn(records)
		timerDue := !due.IsZero() && poller.MayHaveReached(due)
		if len(own) > 0 || timerDue || time.Since(sent) > timerIdleEvery {
			sent = time.Now()
			if err := f.sendPoll(ctx, poller, own, requests); err != nil {
				return err
			}
		}
		f.next = poller.Next()
		f.progress.handled.Store(new(maps.Clone(f.next)))
		if int(f.p.Queues.Existing(ctx, f.p.Names.Timers())) > len(f.next) {
			return errTimersChanged
		}
		if !requests && due.IsZero() && len(records) < loadChunk {
			clock.Sleep(ctx, pollPause) // or each request would cost a fetch of every shard
		}
	}
}

// pollWait returns how long the next poll may wait for requests, and is called before each one. due is when the next timer could fire, or
// zero. A timer fires only when the topic was read up to its time, because a request could still cancel it. So the poll must end by then.
func (f *timerFeed) pollWait(due time.Time) time.Duration {
	switch {
	case !due.IsZero():
		return min(timerPollWait, time.Until(due).Truncate(time.Millisecond)+time.Millisecond)
	case f.status.HasTimers.Load() || len(f.next) > 1: // a poll waits for the leaders of all partitions
		return timerPollWait
	}
	return noTimersPollWait
}

// sendPoll sends the owner the shard's records of one poll, with the time as of which the topic has been read. follow calls it. If there
// are requests among the records, it first waits until the owner has the definitions that were written before them.
func (f *timerFeed) sendPoll(ctx context.Context, poller *fetch.Poller, records []*timer.Record, requests bool) error {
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

// open returns a poller at the shard's position in the timers topic. follow calls it at the beginning of the term and after each error.
// Unless the core has the timers already, it loads them and sends them to the owner. If requests may be lost, because the topic was
// recreated, is shorter than before or has expired, it also sends a dead letter that says so.
func (f *timerFeed) open(ctx context.Context) (poller *fetch.Poller, err error) {
	name, from := f.p.Names.Timers(), map[int32]int64{}
	loaded, inputs := shard.TimersLoaded{}, []shard.Input(nil)
	lost := func(p int32, why string) {
		letter := run.DeadLetter{At: time.Now().UTC(), By: f.p.Name, Reason: "timers may be lost: " + why, Topic: name, Partition: p, Offset: from[p]}
		inputs = append(inputs, shard.Unreadable{Letter: letter})
	}
	partitions, errCount := f.p.Queues.Count(ctx, name)
	origin, err := metadata.LookUpOrigin(ctx, f.reader, f.p.Names.TimerState(), name)
	if origin.Recreated(f.source, 0) {
		f.next = nil
	}
	err = cmp.Or(errCount, err)
	if err == nil && f.next == nil {
		loaded, inputs, err = f.load(ctx)
	}
	if err != nil {
		return nil, err
	}
	if origin.Recreated(f.source, 0) {
		loaded.Cursor = nil
		if f.status.HasTimers.Load() {
			lost(0, fmt.Sprintf("the topic was deleted and created again, with any requests that shard %d had not read", f.status.Number))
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
				lost(p, fmt.Sprintf("the topic is shorter than shard %d had read; if it was created again, repeat its first %d requests", f.status.Number, next))
			}
		case next > from[p]:
			lost(p, fmt.Sprintf("Kafka deleted the requests up to offset %d before shard %d had read them", next-1, f.status.Number))
		}
	}
	if f.next == nil {
		inputs = append(inputs, loaded)
	}
	f.next, f.source = poller.Next(), origin
	return poller, f.send(ctx, append(inputs, shard.TimersRead{Next: maps.Clone(f.next)})...)
}

// decodeOwn decodes the transaction markers of a poll and the requests for this shard's jobs, and reports whether there are any requests.
// follow calls it after each poll. Applications write to any partition, so every shard reads all of them. A record that names
// no job belongs to the shard of the empty name.
func (f *timerFeed) decodeOwn(records []*kgo.Record) (own []*timer.Record, requests bool) {
	for _, r := range records {
		if !r.Attrs.IsControl() && topic.Partition(topic.TimerJob(r.Value), f.p.Shards) != f.status.Number {
			continue
		}
		own, requests = append(own, TimerRecord(r, f.p.Name)), requests || !r.Attrs.IsControl()
	}
	return own, requests
}

// TimerRecord decodes a request or a transaction marker of the timers topic. The timer feed calls it for each record of its shard, and
// `belfry move` for the requests that no shard has read. The result includes the dead letter to write if the request is
// refused, and by is the writer of that letter.
func TimerRecord(r *kgo.Record, by string) *timer.Record {
	next := &timer.Record{Partition: r.Partition, Offset: r.Offset, Producer: r.ProducerID, Timestamp: r.Timestamp.UnixMilli()}
	if r.Attrs.IsControl() {
		next.Kind = timer.Abort
		if fetch.IsCommitMarker(r) {
			next.Kind = timer.Commit
		}
		return next
	}
	var err error
	next.Request, err = topic.DecodeTimerRequest(r.Value)
	next.Letter = process.DeadLetter(r, cmp.Or(err, errors.New("")), by)
	if r.Attrs.IsTransactional() {
		next.Kind = timer.Transactional
		next.Letter.Key, next.Letter.Value = bytes.Clone(next.Letter.Key), bytes.Clone(next.Letter.Value) // or it would keep its whole fetch
	}
	return next
}

// awaitJobs waits until the owner has read the definitions that were written before now. sendPoll calls it before it passes requests
// on, because a request may concern a job that was applied just before it.
func (f *timerFeed) awaitJobs(ctx context.Context) error {
	end, err := fetch.HighWatermark(ctx, f.p.Client, f.p.Names.Jobs(), f.status.Number)
	for ; err == nil && f.progress.jobsRead.Load() < end; err = ctx.Err() {
		clock.Sleep(ctx, jobsReadEvery)
	}
	return err
}

// timerTopicsEvery is how often a scheduler without timers looks whether their topics exist. Its shards
// then read the requests too, so that one for an unknown job becomes a dead letter.
const timerTopicsEvery = 30 * time.Second

// awaitTopics returns when both topics for timers exist. follow calls it first, and in an installation without timers the feed waits here
// for good. When the shard gets a job with timers, it creates the topics, or fails if this scheduler may not create them.
func (f *timerFeed) awaitTopics(ctx context.Context) error {
	names := f.p.Names
	for first := true; ; first = false {
		shards := f.p.Queues.Existing(ctx, names.TimerState())
		switch {
		case f.muted:
			f.muted = false
			clock.Sleep(ctx, tryClosedAgain)
		case shards > 0 && shards < f.p.Shards:
			return fmt.Errorf("%s has %d partitions, and needs one for each of the %d shards", names.TimerState(), shards, f.p.Shards)
		case shards > 0 && f.p.Queues.Existing(ctx, names.Timers()) > 0:
			f.status.NoTimerTopics.Store(false)
			return nil
		case first:
			f.status.NoTimerTopics.Store(!f.p.Options.CreateTopics || f.p.Queues.Admin.CreationDenied(ctx, names.Timers()))
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Until(time.Now().Truncate(timerTopicsEvery).Add(timerTopicsEvery))): // all shards share one request
		case <-f.progress.wanted:
			if !f.p.Options.CreateTopics {
				return fmt.Errorf("%s and %s do not exist or may not be read; create them with `belfry topics create --timers`, and grant the rights with `belfry acls`", names.Timers(), names.TimerState())
			}
			_, err := f.p.Queues.Admin.EnsureTopics(ctx, nil, f.p.Shards, topicadmin.EnsureOptions{Timers: true, SkipHidden: true})
			return err
		}
	}
}

// load reads the shard's pending timers and its cursor from the topic of the timers' state. open calls it once in a term, and again if the
// timers topic has changed. It also returns the dead letters for damaged timers. It fails while a transaction
// in that partition is open, because it is then unknown which timers have fired.
func (f *timerFeed) load(ctx context.Context) (loaded shard.TimersLoaded, damaged []shard.Input, err error) {
	name := f.p.Names.TimerState()
	end, err := fetch.HighWatermark(ctx, f.reader, name, f.status.Number)
	if err != nil {
		return loaded, nil, err
	}
	loaded = shard.NoTimers()
	var cursor []byte
	next, err := fetch.ReadWith(ctx, f.reader, f.p.Log, name, map[int32]int64{f.status.Number: fetch.FromStart}, fetch.ReadCommitted, func(r *kgo.Record) error {
		if string(r.Key) == timer.CursorKey {
			cursor, f.source = r.Value, metadata.OriginOf(r)
		}
		err := topic.RestoreTimerState(&loaded, string(r.Key), r.Value)
		if !errors.Is(err, timer.ErrDamaged) {
			return err
		}
		if len(damaged) < topic.MaxListed {
			damaged = append(damaged, unreadable(f.p, r, err))
		}
		return nil
	})
	if err == nil && next[f.status.Number] < end {
		err = fmt.Errorf("a transaction is stuck in %s/%d, so it is not known which timers have fired", name, f.status.Number)
	}
	var progress topic.TimerProgress
	if err == nil && len(cursor) > 0 {
		progress, err = topic.DecodeTimerProgress(cursor)
	}
	loaded.Cursor = progress.Cursor
	return loaded, damaged, err
}
