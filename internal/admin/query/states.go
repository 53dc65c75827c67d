package query

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/lock"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// States contains the states of jobs by name. Unlisted counts jobs that are set
// aside but do not fit into their shard's record; their states do not show it.
type States struct {
	Jobs     map[string]jobstate.JobState
	Unlisted int
	// Locks are those that are held, if the states of all jobs were read.
	Locks []admin.Lock
	// Gaps are those of the ledger, by shard.
	Gaps map[int32]run.Gaps
	// complete has the shards of which Jobs has every unfinished run: they have had a scheduler, and no job is set aside.
	complete map[int32]bool
	readAt   time.Time
}

// States returns the state of a job, or of all jobs (""). It starts from the
// states that schedulers wrote and applies the events since then.
func (t *Topics) States(ctx context.Context, jobName string) (States, error) {
	return t.statesOf(ctx, t.shardOf(jobName), func(name string) bool { return jobName == "" || name == jobName })
}

// StatesOf is like States for several jobs. It reads each of their shards once.
func (t *Topics) StatesOf(ctx context.Context, jobNames iter.Seq[string]) (States, error) {
	wanted, shards := map[string]bool{}, map[int32]bool{}
	for name := range jobNames {
		wanted[name], shards[topic.Partition(name, t.Shards)] = true, true
	}
	return t.statesOf(ctx, slices.Sorted(maps.Keys(shards)), func(name string) bool { return wanted[name] })
}

// Locks returns the locks that are held.
func (t *Topics) Locks(ctx context.Context) ([]admin.Lock, error) {
	states, err := t.statesOf(ctx, nil, func(key string) bool { _, isLock := run.LockOf(key); return isLock })
	return states.Locks, err
}

// StatesWhere is like States for all jobs, but only keeps the states that keep accepts.
func (t *Topics) StatesWhere(ctx context.Context, keep func(*jobstate.JobState) bool) (States, error) {
	jobs := map[string]jobstate.JobState{}
	states, err := t.eachState(ctx, nil, anyJob, func(st *jobstate.JobState) {
		if keep(st) {
			jobs[st.Job] = *st
		}
	})
	states.Jobs = jobs
	return states, err
}

func (t *Topics) statesOf(ctx context.Context, partitions []int32, wanted func(string) bool) (States, error) {
	jobs := map[string]jobstate.JobState{}
	states, err := t.eachState(ctx, partitions, wanted, func(st *jobstate.JobState) { jobs[st.Job] = *st })
	states.Jobs = jobs
	return states, err
}

// eachStateOfAll is eachState for all jobs. It reads a few shards at a time.
func (t *Topics) eachStateOfAll(ctx context.Context, each func(*jobstate.JobState)) error {
	passes, err := t.passes(ctx)
	if err != nil {
		return fmt.Errorf("reading the jobs: %w", err)
	}
	for _, partitions := range passes {
		if _, err := t.eachState(ctx, partitions, anyJob, each); err != nil {
			return err
		}
	}
	return nil
}

func anyJob(string) bool { return true }

// eachState calls each for the states of the wanted jobs, in no order. The result has no Jobs.
func (t *Topics) eachState(ctx context.Context, partitions []int32, wanted func(string) bool, each func(*jobstate.JobState)) (States, error) {
	records, err := t.latestStates(ctx, partitions, wanted)
	if err != nil {
		return States{}, fmt.Errorf("reading the schedulers' state: %w", err)
	}
	states := States{Gaps: map[int32]run.Gaps{}, complete: map[int32]bool{}}
	shards, from := map[int32]*storedShard{}, map[int32]int64{}
	for p, byKey := range records {
		rec, unreadable := topic.DecodeShard(byKey[topic.ShardKey])
		delete(byKey, topic.ShardKey)
		shards[p] = t.newStoredShard(p, byKey)
		if unreadable != nil {
			continue
		}
		from[p] = rec.Replay
		states.Gaps[p], states.complete[p] = rec.Gaps, rec.AsideMore == 0
		states.Unlisted += rec.AsideMore
		for _, a := range rec.Aside {
			if wanted(a.Job) {
				shards[p].aside[a.Job] = a.Reason
			}
		}
	}
	if err := t.replay(ctx, shards, from, wanted); err != nil {
		return States{}, err
	}
	states.readAt = t.now()
	queues := map[string]lock.Queue{}
	for p, s := range shards {
		s.each(from[p], func(st *jobstate.JobState) {
			if st.Aside != "" {
				delete(states.complete, p)
			}
			if name, isLock := run.LockOf(st.Job); isLock {
				queues[name] = cmp.Or(st.Lock, &jobstate.LockState{}).Queue
			} else if namesJob(st.Job) {
				each(st)
			}
		})
	}
	states.Locks = admin.LocksOf(queues, anyJob)
	return states, nil
}

// latestStates returns the last record of the shards and of their wanted jobs, by partition and key. Until
// Kafka compacts the topic, most of its records are out of date, and not worth decoding.
func (t *Topics) latestStates(ctx context.Context, partitions []int32, wanted func(string) bool) (map[int32]map[string][]byte, error) {
	records := map[int32]map[string][]byte{}
	return records, t.readAll(ctx, t.Names.State(), partitions, func(r *kgo.Record) error {
		key := string(r.Key)
		ofWantedJob := topic.IsJobKey(key) && wanted(key)
		if key != topic.ShardKey && !ofWantedJob {
			return nil
		}
		if records[r.Partition] == nil {
			records[r.Partition] = map[string][]byte{}
		}
		byKey := records[r.Partition]
		byKey[key] = append(byKey[key][:0], r.Value...)
		return nil
	})
}

// replay applies the events that came after the written states. This includes
// reports that no scheduler has read yet.
func (t *Topics) replay(ctx context.Context, shards map[int32]*storedShard, from map[int32]int64, wanted func(string) bool) error {
	if len(from) == 0 {
		return nil // there was never a scheduler
	}
	ofWantedJob := func(e topic.EventHead) bool { return wanted(string(e.Job)) }
	_, err := fetch.ReadFrom(ctx, t.Kafka, t.Names.Events(), from, fetch.ReadResolved, func(r *kgo.Record) error {
		return decodeWanted(ofWantedJob, func(e run.Event) error {
			shards[r.Partition].addEvent(run.Logged{Event: e, Offset: r.Offset})
			return nil
		})(r)
	})
	if err != nil {
		return fmt.Errorf("reading the schedulers' state: %w", err)
	}
	return nil
}
