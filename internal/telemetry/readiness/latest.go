package readiness

import "sync/atomic"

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
