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
