package query

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/lock"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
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
}

// States returns the state of a job, or of all jobs (""). It starts from the
// states that schedulers wrote and applies the events since then.
func (t *Topics) States(ctx context.Context, jobName string) (States, error) {
	return t.statesOf(ctx, t.shardOf(jobName), func(name string) bool { return jobName == "" || name == jobName })
}

func (t *Topics) statesOf(ctx context.Context, partitions []int32, wanted func(string) bool) (States, error) {
	shards, from := map[int32]*shard.Shard{}, map[int32]int64{}
	states := States{Jobs: map[string]jobstate.JobState{}, Gaps: map[int32]run.Gaps{}}
	aside, unlisted := map[int32][]topic.Aside{}, map[int32]int{}
	err := t.readAll(ctx, t.Names.State(), partitions, func(r *kgo.Record) error {
		core := shards[r.Partition]
		if core == nil {
			core = shard.New(shard.Config{Shard: r.Partition}, nil)
			shards[r.Partition] = core
		}
		switch key := string(r.Key); {
		case key == topic.ShardKey:
			if rec, err := topic.DecodeShard(r.Value); err == nil {
				from[r.Partition], aside[r.Partition] = rec.Replay, rec.Aside
				unlisted[r.Partition], states.Gaps[r.Partition] = rec.AsideMore, rec.Gaps
			}
		case topic.IsJobKey(key) && wanted(key):
			restore(core, key, r.Value)
		}
		return nil
	})
	if err != nil {
		return States{}, fmt.Errorf("reading the schedulers' state: %w", err)
	}
	if err := t.replay(ctx, shards, from, wanted); err != nil {
		return States{}, err
	}
	for _, core := range shards {
		core.States(func(st jobstate.JobState) { states.Jobs[st.Job] = st })
	}
	for p, listed := range aside {
		states.Unlisted += unlisted[p]
		for _, a := range listed {
			if wanted(a.Job) {
				st := states.Jobs[a.Job]
				st.Job, st.Aside = a.Job, a.Reason
				states.Jobs[a.Job] = st
			}
		}
	}
	queues := map[string]lock.Queue{}
	for key, st := range states.Jobs {
		if name, isLock := run.LockOf(key); isLock {
			queues[name] = cmp.Or(st.Lock, &jobstate.LockState{}).Queue
			delete(states.Jobs, key)
		}
		if _, isWorker := run.WorkerOf(key); isWorker {
			delete(states.Jobs, key)
		}
	}
	states.Locks = admin.LocksOf(queues, func(string) bool { return true })
	return states, nil
}

// restore replaces the state of a job.
func restore(core *shard.Shard, jobName string, value []byte) {
	core.Discard(jobName)
	if len(value) == 0 {
		return
	}
	if st, err := topic.DecodeState(value); err == nil {
		core.Restore(&st)
	} else {
		core.Step([]shard.Input{shard.SetAside{Job: jobName, Reason: run.ReasonUnreadableState}}, time.Now())
	}
}

// replay applies the events that came after the written states. This includes
// reports that no scheduler has read yet.
func (t *Topics) replay(ctx context.Context, shards map[int32]*shard.Shard, from map[int32]int64, wanted func(string) bool) error {
	if len(from) == 0 {
		return nil // there was never a scheduler
	}
	_, err := fetch.ReadFrom(ctx, t.Kafka, t.Names.Events(), from, fetch.ReadResolved, func(r *kgo.Record) error {
		if ev, err := topic.DecodeEvent(r.Value); err == nil && wanted(ev.Job) {
			shards[r.Partition].Replay(run.Logged{Event: ev, Offset: r.Offset})
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("reading the schedulers' state: %w", err)
	}
	for p, core := range shards {
		core.EndReplay(math.MaxInt64, from[p])
	}
	return nil
}
