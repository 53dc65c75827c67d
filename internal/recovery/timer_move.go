package recovery

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
)

// forwardedKey is the key of a record in each partition of timer-state. The requests up to the time in it have
// gone along with a move, and later ones on the other Kafka may have overruled them.
const forwardedKey = "~forwarded"

// TimerCopy copies timers from one Kafka to another. No scheduler may work on the source, and neither
// client may fetch otherwise.
type TimerCopy struct {
	Source, Target *kgo.Client
	From, To       topic.Names
	// FromShards and ToShards may differ.
	FromShards, ToShards int32
}

// CopyTimers replaces the timers of the target, on which no scheduler may work. It comes before Import,
// because millions of timers do not fit into a transaction.
func (c *TimerCopy) CopyTimers(ctx context.Context) error {
	if _, err := topicadmin.NewAdmin(c.Target, c.To).EnsureTopics(ctx, nil, 0, topicadmin.EnsureOptions{Timers: true}); err != nil {
		return err
	}
	target := chunkWriter{cl: c.Target, names: c.To}
	write := func(key, value []byte) error {
		name, isTimer := topic.TimerStateJob(string(key))
		if !isTimer {
			return nil
		}
		return target.add(ctx, &kgo.Record{Topic: c.To.TimerState(), Partition: topic.Partition(name, c.ToShards), Key: key, Value: value})
	}
	// Delete the timers that an earlier or interrupted move left on the target: the source may have fired them since.
	_, err := fetch.ReadRange(ctx, c.Target, c.To.TimerState(), fetch.Range{}, func(r *kgo.Record) error {
		if r.Value == nil {
			return nil
		}
		return write(r.Key, nil)
	})
	if err == nil {
		_, err = fetch.ReadRange(ctx, c.Source, c.From.TimerState(), fetch.Range{}, func(r *kgo.Record) error {
			return write(r.Key, r.Value)
		})
	}
	if err == nil {
		err = target.flush(ctx)
	}
	if err != nil {
		return fmt.Errorf("copying the timers: %w", err)
	}
	return nil
}

// ForwardRequests sends the target the requests that the source has not applied, and returns their number.
// They then count as applied there, so it comes after Import, and a further call sends only later ones.
func (c *TimerCopy) ForwardRequests(ctx context.Context) (forwarded int, err error) {
	origin, err := metadata.LookUpOrigin(ctx, c.Source, c.From.TimerState(), c.From.Timers())
	if err != nil {
		return 0, err
	}
	cursors, began := make([]timer.Cursor, c.FromShards), time.Now()
	_, err = fetch.ReadRange(ctx, c.Source, c.From.TimerState(), fetch.Range{}, func(r *kgo.Record) error {
		if string(r.Key) != timer.CursorKey || origin.Recreated(metadata.OriginOf(r), 0) {
			return nil
		}
		progress, err := topic.DecodeTimerProgress(r.Value)
		cursors[r.Partition] = progress.Cursor
		return err
	})
	for number := int32(0); err == nil && number < c.FromShards; number++ {
		var n int
		inbox := timer.NewInbox(cursors[number])
		if n, err = c.forward(ctx, number, inbox); err == nil && n > 0 {
			forwarded, err = forwarded+n, c.writeCursor(ctx, number, inbox.Cursor(), origin)
		}
	}
	if err == nil {
		err = c.markForwarded(ctx, began)
	}
	if err != nil {
		return 0, fmt.Errorf("forwarding the requests for timers: %w", err)
	}
	return forwarded, nil
}

func (c *TimerCopy) markForwarded(ctx context.Context, until time.Time) error {
	var marks []*kgo.Record
	for number := range c.FromShards {
		marks = append(marks, &kgo.Record{
			Topic: c.From.TimerState(), Partition: number, Key: []byte(forwardedKey), Value: until.UTC().AppendFormat(nil, time.RFC3339Nano),
		})
	}
	return produce(ctx, c.Source, c.From, marks...)
}

// forward reads the requests as the shard would.
func (c *TimerCopy) forward(ctx context.Context, number int32, inbox *timer.Inbox) (n int, err error) {
	target := chunkWriter{cl: c.Target, names: c.To}
	from := map[int32]int64{0: 0}
	for p, position := range inbox.Cursor() {
		from[p] = position.From
	}
	poller, err := fetch.NewPoller(ctx, c.Source, c.From.Timers(), from)
	for began := time.Now(); err == nil && !poller.MayHaveReached(began); {
		var records []*kgo.Record
		records, err = poller.Poll(ctx, 0)
		for _, r := range records {
			if r.Attrs.IsControl() || topic.Partition(topic.TimerJob(r.Value), c.FromShards) == number {
				inbox.Add(owner.TimerRecord(r, CauseMoved.by()), time.Now())
			}
		}
		for p, next := range poller.Next() {
			inbox.Read(p, next)
		}
		for ; err == nil && !inbox.Empty(); n++ {
			original := inbox.Pop().Letter
			err = target.add(ctx, &kgo.Record{Topic: c.To.Timers(), Key: original.Key, Value: original.Value})
		}
	}
	if err == nil {
		_, err = poller.AsOf(ctx)
	}
	if err == nil {
		err = target.flush(ctx)
	}
	return n, err
}

func (c *TimerCopy) writeCursor(ctx context.Context, number int32, cursor timer.Cursor, origin metadata.Origin) (err error) {
	r := &kgo.Record{Topic: c.From.TimerState(), Partition: number, Headers: origin.Headers()}
	topic.EncodeTimers(&shard.Effects{TimerCursor: cursor}, func(key string, value []byte, failed error) {
		r.Key, r.Value, err = []byte(key), value, failed
	})
	if err != nil {
		return err
	}
	return produce(ctx, c.Source, c.From, r)
}
