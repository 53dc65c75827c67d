package lifecycle

import (
	"sync"
	"time"
)

// PartState says whether an optional part works. Only the part's goroutine changes it, and any other may read it.
type PartState struct {
	part     Part
	kind     partKind
	openedAt time.Time
	tried    chan struct{}

	mu     sync.Mutex
	result Result // of the latest try
}

// OpenedAt returns when the first try of the part began.
func (s *PartState) OpenedAt() time.Time { return s.openedAt }

// Tried returns a channel that is closed when the first try has ended, or has taken so long that the part counts as down.
func (s *PartState) Tried() <-chan struct{} { return s.tried }

// Problem returns why the part is down. It returns nil if the part works, or has not been tried yet.
func (s *PartState) Problem() error { return s.latest().Err }

// latest returns the result of the most recent try, which is zero before the first has ended.
func (s *PartState) latest() Result {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.result
}

// swap stores the result of a try, and returns the previous one, so that the caller can log a change.
func (s *PartState) swap(result Result) (before Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before, s.result = s.result, result
	return before
}

// markTried releases those who wait for the first try. Only the part's goroutine may call it, as often as it likes.
func (s *PartState) markTried() {
	if !s.wasTried() {
		close(s.tried)
	}
}

// wasTried reports whether the first try has ended or timed out. From then on, no failure of the part ends the process.
func (s *PartState) wasTried() bool {
	select {
	case <-s.tried:
		return true
	default:
		return false
	}
}
