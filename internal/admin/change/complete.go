package change

import (
	"context"
	"sync/atomic"
	"time"
)

// stageKey is the key of the *atomic.Int32 with the stage of a change.
type stageKey struct{}

// A change leaves the first stage once, either by its first write or because its caller has gone.
const (
	preparing int32 = iota
	writing
	abandoned
)

// Complete returns the context for one change. It ends with ctx until BeginWriting is called,
// and after that it outlasts ctx by grace. Otherwise a proxy that times out, or Ctrl-C, would leave
// half a change, with audit records for the other half. The caller must call done after the change.
func Complete(ctx context.Context, grace time.Duration) (_ context.Context, done func()) {
	stage, nested := ctx.Value(stageKey{}).(*atomic.Int32)
	if !nested {
		stage = new(atomic.Int32)
	}
	change, end := context.WithCancel(context.WithValue(context.WithoutCancel(ctx), stageKey{}, stage))
	if ctx.Err() != nil {
		end()
	}
	stop := context.AfterFunc(ctx, func() {
		defer end()
		stage.CompareAndSwap(preparing, abandoned)
		if stage.Load() == abandoned {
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

// BeginWriting is called before each effect of a change, which must not happen after an error. It is not enough to
// pass ctx on: a caller that goes away between two records would leave half a change.
func BeginWriting(ctx context.Context) error {
	stage, inChange := ctx.Value(stageKey{}).(*atomic.Int32)
	if !inChange || ctx.Err() != nil {
		return ctx.Err()
	}
	stage.CompareAndSwap(preparing, writing)
	if stage.Load() == abandoned {
		return context.Canceled
	}
	return nil
}
