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

// Ticks returns a channel that gets a value after each interval, until ctx ends. Like a time.Ticker, it drops values for a slow
// receiver. With aligned, they come at the instants of Tick. Loops that talk to Kafka only ask for that if it is the embedded
// broker, because the processes of all hosts would send their requests at once.
func Ticks(ctx context.Context, interval time.Duration, aligned bool) <-chan time.Time {
	if !aligned {
		return time.Tick(interval)
	}
	ticks := make(chan time.Time, 1)
	go func() {
		for Tick(ctx, interval) {
			select {
			case ticks <- time.Now():
			default:
			}
		}
	}()
	return ticks
}
