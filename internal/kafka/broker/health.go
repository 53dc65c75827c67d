package broker

import (
	"sync/atomic"
	"time"
)

// failureTime stores when a lasting problem began. The broker's goroutine sets it,
// and any goroutine can read it.
type failureTime struct{ at atomic.Pointer[time.Time] }

func (s *failureTime) begin(now time.Time) { s.at.CompareAndSwap(nil, &now) }

func (s *failureTime) end() { s.at.Store(nil) }

func (s *failureTime) get() time.Time {
	if at := s.at.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// LowOnSpace returns since when the disk is so full that dispensable records are refused, or zero.
func (b *Broker) LowOnSpace() time.Time {
	if b.space == nil {
		return time.Time{}
	}
	return b.space.low.get()
}

// WriteFailures returns since when the broker refuses records because its disk is
// full, and since when it lacks the space or the descriptors to commit or sync. The times are zero if there
// is no such problem.
func (b *Broker) WriteFailures() (full, failing time.Time) {
	if b.space != nil {
		full = b.space.full.get()
	}
	failing = b.unlogged.get()
	if d := b.durability; d != nil && failing.IsZero() {
		failing = d.failing.get()
	}
	return full, failing
}
