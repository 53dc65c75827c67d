package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/internal/scheduler/export"
)

// gap returns the period whose due times the reset counts as decided, with or without events. It
// does not begin with the backup, because older due times may have been caught up after that.
func (r *shardReset) gap() run.Gap {
	begins := []time.Time{r.undecidedFrom(), r.Now}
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

// undecidedFrom returns from when the shard may lack decisions. Its own last commit can be months old, or
// missing, if it had nothing to decide. It was then as current as the other shards.
func (r *shardReset) undecidedFrom() time.Time {
	mayHaveJobs := r.LostJobs[r.shard] || len(r.definitions) > 0
	mayLackRecords := r.Cause == CauseSalvaged && mayHaveJobs
	if mayLackRecords || r.lastCommit.IsZero() {
		return r.record.At
	}
	from, compiler := r.lastCommit, job.NewCompiler()
	for name, value := range r.definitions {
		def, err := topic.DecodeJob(value)
		switch {
		case len(value) == 0:
		case err != nil, def.Job.Follows() != "":
			return r.record.At
		default:
			decided := cmp.Or(r.states[name].Through, def.AppliedAt)
			next, _ := compiler.Due(&def.Job, decided)
			from = instant.Sooner(from, next)
		}
	}
	return instant.Latest(from, r.record.At)
}

// readLastCommit returns when any shard has last committed, or zero.
func readLastCommit(ctx context.Context, k kafka.Options, names topic.Names) (last time.Time, err error) {
	err = fetch.ReadAll(ctx, k, names.State(), nil, fetch.ReadCommitted, func(rec *kgo.Record) error {
		if string(rec.Key) == topic.ShardKey {
			shard, _ := topic.DecodeShard(rec.Value) // an unreadable one has no time
			last = instant.Latest(last, shard.At)
		}
		return nil
	})
	return last, err
}

// AddGap adds a gap to the records of all shards. Without a beginning, it begins with each shard's last
// decision. If the jobs may have run in it, their fences rise above those that were given there.
func AddGap(ctx context.Context, k kafka.Options, names topic.Names, shards int32, gap run.Gap) error {
	lastCommit, err := readLastCommit(ctx, k, names)
	if err != nil {
		return err
	}
	return export.InParallel(shards, func(number int32) error {
		producer, err := (&ImportOptions{Kafka: k, Names: names}).fence(ctx, number)
		if err != nil {
			return err
		}
		defer producer.Close()
		reset := newShardReset(ResetOptions{Kafka: k, Names: names, Now: gap.To}, producer.Client(), number)
		reset.lastCommit = lastCommit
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
	gap.From = cmp.Or(gap.From, r.record.At, r.lastCommit)
	r.record.Shard, r.record.Gaps = r.shard, r.record.Gaps.With(gap)
	if gap.NothingRan {
		clear(r.states)
	}
	r.raiseFences()
	return transact(ctx, producer, func() error { return r.write(ctx) })
}
