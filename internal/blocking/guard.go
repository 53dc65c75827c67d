package blocking

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// ErrTimedOut is wrapped by the error of a call that has not returned within its limit.
var ErrTimedOut = errors.New("timed out")

// Guard remembers which calls hang. Without it, a job that runs each second would leave a thread
// behind each second. The zero value is ready, and safe for concurrent use.
type Guard struct {
	mu      sync.Mutex
	pending map[string]pending
}

// pending has the times at which the first and the last call with a key began, since one last returned.
type pending struct{ first, last time.Time }

// Call returns the result of f, unless limit passes or ctx ends first. In those cases f goes on in
// the background, so it must not change anything that the caller uses.
//
// Calls with the same key touch the same paths. While one of them is overdue, the others fail at once.
func Call[T any](ctx context.Context, g *Guard, key string, limit time.Duration, f func() (T, error)) (T, error) {
	var none T
	timedOut := fmt.Errorf("%w after %s. A network share may be hanging", ErrTimedOut, limit)
	admitted := g.admit(key, limit, time.Now())
	if !admitted {
		return none, timedOut
	}
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		value, err := f()
		g.returned(key)
		done <- result{value, err}
	}()
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case r := <-done:
		return r.value, r.err
	case <-timer.C:
		return none, timedOut
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

// Run is Call for a function without a value.
func Run(ctx context.Context, g *Guard, key string, limit time.Duration, f func() error) error {
	_, err := Call(ctx, g, key, limit, func() (struct{}, error) { return struct{}{}, f() })
	return err
}

// Go is for a caller that waits by itself. It starts f on a new goroutine, unless a call with the key has been
// running for longer than limit, and reports whether it did.
func (g *Guard) Go(key string, limit time.Duration, f func()) (began bool) {
	began = g.admit(key, limit, time.Now())
	if began {
		go func() {
			defer g.returned(key)
			f()
		}()
	}
	return began
}

// admit reports whether a call may begin. One is let through each time that a hang has doubled in
// length, because the overdue calls never return if their share was replaced by a new mount.
func (g *Guard) admit(key string, limit time.Duration, now time.Time) (admitted bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p, found := g.pending[key]
	if !found {
		p.first = now
	}
	hang := now.Sub(p.first)
	triedLately := now.Sub(p.last) < max(hang/2, 2*limit)
	if hang >= limit && triedLately {
		return false
	}
	if g.pending == nil {
		g.pending = map[string]pending{}
	}
	p.last = now
	g.pending[key] = p
	return true
}

func (g *Guard) returned(key string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.pending, key)
}
