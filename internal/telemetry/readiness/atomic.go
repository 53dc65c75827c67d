package readiness

import (
	"sync/atomic"
	"time"
)

// AtomicTime is an instant that one goroutine sets and others read. Its zero value
// is the zero time.
type AtomicTime struct{ at atomic.Pointer[time.Time] }

// Set sets the instant.
func (m *AtomicTime) Set(at time.Time) { m.at.Store(&at) }

// SetIfZero sets the instant if it is not set. Use it for the beginning of a
// condition.
func (m *AtomicTime) SetIfZero(at time.Time) { m.at.CompareAndSwap(nil, &at) }

// Clear resets the instant to the zero time.
func (m *AtomicTime) Clear() { m.at.Store(nil) }

// Get returns the instant.
func (m *AtomicTime) Get() time.Time {
	if at := m.at.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// Latest holds a value that one goroutine replaces and any other may read. Neither of them may change
// the value after Set, so maps and slices are replaced as a whole.
type Latest[T any] struct{ value atomic.Pointer[T] }

// Set publishes a value in place of the previous one.
func (l *Latest[T]) Set(value T) { l.value.Store(&value) }

// Get returns the value of the last Set, or the zero value before the first.
func (l *Latest[T]) Get() (value T) {
	if stored := l.value.Load(); stored != nil {
		return *stored
	}
	return value
}
