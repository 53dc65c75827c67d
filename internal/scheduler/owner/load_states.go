package owner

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
	"github.com/belfry-cron/belfry/internal/scheduler/metrics"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
)

// manyStates is the number of states from which shards take turns in loading. If all loaded at once, each
// would be ready as late as the last, and the garbage collector would go through all of them each time.
const manyStates = 10_000

var errNotOurs = errors.New("another scheduler has taken over the shard, or a transaction is stuck in the shard's partition of the state topic")

// stateValue is the decoded value of a record in the state topic. Both fields are nil for a deletion.
type stateValue struct {
	job   *jobstate.JobState // if the key names a job
	shard *topic.ShardRecord // if it is the shard's record or a barrier
}

// savedStates is what a load has found in the shard's partition of the state topic, besides the states that are in the core.
type savedStates struct {
	// ours is true if the last barrier is the one that this term has written.
	ours bool
	// record is the latest record of the shard, or nil if there is none that can be read.
	record *kgo.Record
	count  int
	// producers contains the producer IDs under which owners have written the states.
	producers map[int64]bool
	// clamped contains the corrected states of the jobs that had read beyond the end of the events.
	clamped map[string]jobstate.JobState
	// unreadable has the records that cannot be decoded, by key, and problems the inputs that tell the core about them.
	unreadable map[string]shard.Unreadable
	problems   []shard.Input
}

