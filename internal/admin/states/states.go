package states

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/lock"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// Set contains the states of jobs by name. Unlisted counts jobs that are set
// aside but do not fit into their shard's record; their states do not show it.
type Set struct {
	Jobs     map[string]jobstate.JobState
	Unlisted int
	// Locks are those that are held, if the states of all jobs were read.
	Locks []Lock
	// Gaps are those of the ledger, by shard.
	Gaps map[int32]run.Gaps
	// complete has the shards of which Jobs has every unfinished run: they have had a scheduler, and no job is set aside.
	Complete map[int32]bool
	readAt   time.Time
}

// Read returns the current state of a job, or of all jobs if the name is "". It starts from the
// states that schedulers have saved, and applies the events since then.
func Read(ctx context.Context, t *scan.Topics, jobName string) (Set, error) {
	return ReadShards(ctx, t, t.ShardOf(jobName), func(name string) bool { return jobName == "" || name == jobName })
}

// ReadNamed returns the current states of the named jobs. It reads each of their shards once.
func ReadNamed(ctx context.Context, t *scan.Topics, jobNames iter.Seq[string]) (Set, error) {
	wanted, shards := map[string]bool{}, map[int32]bool{}
	for name := range jobNames {
		wanted[name], shards[topic.Partition(name, t.Shards)] = true, true
	}
	return ReadShards(ctx, t, slices.Sorted(maps.Keys(shards)), func(name string) bool { return wanted[name] })
}

// ReadLocks returns the locks that runs hold or wait for. It reads all shards, but decodes no state of a job.
func ReadLocks(ctx context.Context, t *scan.Topics) ([]Lock, error) {
	states, err := ReadShards(ctx, t, nil, func(key string) bool { _, isLock := run.LockOf(key); return isLock })
	return states.Locks, err
}

// ReadWhere reads the current states of all jobs, but only keeps those that keep accepts, which saves memory.
func ReadWhere(ctx context.Context, t *scan.Topics, keep func(*jobstate.JobState) bool) (Set, error) {
	jobs := map[string]jobstate.JobState{}
	states, err := Each(ctx, t, nil, AnyJob, func(st *jobstate.JobState) {
		if keep(st) {
			jobs[st.Job] = *st
		}
	})
	states.Jobs = jobs
	return states, err
}

// ReadShards returns the current states of the jobs whose names are wanted,
// from some partitions, or from all if that is nil.
func ReadShards(ctx context.Context, t *scan.Topics, partitions []int32, wanted func(string) bool) (Set, error) {
	jobs := map[string]jobstate.JobState{}
	states, err := Each(ctx, t, partitions, wanted, func(st *jobstate.JobState) { jobs[st.Job] = *st })
	states.Jobs = jobs
	return states, err
}

// EachOfAll calls each for the current state of every job, in no order. It reads a few
// shards at a time, so that many jobs need little memory.
func EachOfAll(ctx context.Context, t *scan.Topics, each func(*jobstate.JobState)) error {
	passes, err := t.Passes(ctx)
	if err != nil {
		return fmt.Errorf("reading the jobs: %w", err)
	}
	for _, partitions := range passes {
		if _, err := Each(ctx, t, partitions, AnyJob, each); err != nil {
			return err
		}
	}
	return nil
}

// AnyJob accepts every name. It is the argument for reads that want all jobs.
func AnyJob(string) bool { return true }

// Each calls each for the current state of every wanted job in some partitions, or in all if that is nil, in no order.
// The result has what belongs to no single job, such as locks and gaps, and its Jobs is nil.
func Each(ctx context.Context, t *scan.Topics, partitions []int32, wanted func(string) bool, each func(*jobstate.JobState)) (Set, error) {
	records, err := latestStates(ctx, t, partitions, wanted)
	if err != nil {
		return Set{}, fmt.Errorf("reading the schedulers' state: %w", err)
	}
	states := Set{Gaps: map[int32]run.Gaps{}, Complete: map[int32]bool{}}
	shards, from := map[int32]*storedShard{}, map[int32]int64{}
	for p, byKey := range records {
		rec, unreadable := topic.DecodeShard(byKey[topic.ShardKey])
		delete(byKey, topic.ShardKey)
		shards[p] = newStoredShard(t, p, byKey)
		if unreadable != nil {
			continue
		}
		from[p] = rec.Replay
		states.Gaps[p], states.Complete[p] = rec.Gaps, rec.AsideMore == 0
		states.Unlisted += rec.AsideMore
		for _, a := range rec.Aside {
			if wanted(a.Job) {
				shards[p].aside[a.Job] = a.Reason
			}
		}
	}
	if err := replay(ctx, t, shards, from, wanted); err != nil {
		return Set{}, err
	}
	states.readAt = t.CurrentTime()
	queues := map[string]lock.Queue{}
	for p, s := range shards {
		s.each(from[p], func(st *jobstate.JobState) {
			if st.Aside != "" {
				delete(states.Complete, p)
			}
			if name, isLock := run.LockOf(st.Job); isLock {
				queues[name] = cmp.Or(st.Lock, &jobstate.LockState{}).Queue
			} else if namesJob(st.Job) {
				each(st)
			}
		})
	}
	states.Locks = LocksOf(queues, AnyJob)
	return states, nil
}

// latestStates returns the last encoded record of each shard and of its wanted jobs, by partition and key. Until
// Kafka compacts the topic, most of its records are out of date, and not worth decoding.
func latestStates(ctx context.Context, t *scan.Topics, partitions []int32, wanted func(string) bool) (map[int32]map[string][]byte, error) {
	records := map[int32]map[string][]byte{}
	return records, t.ReadAll(ctx, t.Names.State(), partitions, func(r *kgo.Record) error {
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

// replay reads the wanted jobs' events that came after the saved states, from the given offsets, and adds them
// to their shards. They include reports of workers that no scheduler has read yet.
func replay(ctx context.Context, t *scan.Topics, shards map[int32]*storedShard, from map[int32]int64, wanted func(string) bool) error {
	if len(from) == 0 {
		return nil // there was never a scheduler
	}
	ofWantedJob := func(e topic.EventHead) bool { return wanted(string(e.Job)) }
	_, err := fetch.ReadFrom(ctx, t.Kafka, t.Names.Events(), from, fetch.ReadResolved, func(r *kgo.Record) error {
		return scan.DecodeWanted(ofWantedJob, func(e run.Event) error {
			shards[r.Partition].addEvent(run.Logged{Event: e, Offset: r.Offset})
			return nil
		})(r)
	})
	if err != nil {
		return fmt.Errorf("reading the schedulers' state: %w", err)
	}
	return nil
}

// At is the state of a job, and the time at which it was read.
type At struct {
	jobstate.JobState
	ReadAt time.Time
	// complete is as in States.
	Complete bool
}

// One returns the current state of one job, with the time of the read. A job that no scheduler has seen has an
// empty state. The requests of a batch share the result, so it must not be changed.
func One(ctx context.Context, t *scan.Topics, name string) (At, error) {
	states, err := scan.ReadForJob(ctx, t, "states", name, ReadShards)
	return At{states.Jobs[name], states.readAt, states.Complete[topic.Partition(name, t.Shards)]}, err
}
