package scheduler

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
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
	return run.Gap{From: slices.MinFunc(begins, time.Time.Compare), To: r.Now, Reason: string(r.Cause), NothingRan: r.Cause == Salvaged && !damaged}
}

// AddGap adds a gap to the records of all shards. No scheduler may work on the topics.
func AddGap(ctx context.Context, k kafka.Options, names topic.Names, gap run.Gap) error {
	cl, err := k.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	shards, err := kafka.NewAdmin(cl, names).Shards(ctx)
	if err != nil {
		return err
	}
	for number := range shards {
		r := shardReset{ResetOptions: ResetOptions{Kafka: k, Names: names}, shard: number, states: map[string]jobstate.JobState{}}
		if err := r.readStates(ctx); err != nil {
			return err
		}
		r.record.Gaps = r.record.Gaps.With(gap)
		value, err := topic.EncodeShard(r.record)
		if err == nil {
			err = cl.ProduceSync(ctx, r.recordOf(names.State(), topic.ShardKey, value)).FirstErr()
		}
		if err != nil {
			return fmt.Errorf("noting a gap in the ledger of shard %d: %w", number, err)
		}
	}
	return nil
}
