package states

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// inShardRecord is a text that the record of each shard contains.
const inShardRecord = "replay_offset"

// Search calls each for the current states of the jobs whose records contain a text, such as the ID of a run.
// Bringing all states up to date would unpack each outdated record, and hold every event since the states
// were written. On a busy installation, that is hundreds of megabytes.
func Search(ctx context.Context, t *scan.Topics, text string, each func(*jobstate.JobState)) error {
	jobs, err := jobsMentioning(ctx, t, text)
	if err != nil {
		return fmt.Errorf("reading the schedulers' state: %w", err)
	}
	if len(jobs) == 0 {
		return nil
	}
	passes, err := t.Passes(ctx)
	if err != nil {
		return fmt.Errorf("reading the jobs: %w", err)
	}
	shards := t.ShardsOfJobs(maps.Keys(jobs))
	for _, partitions := range passes {
		partitions = slices.DeleteFunc(partitions, func(p int32) bool { return !slices.Contains(shards, p) })
		if len(partitions) == 0 {
			continue
		}
		if _, err := Each(ctx, t, partitions, func(name string) bool { return jobs[name] }, each); err != nil {
			return err
		}
	}
	return nil
}

// jobsMentioning returns the names of the jobs that have a text in one of their saved states, or
// in an event after those. It only searches bytes, and decodes no state.
func jobsMentioning(ctx context.Context, t *scan.Topics, text string) (map[string]bool, error) {
	cl, err := t.Kafka.Client()
	if err != nil {
		return nil, err
	}
	defer cl.Close()

	jobs, replayFrom := map[string]bool{}, map[int32]int64{}
	mentions := func(value []byte) bool { return topic.MayContain(value, text) }
	states := fetch.Range{Filter: func(value []byte) bool { return mentions(value) || topic.MayContain(value, inShardRecord) }}
	_, err = fetch.ReadRange(ctx, cl, t.Names.State(), states, t.Counted(t.Names.State(), func(r *kgo.Record) error {
		if string(r.Key) == topic.ShardKey {
			if shard, err := topic.DecodeShard(r.Value); err == nil {
				replayFrom[r.Partition] = shard.Replay
			}
		} else if mentions(r.Value) {
			jobs[string(r.Key)] = true
		}
		return nil
	}))
	if err != nil || len(replayFrom) == 0 { // there was never a scheduler
		return jobs, err
	}

	_, err = fetch.ReadRange(ctx, cl, t.Names.Events(), fetch.Range{From: replayFrom, Filter: mentions}, func(r *kgo.Record) error {
		if head, err := topic.PeekEvent(r.Value); err == nil && mentions(r.Value) {
			jobs[string(head.Job)] = true
		}
		return nil
	})
	return jobs, err
}
