package scheduler

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/run"
	"github.com/belfry-cron/belfry/internal/shard"
	"github.com/belfry-cron/belfry/internal/topic"
)

// manyStates is the number of states from which shards take turns in loading. All at once, each
// would be ready as late as the last, and the collector would go through all of them each time.
const manyStates = 10_000

// stateRecord is a decoded record of the state topic.
type stateRecord struct {
	at    *kgo.Record
	job   shard.JobState     // if the key names a job
	shard *topic.ShardRecord // if it is the record of the shard or a barrier
	err   error              // why it cannot be read
}

func (s *scheduler) decodeState(r *kgo.Record, rec *stateRecord) {
	*rec = stateRecord{at: r}
	switch key := string(r.Key); {
	case key == topic.BarrierKey, key == topic.ShardKey:
		own, err := topic.DecodeShard(r.Value)
		rec.shard, rec.err = &own, err
	case len(r.Value) > 0:
		if rec.err = topic.DecodeStateInto(r.Value, &rec.job); rec.err == nil {
			rec.err = topic.CheckJobPlace(kafka.PlaceOf(r), r.Key, rec.job.Job, s.o.Shards)
		}
	}
}

// loadStates reads the rest of the shard's states. If another scheduler takes the
// shard over in the meantime, the next commit fails and nothing is lost. Jobs
// with unreadable states are set aside. If the shard's record is from a later
// release, loadStates fails, so that a scheduler of that release can take over.
func (t *tenure) loadStates(ctx context.Context) ([]shard.Input, error) {
	if t.farthest > t.ended.Events {
		return nil, errRewritten
	}
	states := 0
	err := t.readStates(ctx, t.reading, t.read, func(rec *stateRecord) error {
		t.cutShort(rec)
		if states++; states == manyStates {
			if t.large = give(ctx, t.turns, struct{}{}); !t.large {
				return ctx.Err()
			}
		}
		return nil
	})
	t.metrics.unreadable.WithLabelValues(ofState).Add(float64(t.failures))
	if err != nil {
		return nil, err
	}
	if !t.ours {
		return nil, errNotOurs
	}
	if !t.known && t.anyState {
		t.forget()
	}
	return t.problems(), nil
}

// cutShort corrects a state that has read beyond the end of the events.
func (t *tenure) cutShort(rec *stateRecord) {
	key := string(rec.at.Key)
	delete(t.cut, key)
	if rec.err == nil && rec.job.Read > t.ended.Events {
		rec.job.Read = t.ended.Events
		t.cut[key] = rec.job
	}
}

// readStates continues a reading to the end of the states. It calls before for each record.
func (s *scheduler) readStates(ctx context.Context, into *reading, read readFunc, before func(*stateRecord) error) error {
	mark := into.lastState
	rest := func(ctx context.Context, each func(*kgo.Record) error) error {
		_, err := readAfter(ctx, read, s.o.Names.State(), mark, each)
		return err
	}
	return decodeAhead(ctx, rest, s.decodeState, func(chunk []stateRecord) error {
		for i := range chunk {
			if err := before(&chunk[i]); err != nil {
				return err
			}
			if err := s.takeState(into, &chunk[i]); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *scheduler) takeState(r *reading, rec *stateRecord) error {
	key, p := string(rec.at.Key), rec.at.Partition
	switch {
	case key == topic.BarrierKey:
		r.ours = rec.err == nil && rec.shard.Shard == p && rec.shard.Incarnation == s.incarnation
	case key == topic.ShardKey:
		if errors.Is(rec.err, topic.ErrVersion) {
			return fmt.Errorf("shard %d belongs to a later release: %w", p, rec.err)
		}
		if rec.err == nil {
			if rec.err = topic.CheckShardPlace(kafka.PlaceOf(rec.at), *rec.shard); rec.err != nil {
				break // the earlier record remains valid
			}
		}
		r.written, r.known = *rec.shard, rec.err == nil
	case len(rec.at.Value) == 0:
		r.core.Discard(key)
	case rec.err != nil:
		r.anyState = true
		r.core.Discard(key)
	default:
		r.anyState, r.farthest = true, max(r.farthest, rec.job.Read)
		r.core.Restore(rec.job)
	}
	r.lastState = bookmarkOf(rec.at)
	delete(r.garbled, key)
	if rec.err != nil {
		r.failures++
		r.garbled[key] = shard.Unreadable{Letter: deadLetter(rec.at, rec.err, s.o.Name)}
	}
	return nil
}

// problems returns inputs for the unreadable records, which also set their jobs
// aside.
func (t *tenure) problems() []shard.Input {
	inputs := make([]shard.Input, 0, 2*len(t.garbled))
	for _, key := range slices.Sorted(maps.Keys(t.garbled)) {
		inputs = append(inputs, t.garbled[key])
		if topic.IsJobKey(key) && topic.Partition(key, t.o.Shards) == t.shard {
			inputs = append(inputs, shard.SetAside{Job: key, Reason: run.ReasonUnreadableState})
			t.metrics.setAside.WithLabelValues(run.ReasonUnreadableState).Inc()
			t.o.Log.Error("set a job aside: its state cannot be read; use a later release, or delete its record in the state topic",
				"job", key, "shard", t.shard)
		}
	}
	return inputs
}
