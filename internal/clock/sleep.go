package clock

import (
	"context"
	"time"
)

// Sleep waits for d. It returns false if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// tickOffset keeps ticks away from full seconds, at which runs start.
const tickOffset = 700 * time.Millisecond

// UntilTick returns the time until the next tick of an interval, which is at most that interval. Loops that
// only look at a file or a variable use it to wake at the same instants, because waking an idle process
// costs more than their work.
func UntilTick(interval time.Duration) time.Duration {
	now := time.Now().Add(-tickOffset)
	return interval - now.Sub(now.Truncate(interval))
}

// Tick sleeps for UntilTick. It returns false if ctx ends first.
func Tick(ctx context.Context, interval time.Duration) bool { return Sleep(ctx, UntilTick(interval)) }
