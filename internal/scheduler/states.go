package scheduler

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// manyStates is the number of states from which shards take turns in loading. All at once, each
// would be ready as late as the last, and the collector would go through all of them each time.
const manyStates = 10_000

// stateRecord is a decoded record of the state topic.
type stateRecord struct {
	at    *kgo.Record
	job   *jobstate.JobState // if the key names a job
	shard *topic.ShardRecord // if it is the record of the shard or a barrier
	err   error              // why it cannot be read
}

func (t *term) decodeState(r *kgo.Record) stateRecord {
	rec := stateRecord{at: r}
	switch key := string(r.Key); {
	case key == topic.BarrierKey, key == topic.ShardKey:
		own, err := topic.DecodeShard(r.Value)
		rec.shard, rec.err = &own, err
	case len(r.Value) > 0:
		rec.job = new(jobstate.JobState)
		if rec.err = topic.DecodeStateInto(rec.job, r.Value); rec.err == nil {
			rec.err = topic.CheckJobPartition(fetch.PlaceOf(r), r.Key, rec.job.Job, t.o.Shards)
		}
	}
	return rec
}

// stateLoad contains the results of reading the shard's states so far.
type stateLoad struct {
	*term
	// ours means that the own barrier was read, and known that the shard's
	// record was.
	ours, known bool
	record      *kgo.Record // the shard's
	states      int
	unreadable  map[string]shard.Unreadable // by key
}

// loadStates reads the states of the shard. If another scheduler takes the
// shard over in the meantime, the next commit fails and nothing is lost. Jobs
// with unreadable states are set aside. If the shard's record is from a later
// release, loadStates fails, so that a scheduler of that release can take over.
func (t *term) loadStates(ctx context.Context) ([]shard.Input, error) {
	load := stateLoad{term: t, unreadable: map[string]shard.Unreadable{}}
	read := func(ctx context.Context, each func(*kgo.Record) error) error {
		_, err := t.read(ctx, t.o.Names.State(), fetch.FromStart, fetch.ReadCommitted, each)
		return err
	}
	err := decodeAhead(ctx, read, t.decodeState, func(chunk []stateRecord) error {
		if load.states >= manyStates && !t.holdsLoadSlot {
			if t.holdsLoadSlot = sendOrCancel(ctx, t.loadSlots, struct{}{}); !t.holdsLoadSlot {
				return ctx.Err()
			}
		}
		for i := range chunk {
			if err := load.take(&chunk[i]); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if !load.ours {
		return nil, errNotOurs
	}
	if load.known && isCopy(load.record, t.origin) {
		return nil, ErrCopy
	}
	if load.known {
		t.rewindRecreated(metadata.OriginOf(load.record))
		t.lostJobs = t.findLostJobs(load.record)
		t.unsent = t.loadUnsent(load.record)
	} else if load.states > 0 {
		t.skipBacklog()
	}
	return load.problems(), nil
}

func (l *stateLoad) take(rec *stateRecord) error {
	key := string(rec.at.Key)
	delete(l.clamped, key)
	if rec.at.Attrs.IsTransactional() {
		l.owners[rec.at.ProducerID] = true
	}
	switch {
	case key == topic.BarrierKey:
		l.ours = rec.err == nil && rec.shard.Shard == l.shard && rec.shard.Incarnation == l.incarnation
	case key == topic.ShardKey:
		if errors.Is(rec.err, topic.ErrVersion) {
			return fmt.Errorf("shard %d belongs to a later release: %w", l.shard, rec.err)
		}
		if rec.err == nil {
			if rec.err = topic.CheckShardPartition(fetch.PlaceOf(rec.at), *rec.shard); rec.err != nil {
				break // the earlier record remains valid
			}
		}
		l.written, l.known, l.record = *rec.shard, rec.err == nil, rec.at
	case len(rec.at.Value) == 0:
		l.core.Discard(key)
	default:
		l.states++
		if rec.err != nil {
			l.core.Discard(key)
			break
		}
		if rec.job.Read > l.ended.Events {
			rec.job.Read = l.ended.Events
			l.clamped[key] = *rec.job
		}
		l.core.Restore(rec.job)
	}
	delete(l.unreadable, key)
	if rec.err != nil {
		l.metrics.unreadable.WithLabelValues(ofState).Inc()
		l.unreadable[key] = shard.Unreadable{Letter: deadLetter(rec.at, rec.err, l.o.Name)}
	}
	return nil
}

// problems returns inputs for the unreadable records, which also set their jobs
// aside.
func (l *stateLoad) problems() []shard.Input {
	inputs := make([]shard.Input, 0, 2*len(l.unreadable))
	for _, key := range slices.Sorted(maps.Keys(l.unreadable)) {
		inputs = append(inputs, l.unreadable[key])
		if topic.IsJobKey(key) && topic.Partition(key, l.o.Shards) == l.shard {
			inputs = append(inputs, shard.SetAside{Job: key, Reason: run.ReasonUnreadableState})
			l.metrics.setAside.WithLabelValues(run.ReasonUnreadableState).Inc()
			l.o.Log.Error("stopped a job because its state cannot be read, perhaps because a newer release wrote it. Upgrade Belfry, or delete the job's record in the state topic",
				"job", key, "shard", l.shard)
		}
	}
	return inputs
}
