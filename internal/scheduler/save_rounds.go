package scheduler

import (
	"context"
	"sync"
)

// saveRounds makes the shards of a stopping scheduler save in rounds. Otherwise a shard could signal another one
// that has already saved. If that signal expires, the next owner must take it for the start of a run.
type saveRounds struct {
	mu              sync.Mutex
	shards, waiting int
	current         *saveRound
}

type saveRound struct {
	over     chan struct{}
	anyWrote bool
}

// join makes the rounds wait for one more shard.
func (r *saveRounds) join() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.shards++
}

// leave undoes join.
func (r *saveRounds) leave() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.shards--
	r.endIfComplete()
}

// finish waits until all shards have finished the round, and reports whether any of them has written in it.
// If ctx ends first, it only reports the caller's own write.
func (r *saveRounds) finish(ctx context.Context, wrote bool) (anyWrote bool) {
	round := r.arrive(wrote)
	select {
	case <-round.over:
		return round.anyWrote
	case <-ctx.Done():
		return wrote
	}
}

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

func (r *saveRounds) endIfComplete() {
	if r.current != nil && r.waiting >= r.shards {
		close(r.current.over)
		r.current, r.waiting = nil, 0
	}
}
