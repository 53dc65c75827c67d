package scheduler

import (
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/shard"
)

// turns is the queue of the shards that take an urgent step or wait to take one (shard.TurnWait).
type turns struct {
	mu    sync.Mutex
	terms []*term
	asked []time.Duration // when each of terms joined
	moved chan struct{}
}

// wait puts t into the queue unless it is there. It returns how long t has to wait, and a channel
// that is closed when that changes.
func (q *turns) wait(t *term) (time.Duration, <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !slices.Contains(q.terms, t) {
		q.terms, q.asked = append(q.terms, t), append(q.asked, t.clock())
	}
	if q.moved == nil {
		q.moved = make(chan struct{})
	}
	return shard.TurnWait(q.asked[:slices.Index(q.terms, t)], t.clock()), q.moved
}

// leave takes t out of the queue if it is there.
func (q *turns) leave(t *term) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if i := slices.Index(q.terms, t); i >= 0 {
		q.terms, q.asked = slices.Delete(q.terms, i, i+1), slices.Delete(q.asked, i, i+1)
		close(q.moved)
		q.moved = make(chan struct{})
	}
}
