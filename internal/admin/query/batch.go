package query

import (
	"context"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// InBatch returns a copy of t for the requests of b, which may be nil.
func (t *Topics) InBatch(b *admin.Batch) *Topics {
	shared := *t
	shared.Batch = b
	return &shared
}

// readForJob reads the records of one job from its shard. In a batch, it reads those of all jobs of the shard
// for the other requests too. what names the kind of records.
func readForJob[T any](ctx context.Context, t *Topics, what, name string, read func(context.Context, []int32, func(string) bool) (T, error)) (T, error) {
	shard, inBatch := []int32{topic.Partition(name, t.Shards)}, t.Batch != nil
	return admin.ShareRead(ctx, t.Batch, fmt.Sprint(what, shard), int(t.Shards), func(ctx context.Context) (T, error) {
		return read(ctx, shard, func(other string) bool { return inBatch || other == name })
	})
}

// StateAt is the state of a job, and the time at which it was read.
type StateAt struct {
	jobstate.JobState
	ReadAt time.Time
	// complete is as in States.
	complete bool
}

// State returns the state of one job. The requests of a batch share it, so it must not be changed.
func (t *Topics) State(ctx context.Context, name string) (StateAt, error) {
	states, err := readForJob(ctx, t, "states", name, t.statesOf)
	return StateAt{states.Jobs[name], states.readAt, states.complete[topic.Partition(name, t.Shards)]}, err
}

// sharedJob is like Job, but may be a few seconds old in a batch. Job never is, because scopes are checked against it.
func (t *Topics) sharedJob(ctx context.Context, name string) (topic.Job, error) {
	jobs, err := readForJob(ctx, t, "definitions", name, t.definitionsOf)
	return jobAmong(jobs, name, err)
}
