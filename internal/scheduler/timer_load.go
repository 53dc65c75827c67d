package scheduler

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// timerTopicsEvery is how often a scheduler without timers looks whether their topics exist. Its shards
// then read the requests too, so that one for an unknown job becomes a dead letter.
const timerTopicsEvery = 30 * time.Second

// awaitTopics returns when the topics for timers exist. If the shard has timers, it creates them or fails.
func (f *timerFeed) awaitTopics(ctx context.Context) error {
	names := f.o.Names
	for first := true; ; first = false {
		shards := f.queues.existing(ctx, names.TimerState())
		switch {
		case f.muted:
			f.muted = false
			clock.Sleep(ctx, tryClosedAgain)
		case shards > 0 && shards < f.o.Shards:
			return fmt.Errorf("%s has %d partitions, and needs one for each of the %d shards", names.TimerState(), shards, f.o.Shards)
		case shards > 0 && f.queues.existing(ctx, names.Timers()) > 0:
			f.status.noTimerTopics.Store(false)
			return nil
		case first:
			f.status.noTimerTopics.Store(!f.o.CreateTopics || f.queues.admin.CreationDenied(ctx, names.Timers()))
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Until(time.Now().Truncate(timerTopicsEvery).Add(timerTopicsEvery))): // all shards share one request
		case <-f.wanted:
			if !f.o.CreateTopics {
				return fmt.Errorf("%s and %s do not exist or may not be read; create them with `belfry topics create --timers`, and grant the rights with `belfry acls`", names.Timers(), names.TimerState())
			}
			_, err := f.queues.admin.EnsureTopics(ctx, nil, f.o.Shards, topicadmin.EnsureOptions{Timers: true, SkipHidden: true})
			return err
		}
	}
}

// load reads the shard's timers. It also returns the dead letters for damaged ones.
func (f *timerFeed) load(ctx context.Context) (loaded shard.TimersLoaded, damaged []shard.Input, err error) {
	name := f.o.Names.TimerState()
	end, err := fetch.HighWatermark(ctx, f.reader, name, f.shard)
	if err != nil {
		return loaded, nil, err
	}
	loaded = shard.NoTimers()
	var cursor []byte
	next, err := fetch.ReadWith(ctx, f.reader, f.o.Log, name, map[int32]int64{f.shard: fetch.FromStart}, fetch.ReadCommitted, func(r *kgo.Record) error {
		if string(r.Key) == timer.CursorKey {
			cursor, f.source = r.Value, metadata.OriginOf(r)
		}
		err := topic.RestoreTimerState(&loaded, string(r.Key), r.Value)
		if !errors.Is(err, timer.ErrDamaged) {
			return err
		}
		if len(damaged) < topic.MaxListed {
			damaged = append(damaged, f.unreadable(r, err))
		}
		return nil
	})
	if err == nil && next[f.shard] < end {
		err = fmt.Errorf("a transaction is stuck in %s/%d, so it is not known which timers have fired", name, f.shard)
	}
	var progress topic.TimerProgress
	if err == nil && len(cursor) > 0 {
		progress, err = topic.DecodeTimerProgress(cursor)
	}
	loaded.Cursor = progress.Cursor
	return loaded, damaged, err
}
