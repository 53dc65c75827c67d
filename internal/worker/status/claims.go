package status

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// Queue is the state of the claimer of one queue. The claimer and the rebalance callbacks of its Kafka client
// write it. The heartbeater, /readyz and the check for missing partitions read it.
type Queue struct {
	// These say since when the claimer has been outside its consumer group, has been failing, and has been in
	// its current claim. Each is zero while that is not the case.
	Outside, Failing, Claiming readiness.AtomicTime

	denied atomic.Bool // the latest failure was an authorisation error
	mu     sync.Mutex
	owned  []int32
}

// Fail records a failed poll or session. Failing keeps the time of the first failure until the claimer clears it.
func (q *Queue) Fail(err error) {
	q.denied.Store(kafka.Denied(err))
	q.Failing.SetIfZero(time.Now())
}

// Denied reports whether the claimer is failing because Kafka's ACLs deny it something. Each heartbeat says so.
func (q *Queue) Denied() bool { return q.denied.Load() && !q.Failing.Get().IsZero() }

// Owned returns a sorted copy of the partitions that the consumer group has assigned to this worker.
func (q *Queue) Owned() []int32 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.Clone(q.owned)
}

// Reassign adds and removes partitions after a rebalance or the end of a session, and returns a copy of those
// that the worker now owns.
func (q *Queue) Reassign(gained, lost []int32) []int32 {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.owned = slices.DeleteFunc(append(q.owned, gained...), func(p int32) bool { return slices.Contains(lost, p) })
	slices.Sort(q.owned)
	q.owned = slices.Compact(q.owned)
	return slices.Clone(q.owned)
}

// Drain says whether an operator has drained the worker. The loop writes it, and the claimers read it.
type Drain struct {
	mu      sync.Mutex
	drained atomic.Bool // written with mu held
	// watchers cancels the contexts that Watch has returned since the last change.
	watchers []context.CancelFunc
}

// Drained reports whether the worker is drained at this moment. The check for missing partitions asks.
func (d *Drain) Drained() bool { return d.drained.Load() }

// Watch returns whether the worker is drained, and a context that ends when that changes or ctx ends. A claimer
// stays in its consumer group, or out of it, for as long as that context lasts.
func (d *Drain) Watch(ctx context.Context) (unchanged context.Context, drained bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	unchanged, cancel := context.WithCancel(ctx)
	d.watchers = append(d.watchers, cancel)
	return unchanged, d.drained.Load()
}

// Set stores whether the worker is drained, and wakes the claimers if that is a change. The loop calls it
// after every step.
func (d *Drain) Set(drained bool) (changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	changed = d.drained.Swap(drained) != drained
	if changed {
		for _, cancel := range d.watchers {
			cancel()
		}
		d.watchers = nil
	}
	return changed
}
