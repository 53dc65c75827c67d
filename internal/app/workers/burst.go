package workers

import (
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// burstGap is how late a start must be to count as part of a burst. A burst ends when there has been no such start
	// for as long.
	burstGap = 30 * time.Millisecond
	// Once runs are longBurst late, each start extends the burst by another burstGap, up to longBurstGap from now.
	// Calls start in groups of over a hundred, and the history would take a third of the processors between two groups.
	longBurst, longBurstGap = 250 * time.Millisecond, 250 * time.Millisecond
)

// BurstDetector notices that the workers of this process start late commands one after the other, as they do when many
// are due at once. The history pauses during such a burst, because in belfry up it shares their processors. Otherwise
// the last of 1,000 commands start about a quarter later (the part instant-1000 of test/bench).
type BurstDetector struct {
	// ends is when the burst is over unless another run starts late.
	ends atomic.Pointer[time.Time]
}

// Observe is given each event of a worker, with the time at which its run was meant to start. A start that is late
// begins a burst or extends it.
func (r *BurstDetector) Observe(ev *run.Event, planned time.Time) {
	lateness := ev.At.Sub(planned)
	if ev.Type != run.EventStarting || lateness <= burstGap {
		return
	}
	gap := burstGap
	if lateness >= longBurst {
		gap = min(r.Remaining()+burstGap, longBurstGap)
	}
	r.ends.Store(new(time.Now().Add(gap)))
}

// Remaining returns how long the current burst of late starts will last unless another one extends it, or 0 if there is
// none. The history waits that long before it writes.
func (r *BurstDetector) Remaining() time.Duration {
	ends := r.ends.Load()
	if ends == nil {
		return 0
	}
	return max(time.Until(*ends), 0)
}
