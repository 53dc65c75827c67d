package query

import (
	"context"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// stateSearch looks for a run or a backfill whose job is not known. Bringing all states up to date would
// decode and hold every event since they were written, which is hundreds of megabytes on a busy
// installation. So it only does that for the jobs whose stored state or later events match.
type stateSearch struct {
	inState func(*jobstate.JobState) bool
	inEvent func(topic.EventHead) bool
}

// searchStates calls each for the current states of the jobs that match. It reads a few shards at a time.
func (t *Topics) searchStates(ctx context.Context, search stateSearch, each func(*jobstate.JobState)) error {
	passes, err := t.passes(ctx)
	if err != nil {
		return fmt.Errorf("reading the jobs: %w", err)
	}
	for _, partitions := range passes {
		records, err := t.latestStates(ctx, partitions, anyJob)
		if err != nil {
			return fmt.Errorf("reading the schedulers' state: %w", err)
		}
		jobs, err := t.matchingJobs(ctx, records, search)
		if err != nil {
			return fmt.Errorf("reading the schedulers' state: %w", err)
		}
		wanted := func(name string) bool { return jobs[name] }
		keepJobs(records, jobs, t.Shards)
		if _, err := t.eachReplayed(ctx, records, wanted, each); err != nil {
			return err
		}
	}
	return nil
}

// matchingJobs returns the jobs that match a search, given a result of latestStates.
func (t *Topics) matchingJobs(ctx context.Context, records map[int32]map[string][]byte, search stateSearch) (map[string]bool, error) {
	jobs, from := map[string]bool{}, map[int32]int64{}
	for p, byKey := range records {
		if shard, err := topic.DecodeShard(byKey[topic.ShardKey]); err == nil {
			from[p] = shard.Replay
		}
		for key, value := range byKey {
			if key == topic.ShardKey || len(value) == 0 {
				continue
			}
			t.countDecoded()
			if st, err := topic.DecodeState(value); err == nil && search.inState(&st) {
				jobs[key] = true
			}
		}
	}
	if len(from) == 0 {
		return jobs, nil // there was never a scheduler
	}
	// An aborted event only adds a job that was not needed.
	_, err := fetch.ReadFrom(ctx, t.Kafka, t.Names.Events(), from, fetch.ReadUncommitted, func(r *kgo.Record) error {
		if head, err := topic.PeekEvent(r.Value); err == nil && search.inEvent(head) {
			jobs[string(head.Job)] = true
		}
		return nil
	})
	return jobs, err
}

// keepJobs removes the other jobs from a result of latestStates, and the shards that have none of the jobs.
func keepJobs(records map[int32]map[string][]byte, jobs map[string]bool, shards int32) {
	used := map[int32]bool{}
	for name := range jobs {
		used[topic.Partition(name, shards)] = true
	}
	maps.DeleteFunc(records, func(p int32, _ map[string][]byte) bool { return !used[p] })
	for _, byKey := range records {
		maps.DeleteFunc(byKey, func(key string, _ []byte) bool { return key != topic.ShardKey && !jobs[key] })
	}
}
