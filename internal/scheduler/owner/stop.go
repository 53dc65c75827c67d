package owner

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// saveTimeout limits the time for saving a shard when the process stops. The next owner replays whatever is not saved by then.
const saveTimeout = 3 * time.Second

// save writes all that the shard knows, and then marks its record as cleanly stopped. The term calls it when the process stops,
// but not when the shard is handed over. The next owner may start after Kafka has deleted the events, and then
// needs none of them. inputs are those that were gathered and not stepped yet.
func save(ctx context.Context, in *inbox, s *stepper, rounds *saveRounds, inputs []shard.Input) error {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	// The workers of `belfry up` have stopped just before, so their last reports may not have been read yet.
	end, err := fetch.LastStableOffset(ctx, in.p.Client, in.p.Names.Events(), in.status.Number)
	if err != nil {
		return err
	}
	if err := cmp.Or(in.readUpTo(ctx, shard.Offsets{Events: end}), ctx.Err()); err != nil {
		return err
	}
	if err := saveInRounds(ctx, in, s, rounds, inputs); err != nil {
		return err
	}
	record := s.state.FinalRecord(time.Now().UTC())
	if !record.Stopped {
		return nil
	}
	return s.committer.commitRecord(ctx, topic.ShardKey, record, nil)
}

// saveInRounds makes the core write all its states, and repeats that until no shard of this scheduler has new events. save calls
// it once. One round is not enough, because a shard's last step can send a signal to a shard that has already saved.
func saveInRounds(ctx context.Context, in *inbox, s *stepper, rounds *saveRounds, inputs []shard.Input) error {
	waiting, cancel := context.WithTimeout(ctx, saveTimeout/2) // a shard with an offline partition must not use up the time
	defer cancel()
	mustSave := true
	for range shard.MaxSaves {
		if mustSave {
			if err := s.step(ctx, slices.Concat(inputs, in.drain(), []shard.Input{shard.Stopping{}})); err != nil {
				return err
			}
		}
		anyWrote := rounds.finish(waiting, mustSave)
		if !anyWrote {
			break
		}
		inputs, mustSave = nil, readNewEvents(ctx, in)
	}
	return nil
}

// readNewEvents reads the events that were written during a round of saving, and reports whether there are any. saveInRounds calls it
// between two rounds. It gives up soon, because the open transaction of a crashed worker would hold the events back.
func readNewEvents(ctx context.Context, in *inbox) (found bool) {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout/(2*shard.MaxSaves))
	defer cancel()
	end, err := endOf(ctx, in.p.Client, in.p.Names.Events(), in.status.Number)
	if err != nil || in.state.Intake.Read.Events >= end {
		return false
	}
	err = in.readUpTo(ctx, shard.Offsets{Events: end})
	return err == nil && ctx.Err() == nil
}

// saveRounds makes the shards of a stopping scheduler save in rounds, like a barrier. Otherwise a shard could signal another one
// that has already saved. If that signal expires, the next owner must take it for the start of a run. The owners of all shards read and write it.
type saveRounds struct {
	mu              sync.Mutex
	shards, waiting int
	current         *saveRound
}

type saveRound struct {
	over     chan struct{}
	anyWrote bool
}

// join makes the rounds wait for one more shard. A term calls it when its shard is loaded.
func (r *saveRounds) join() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.shards++
}

// leave is called when a term that has joined ends, for whatever reason. The other shards then no longer wait for it.
func (r *saveRounds) leave() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.shards--
	r.endIfComplete()
}

// finish waits until all shards have finished the round, and reports whether any of them has written in it. A stopping shard
// calls it at the end of each round, and wrote says whether it has saved in it. If ctx ends first, it only reports the caller's own write.
func (r *saveRounds) finish(ctx context.Context, wrote bool) (anyWrote bool) {
	round := r.arrive(wrote)
	select {
	case <-round.over:
		return round.anyWrote
	case <-ctx.Done():
		return wrote
	}
}

// arrive is the part of finish that holds the mutex. It counts the caller as finished, and returns the round for whose end it must wait.
func (r *saveRounds) arrive(wrote bool) *saveRound {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current == nil {
		r.current = &saveRound{over: make(chan struct{})}
	}
	round := r.current
	round.anyWrote = round.anyWrote || wrote
	r.waiting++
	r.endIfComplete()
	return round
}

// endIfComplete ends the current round if all shards have finished it, which wakes them. It is called with the mutex held, whenever a shard arrives or leaves.
func (r *saveRounds) endIfComplete() {
	if r.current != nil && r.waiting >= r.shards {
		close(r.current.over)
		r.current, r.waiting = nil, 0
	}
}