// loadStates restores the saved states of all jobs into the core, and reads the shard's record with its headers. load calls it after
// the barrier. If another scheduler takes the shard over in the meantime, the next commit fails and nothing is lost.
//
// It fails if the shard's record is from a later release, so that a scheduler of that release can take over, and if the topics are a mirror's copy.
func (l *loader) loadStates(ctx context.Context) (_ *savedStates, err error) {
	h := &l.committer.headers
	if h.origin, err = LookUpOrigin(ctx, l.p.Client, l.p.Names); err != nil {
		return nil, err
	}
	saved := &savedStates{producers: map[int64]bool{}, clamped: map[string]jobstate.JobState{}, unreadable: map[string]shard.Unreadable{}}
	err = decodeAhead(ctx, l.reader(l.p.Names.State(), fetch.FromStart, fetch.ReadCommitted, nil), l.decodeState, func(chunk []decoded[stateValue]) error {
		if saved.count >= manyStates && !l.holdsSlot {
			l.holdsSlot = process.Send(ctx, l.slots, struct{}{})
			if !l.holdsSlot {
				return ctx.Err()
			}
		}
		for i := range chunk {
			if err := l.restore(saved, &chunk[i]); err != nil {
				return err
			}
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, err
	case !saved.ours:
		return nil, errNotOurs
	case saved.record != nil && isCopy(saved.record, h.origin):
		return nil, ErrCopy
	case saved.record != nil:
		l.rewindRecreated(h.origin, metadata.OriginOf(saved.record))
		h.lostJobs = findLostJobs(saved.record, h.origin, l.state.Core)
		h.unsent = loadUnsent(saved.record, l.refused.jobs, l.p.Log)
	case saved.count > 0:
		// It is unknown which commands and events were handled, and handling them twice would be worse than not at all.
		l.p.Log.Error("the saved Kafka offset of a group of jobs (shard) is lost, so recent commands such as run or cancel, and results from workers, may be ignored. Check belfry runs, and repeat any command that had no effect", "shard", l.number)
		l.state.Written.Commands, l.state.Written.Events = l.result.ends.Commands, l.result.ends.Events
	}
	saved.problems = l.setUnreadableAside(saved.unreadable)
	return saved, nil
}

// releaseSlot lets the next large shard load, if this one was large enough to take a slot. It is called when the load ends.
func (l *loader) releaseSlot() {
	if l.holdsSlot {
		<-l.slots
	}
	l.holdsSlot = false
}

// decodeState decodes one record of the state topic for loadStates. It runs on several goroutines at once, so it only reads the settings.
func (l *loader) decodeState(r *kgo.Record) (stateValue, error) {
	if key := string(r.Key); key == topic.BarrierKey || key == topic.ShardKey {
		record, err := topic.DecodeShard(r.Value)
		return stateValue{shard: &record}, err
	}
	if len(r.Value) == 0 {
		return stateValue{}, nil
	}
	st := new(jobstate.JobState)
	if err := topic.DecodeStateInto(st, r.Value); err != nil {
		return stateValue{}, err
	}
	return stateValue{job: st}, topic.CheckJobPartition(fetch.PlaceOf(r), r.Key, st.Job, l.p.Shards)
}

// restore applies one decoded record of the state topic to the core, or notes it in saved. loadStates calls it for each record, in the
// order of the log. The topic may not be compacted yet, so a record replaces all that an earlier one with its key has caused.
func (l *loader) restore(saved *savedStates, r *decoded[stateValue]) error {
	key, err := string(r.record.Key), r.err
	delete(saved.clamped, key)
	delete(saved.unreadable, key)
	if r.record.Attrs.IsTransactional() {
		saved.producers[r.record.ProducerID] = true
	}
	switch {
	case key == topic.BarrierKey:
		saved.ours = err == nil && r.value.shard.Shard == l.number && r.value.shard.Incarnation == l.p.Incarnation
	case key == topic.ShardKey && errors.Is(err, topic.ErrVersion):
		return fmt.Errorf("shard %d belongs to a later release: %w", l.number, err)
	case key == topic.ShardKey && err != nil:
		l.state.Written, saved.record = *r.value.shard, nil
	case key == topic.ShardKey:
		err = topic.CheckShardPartition(fetch.PlaceOf(r.record), *r.value.shard)
		if err == nil { // after the record of another shard, the earlier record remains valid
			l.state.Written, saved.record = *r.value.shard, r.record
		}
	case len(r.record.Value) == 0:
		l.state.Core.Discard(key)
	case err != nil:
		saved.count++
		l.state.Core.Discard(key)
	default:
		saved.count++
		if st := r.value.job; st.Read > l.result.ends.Events {
			st.Read = l.result.ends.Events
			saved.clamped[key] = *st
		}
		l.state.Core.Restore(r.value.job)
	}
	if err != nil {
		l.p.Metrics.Unreadable.WithLabelValues(metrics.OfState).Inc()
		saved.unreadable[key] = shard.Unreadable{Letter: process.DeadLetter(r.record, err, l.p.Name)}
	}
	return nil
}

// setUnreadableAside returns the inputs that make a dead letter of each unreadable record of the state topic. If the record
// belongs to a job of this shard, they also set that job aside. loadStates calls it last.
// Without its state, a job would look new, and its due times could be decided a second time.
func (l *loader) setUnreadableAside(unreadable map[string]shard.Unreadable) (inputs []shard.Input) {
	for _, key := range slices.Sorted(maps.Keys(unreadable)) {
		inputs = append(inputs, unreadable[key])
		if topic.IsJobKey(key) && topic.Partition(key, l.p.Shards) == l.number {
			inputs = append(inputs, shard.SetAside{Job: key, Reason: run.ReasonUnreadableState})
			l.p.Metrics.SetAside.WithLabelValues(run.ReasonUnreadableState).Inc()
			l.p.Log.Error("stopped a job because its state cannot be read, perhaps because a newer release wrote it. Upgrade Belfry, or delete the job's record in the state topic",
				"job", key, "shard", l.number)
		}
	}
	return inputs
}

// rewindRecreated resets the saved offset of jobs or commands to 0 if that topic was deleted and created again since the shard's
// record was written. loadStates calls it with the topics' present IDs and those in the record. The old offset would skip the first new records.
func (l *loader) rewindRecreated(present, written metadata.Origin) {
	names := []string{l.p.Names.Jobs(), l.p.Names.Commands()}
	for i, offset := range []*int64{&l.state.Written.Jobs, &l.state.Written.Commands} {
		if present.Recreated(written, i) {
			l.p.Log.Warn("a topic was deleted and created again, so its earlier records are lost. Reading it from its start. If this was not intended, run belfry doctor", "topic", names[i], "shard", l.number)
			*offset = 0
		}
	}
}
