package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/internal/scheduler"
)

// gap returns the period whose due times the reset counts as decided, with or without events. It
// does not begin with the backup, because older due times may have been caught up after that.
func (r *shardReset) gap() run.Gap {
	begins := []time.Time{r.record.At, r.Now}
	_, damaged := r.LostEvents[r.shard]
	if damaged {
		begins = append(begins, r.sound)
	}
	for _, st := range r.states {
		if st.Links != nil && len(st.Links.Postponed.Ranges) > 0 {
			begins = append(begins, st.Links.Postponed.Ranges[0].From)
		}
	}
	return run.Gap{From: slices.MinFunc(begins, time.Time.Compare), To: r.Now, Reason: string(r.Cause), NothingRan: r.Cause == CauseSalvaged && !damaged}
}

// AddGap adds a gap to the records of all shards. Without a beginning, it begins with each shard's last
// decision. If the jobs may have run in it, their fences rise above those that were given there.
func AddGap(ctx context.Context, k kafka.Options, names topic.Names, shards int32, gap run.Gap) error {
	return scheduler.InParallel(shards, func(number int32) error {
		producer, err := (&ImportOptions{Kafka: k, Names: names}).fence(ctx, number)
		if err != nil {
			return err
		}
		defer producer.Close()
		reset := newShardReset(ResetOptions{Kafka: k, Names: names, Now: gap.To}, producer.Client(), number)
		if err := reset.addGap(ctx, producer, gap); err != nil {
			return fmt.Errorf("recording a gap in the run history of shard %d: %w", number, err)
		}
		return nil
	})
}

func (r *shardReset) addGap(ctx context.Context, producer *txn.Producer, gap run.Gap) error {
	if err := r.readStates(ctx); err != nil {
		return err
	}
	if r.record.Owner == "" && len(r.states) > 0 {
		return nil // the record is lost, and the next owner must notice that
	}
	gap.From = cmp.Or(gap.From, r.record.At)
	r.record.Shard, r.record.Gaps = r.shard, r.record.Gaps.With(gap)
	if gap.NothingRan {
		clear(r.states)
	}
	r.raiseFences()
	return transact(ctx, producer, func() error { return r.write(ctx) })
}
