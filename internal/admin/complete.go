package admin

import (
	"context"
	"sync/atomic"
	"time"
)

// writingKey is the key of the *atomic.Bool that says whether a change has begun to write.
type writingKey struct{}

// CompleteChange returns the context for one change. It ends with ctx until BeginWriting is called,
// and after that it outlasts ctx by grace. Otherwise a proxy that times out, or Ctrl-C, would leave
// half a change, with audit records for the other half. The caller must call done after the change.
func CompleteChange(ctx context.Context, grace time.Duration) (_ context.Context, done func()) {
	writing, nested := ctx.Value(writingKey{}).(*atomic.Bool)
	if !nested {
		writing = new(atomic.Bool)
	}
	change, end := context.WithCancel(context.WithValue(context.WithoutCancel(ctx), writingKey{}, writing))
	if ctx.Err() != nil {
		end()
	}
	stop := context.AfterFunc(ctx, func() {
		defer end()
		if !writing.Load() {
			return
		}
		select {
		case <-time.After(grace):
		case <-change.Done():
		}
	})
	return change, func() {
		stop()
		end()
	}
}

// BeginWriting is called before each effect of a change. It does nothing outside of CompleteChange.
func BeginWriting(ctx context.Context) {
	if writing, ok := ctx.Value(writingKey{}).(*atomic.Bool); ok {
		writing.Store(true)
	}
}
