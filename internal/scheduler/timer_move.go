package scheduler

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// CopyTimers copies the timers of one Kafka to another, and the requests that their shards have not applied.
// It comes before Import, because millions of timers do not fit into a transaction. No scheduler may work on either.
func CopyTimers(ctx context.Context, from kafka.Options, names topic.Names, to ImportOptions) error {
	source, err := from.Client()
	if err != nil {
		return err
	}
	defer source.Close()
	topics, err := kadm.NewClient(source).ListTopics(ctx)
	if err != nil || !topics.Has(names.TimerState()) {
		return err
	}
	c := timerCopy{source: source, names: names, to: to, cursors: make([]timer.Cursor, len(topics[names.TimerState()].Partitions))}
	if c.target, err = to.Kafka.Client(); err != nil {
		return err
	}
	defer c.target.Close()
	c.written = kgo.AbortingFirstErrPromise(c.target)
	for _, step := range []func(context.Context) error{c.prepare, c.copyTimers, c.copyRequests} {
		if err := cmp.Or(step(ctx), c.written.Err()); err != nil {
			return fmt.Errorf("copying the timers: %w", err)
		}
	}
	return nil
}

type timerCopy struct {
	source, target *kgo.Client
	names          topic.Names // of the source
	to             ImportOptions
	cursors        []timer.Cursor // by the shard of the source
	written        *kgo.FirstErrPromise
}

func (c *timerCopy) write(ctx context.Context, n timer.Name, value []byte) {
	r := &kgo.Record{Topic: c.to.Names.TimerState(), Partition: topic.Partition(n.Job, c.to.Shards), Key: []byte(n.RecordKey()), Value: value}
	c.target.Produce(ctx, r, c.written.Promise())
}

// prepare creates the topics, and deletes the timers of an interrupted move, which may have fired since.
func (c *timerCopy) prepare(ctx context.Context) error {
	if _, err := kafka.NewAdmin(c.target, c.to.Names).EnsureTopics(ctx, nil, 0, kafka.EnsureOptions{Timers: true}); err != nil {
		return err
	}
	return kafka.ReadAll(ctx, c.to.Kafka, c.to.Names.TimerState(), nil, kafka.ReadCommitted, func(r *kgo.Record) error {
		if n, isTimer := timer.NameOf(string(r.Key)); isTimer && r.Value != nil {
			c.write(ctx, n, nil)
		}
		return nil
	})
}

func (c *timerCopy) copyTimers(ctx context.Context) error {
	_, err := kafka.ReadWith(ctx, c.source, nil, c.names.TimerState(), nil, kafka.ReadCommitted, func(r *kgo.Record) error {
		if n, isTimer := timer.NameOf(string(r.Key)); isTimer {
			c.write(ctx, n, r.Value)
		} else if string(r.Key) == timer.CursorKey {
			progress, err := topic.DecodeTimerProgress(r.Value)
			c.cursors[r.Partition] = progress.Cursor
			return err
		}
		return nil
	})
	return err
}

// copyRequests reads the requests as each shard would.
func (c *timerCopy) copyRequests(ctx context.Context) error {
	for number, cursor := range c.cursors {
		inbox, from := timer.NewInbox(cursor), map[int32]int64{0: 0}
		for p, position := range cursor {
			from[p] = position.From
		}
		poller, err := kafka.NewPoller(ctx, c.source, c.names.Timers(), from)
		for err == nil && poller.AsOf.IsZero() {
			var records []*kgo.Record
			records, err = poller.Poll(ctx, 0)
			for _, r := range records {
				if r.Attrs.IsControl() || int(topic.Partition(topic.TimerJob(r.Value), int32(len(c.cursors)))) == number {
					inbox.Add(timerRecord(r, Moved.by()), time.Now())
				}
			}
			for !inbox.Empty() {
				original := inbox.Pop().Letter
				c.target.Produce(ctx, &kgo.Record{Topic: c.to.Names.Timers(), Key: original.Key, Value: original.Value}, c.written.Promise())
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
