package owner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/scheduler/metrics"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
)

const (
	// pollPause follows a poll that brought little. Without it, each report of a worker would cost Kafka a fetch.
	pollPause = 50 * time.Millisecond
	// signalPause replaces it for signalsFresh after a signal. A run that waits for its needs
	// starts after two more polls, and is not staged ahead. Nor are timers that wait for runs to end.
	signalPause, signalsFresh = 10 * time.Millisecond, time.Second
	// maxCommandBatches is how many batches of commands the consumer may be ahead of delayCommands.
	maxCommandBatches = 16
)

// consumer follows a loaded shard's partitions of jobs, commands and events, on a goroutine of its own. So records
// are fetched and decoded while the owner commits.
type consumer struct {
	p       *process.Process
	number  int32
	client  *kgo.Client
	decoder *decoder
	// producerID is that of the committer, which writes it.
	producerID *atomic.Int64
	// termBegan is the offset in events before which no record is from this term.
	termBegan int64
	// timersQueued is that of the timerProgress.
	timersQueued *atomic.Bool
}

// run polls from the offsets in from until ctx ends, and sends what it decodes to the owner through into. The term starts it
// after the load. Commands take a detour through delayCommands. An error is sent in a batch, and ends the term.
func (c *consumer) run(ctx context.Context, from shard.Offsets, into chan<- batch) {
	next := positions{c.p.Names.Jobs(): from.Jobs, c.p.Names.Commands(): from.Commands, c.p.Names.Events(): from.Events}
	partitions := map[string]map[int32]kgo.Offset{}
	for name, offset := range next {
		partitions[name] = map[int32]kgo.Offset{c.number: kgo.NewOffset().At(offset)}
	}
	c.client.AddConsumePartitions(partitions)
	commands, jobs := make(chan batch, maxCommandBatches), make(chan int64, 1)
	go delayCommands(ctx, c.jobsEnd, from.Jobs, commands, jobs, into)
	var signalled time.Time
	for ctx.Err() == nil {
		b, requests := c.decode(c.client.PollFetches(ctx), next)
		if slices.ContainsFunc(b.inputs, isSignal) {
			signalled = time.Now()
		}
		sent := process.Send(ctx, into, b)
		if sent && requests.read.Commands > 0 {
			sent = process.Send(ctx, commands, requests)
		}
		if !sent {
			return
		}
		if b.read.Jobs > 0 {
			select {
			case <-jobs: // only the latest offset counts
			default:
			}
			jobs <- b.read.Jobs
		}
		if c.p.Options.Lead > 0 && len(b.inputs) < loadChunk {
			pause := pollPause
			if time.Since(signalled) < signalsFresh || c.timersQueued.Load() {
				pause = signalPause
			}
			clock.Sleep(ctx, pause)
		}
	}
}

// isSignal reports whether an input is a signal about a dependency or a lock. The consumer polls faster for a while after it has read one.
func isSignal(in shard.Input) bool {
	r, ok := in.(shard.Reported)
	return ok && r.Event.Signal != nil
}

// positions contains, for each topic, the lowest offset that the consumer has not read.
type positions map[string]int64

// advance checks that a poll has no error and continues where the last one ended, and then moves past its records. The consumer calls it
// before it decodes each poll. events is the name of that topic. Only a new load can find out what a gap or a repeat means.
//
// The client skips deleted records without an error. It also rewinds when a broker says that the offset is out of range,
// which a stale leader does because it lacks the newest records.
func (p positions) advance(fetches kgo.Fetches, events string) (err error) {
	fetches.EachError(func(name string, partition int32, failed error) {
		err = cmp.Or(err, fmt.Errorf("following %s/%d: %w", name, partition, failed))
	})
	fetches.EachPartition(func(of kgo.FetchTopicPartition) {
		if of.Topic == events && of.LogStartOffset > p[events] {
			err = cmp.Or(err, fmt.Errorf("following %s/%d: Kafka has deleted records that were not read", of.Topic, of.Partition))
		}
	})
	if err != nil {
		return err
	}
	for r := range fetches.RecordsAll() {
		if r.Offset < p[r.Topic] {
			return fmt.Errorf("following %s/%d: the consumer went back from offset %d to %d", r.Topic, r.Partition, p[r.Topic], r.Offset)
		}
		p[r.Topic] = r.Offset + 1
	}
	return nil
}

// decode turns the records of one poll into two batches, and is called after each poll. b has the definitions and events, which the
// core may use at once. It may use the commands in requests only after the definitions that were written before them.
// The markers of this owner's transactions also tell the clock what time it is on the brokers.
func (c *consumer) decode(fetches kgo.Fetches, next positions) (b, requests batch) {
	jobs, commands, events := c.p.Names.Jobs(), c.p.Names.Commands(), c.p.Names.Events()
	b.err = next.advance(fetches, events)
	if b.err != nil {
		return b, requests
	}
	fetches.EachRecord(func(r *kgo.Record) {
		marker := r.Attrs.IsControl()
		switch r.Topic {
		case jobs:
			b.read.Jobs = r.Offset + 1
			if !marker {
				b.inputs = append(b.inputs, c.decoder.job(r))
			}
		case commands:
			requests.read.Commands = r.Offset + 1
			if !marker {
				requests.inputs = append(requests.inputs, c.decoder.command(r))
			}
		case events:
			b.read.Events = r.Offset + 1
			own := r.ProducerID == c.producerID.Load()
			ownDecision := own && len(r.Headers) == 0 // see signalHeader
			if marker && own && r.Offset >= c.termBegan {
				c.p.Clock.ObserveMarker(r.Timestamp)
			}
			if !marker && !ownDecision {
				b.inputs = c.decoder.appendEvent(b.inputs, r)
			}
		}
	})
	return b, requests
}

// jobsEnd returns the end of the shard's partition of jobs, and asks again until Kafka answers or ctx ends.
// delayCommands calls it for each batch of commands, to learn which definitions must be read first.
func (c *consumer) jobsEnd(ctx context.Context) (int64, error) {
	for {
		end, err := endOf(ctx, c.p.Client, c.p.Names.Jobs(), c.number)
		if err == nil {
			return end, nil
		}
		c.p.Metrics.CountError(metrics.WhatJobsEnd, err)
		if !clock.Sleep(ctx, firstRetry) {
			return 0, ctx.Err()
		}
	}
}

// delayCommands passes each batch from commands on to into, but only when the owner has all definitions that were written
// before it. The consumer starts it as a goroutine. Each topic is read at its own speed, so `belfry run` right after
// `belfry apply` could otherwise reach the core before the job does.
//
// read is how far the owner has the jobs topic at first, and jobs delivers each later offset.
func delayCommands(ctx context.Context, jobsEnd func(context.Context) (int64, error), read int64, commands <-chan batch, jobs <-chan int64, into chan<- batch) {
	type delayed struct {
		commands batch
		end      int64 // of the jobs topic when the commands were read
	}
	var waiting []delayed
	for {
		var ready chan<- batch
		var first batch
		if len(waiting) > 0 && read >= waiting[0].end {
			ready, first = into, waiting[0].commands
		}
		select {
		case <-ctx.Done():
			return
		case read = <-jobs:
		case ready <- first:
			waiting = waiting[1:]
		case b := <-commands: // always taken, because the consumer must go on to read definitions
			end, err := jobsEnd(ctx)
			if err != nil {
				return
			}
			waiting = append(waiting, delayed{b, end})
		}
	}
}
