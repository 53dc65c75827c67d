package placement

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// AnyPartition means that the hash of the run ID determines the partition.
const AnyPartition int32 = -1

// Place picks a worker and a partition for a dispatch in that Step of the shard. Without any worker, it
// returns AnyPartition.
//
// It chooses at random, since all shards see the same heartbeats and must not all choose the same worker.
// Workers count by the slots that they have left. If none has any, they count by the slots that their
// latest heartbeats reported, since a run staged ahead takes none yet. If those are none either, they count
// by all their slots. The worker to avoid, those that let runs lie on their queue, and above all those
// that are too small for the run are chosen only if there are no others.
func (p *Placer) Place(t Target, key run.Key, avoid string, step int64) (worker string, partition int32) {
	if m := p.moved[key.ID]; m.to != "" { // Rebalance has chosen
		p.moved[key.ID] = move{count: m.count}
		if r := named(p.roomsFor(t), m.to); r != nil {
			return r.take(step, key)
		}
	}
	unfit := p.unfit[key.ID]
	var few [8]*room
	var rooms []*room
	for _, fits := range []func(*room) bool{
		func(r *room) bool { return r.worker != avoid && !p.stuck[r.worker] && !unfit[r.worker] },
		func(r *room) bool { return !unfit[r.worker] },
		func(*room) bool { return true },
	} {
		rooms = p.appendFitting(few[:0], t, fits)
		if len(rooms) > 0 {
			break
		}
	}
	for _, weight := range []func(*room) int{
		func(r *room) int { return r.left },
		func(r *room) int { return r.Free },
		func(r *room) int { return max(r.Total, 1) },
	} {
		if r := choose(rooms, weight, key); r != nil {
			return r.take(step, key)
		}
	}
	return "", AnyPartition
}

// take counts a run against r. All runs of a Step reach the worker through the same partition, because each
// partition in a transaction costs a marker and a wait.
func (r *room) take(step int64, key run.Key) (worker string, partition int32) {
	r.left = max(r.left-1, 0)
	if r.step != step {
		at := run.Fraction("partition/"+key.String()) * float64(len(r.Partitions))
		r.step, r.chosen = step, r.Partitions[int(at)]
	}
	return r.worker, r.chosen
}

// appendFitting appends the workers of a target that fit.
func (p *Placer) appendFitting(rooms []*room, t Target, fits func(*room) bool) []*room {
	for _, r := range p.roomsFor(t) {
		if fits(r) {
			rooms = append(rooms, r)
		}
	}
	return rooms
}

// choose picks a worker with a chance in proportion to its weight. It returns nil if all weights are zero.
func choose(rooms []*room, weight func(*room) int, key run.Key) *room {
	total := 0
	for _, r := range rooms {
		total += weight(r)
	}
	var text [64]byte
	at := int(run.Fraction(key.Append(text[:0])) * float64(total))
	for _, r := range rooms {
		if at < weight(r) {
			return r
		}
		at -= weight(r)
	}
	return nil
}

// named returns the worker of that name, or nil.
func named(rooms []*room, name string) *room {
	if i := slices.IndexFunc(rooms, func(r *room) bool { return r.worker == name }); i >= 0 {
		return rooms[i]
	}
	return nil
}

// NoteReturned takes the report of a worker that has returned a run from its queue. placed is the worker
// for which it was put there. If the run came back for want of a label or an executor, the partition has a new owner.
// Until the next membership snapshot, such runs are not placed for the previous owner, because they would
// come back as fast as Kafka allows.
func (p *Placer) NoteReturned(t Target, placed string, returned *run.Event) {
	misdelivered := slices.Contains([]string{run.ReasonNoLabel, run.ReasonNoIsolation, run.ReasonUnhealthy}, returned.Reason)
	if p.workers == nil || !misdelivered {
		return
	}
	p.rooms[t] = slices.DeleteFunc(p.roomsFor(t), func(r *room) bool { return r.worker == placed || r.worker == returned.By })
	if returned.Reason == run.ReasonUnhealthy {
		p.unserved[t] = member.NoHealthyExecutor(t.Kind).String()
	}
}

// NoteTooLarge notes that a run does not fit on a worker, whatever its slots.
func (p *Placer) NoteTooLarge(id run.ID, worker string) {
	if p.unfit[id] == nil {
		p.unfit[id] = map[string]bool{}
	}
	p.unfit[id][worker] = true
}

// MayFitElsewhere reports whether a run was too large for some workers, and has not been tried on all.
func (p *Placer) MayFitElsewhere(id run.ID, t Target) bool {
	unfit := p.unfit[id]
	return unfit != nil && slices.ContainsFunc(p.roomsFor(t), func(r *room) bool { return !unfit[r.worker] })
}
