package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// noticed is how long it takes somebody to decide on the move.
const noticed = 5 * time.Second

// flow is what a writer and a reader of numbered messages have seen.
type flow struct {
	mu            sync.Mutex
	next          int
	written, read progress
}

// progress counts how often each message came, and keeps the longest pause between new ones.
type progress struct {
	times map[string]int
	last  time.Time
	pause time.Duration
}

// messages writes and reads 1,000 messages a second on one Kafka until that is cut off, and then
// moves to its copy.
func messages(ctx context.Context, east, west *kafkatest.Cluster) error {
	overseer, err := kafkatest.NewOverseer(east.Brokers())
	if err != nil {
		return err
	}
	defer overseer.Close()
	if _, err := overseer.CreateTopic(ctx, 1, 1, nil, copied); err != nil {
		return err
	}
	if _, err := east.Mirror(ctx, west, forFailover()...); err != nil {
		return err
	}
	f := &flow{written: progress{times: map[string]int{}}, read: progress{times: map[string]int{}}}
	err = f.on(ctx, east, func() error { return errors.Join(site.Wait(ctx, 2*calm), east.Cut(ctx, 0), site.Wait(ctx, noticed)) })
	if err != nil {
		return err
	}
	f.mu.Lock()
	before := maps.Clone(f.written.times)
	f.mu.Unlock()
	err = errors.Join(f.on(ctx, west, func() error { return site.Wait(ctx, calm/2) }), missing(ctx, west, before, "while the original is cut off"),
		east.Join(ctx, 0), site.Wait(ctx, calm), missing(ctx, west, before, "after it is back"))
	f.tell()
	return err
}

// on reads and writes on a Kafka until meanwhile returns.
func (f *flow) on(ctx context.Context, c *kafkatest.Cluster, meanwhile func() error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop() // the client ends with it, and does not wait for a Kafka that is cut off
	cl, err := kgo.NewClient(kgo.WithContext(ctx), kgo.SeedBrokers(c.Brokers()...), kgo.DefaultProduceTopic(copied),
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(copied), kgo.AutoCommitInterval(time.Second))
	if err != nil {
		return err
	}
	go func() {
		for ctx.Err() == nil {
			cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { f.note(&f.read, r) })
		}
		cl.Close()
	}()
	go f.write(ctx, cl)
	return meanwhile()
}

func (f *flow) write(ctx context.Context, cl *kgo.Client) {
	const every, each = 50 * time.Millisecond, 50
	for tick := time.Tick(every); ctx.Err() == nil; <-tick {
		f.mu.Lock()
		first := f.next
		f.next += each
		f.mu.Unlock()
		for n := range each {
			cl.Produce(ctx, kgo.StringRecord(strconv.Itoa(first+n)), func(r *kgo.Record, err error) {
				if err == nil {
					f.note(&f.written, r)
				}
			})
		}
	}
}

func (f *flow) note(p *progress, r *kgo.Record) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if p.times[string(r.Value)]++; p.times[string(r.Value)] > 1 {
		return
	}
	if !p.last.IsZero() {
		p.pause = max(p.pause, time.Since(p.last))
	}
	p.last = time.Now()
}

func (f *flow) tell() {
	f.mu.Lock()
	defer f.mu.Unlock()
	again := 0
	for _, n := range f.read.times {
		again += n - 1
	}
	fmt.Printf("the move began %s after the cut; writes stood still for %.1f s, reads for %.1f s; %d messages were read again\n",
		noticed, f.written.pause.Seconds(), f.read.pause.Seconds(), again)
}

// missing prints how many of the acknowledged messages the copy lacks.
func missing(ctx context.Context, west *kafkatest.Cluster, acknowledged map[string]int, when string) error {
	left := maps.Clone(acknowledged)
	err := fetch.ReadAll(ctx, kafka.Options{Brokers: west.Brokers()}, copied, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		delete(left, string(r.Value))
		return nil
	})
	fmt.Printf("%s, the copy lacks %d of %d acknowledged messages\n", when, len(left), len(acknowledged))
	return err
}
