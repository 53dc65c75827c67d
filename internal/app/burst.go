package app

import (
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// burstGap is the lateness from which a start belongs to a burst, and the pause that ends one.
	burstGap = 30 * time.Millisecond
	// Once runs are longBurst late, the pauses of starts that come together add up, to at most longBurstGap.
	// Calls start in groups of over a hundred, and the history would take a third of the processors between them.
	longBurst, longBurstGap = 2 * time.Second, 250 * time.Millisecond
)

// burstDetector notices that the workers of this process start late commands one after the other, as
// they do when many are due at once. The throttle of the history waits for the end of such a burst,
// because in `belfry up` it shares their processors. Otherwise the last of 1,000 commands start about a quarter
// later (the part instant-1000 of test/bench).
type burstDetector struct {
	// ends is when the burst is over unless another run starts late.
	ends atomic.Pointer[time.Time]
}

func (r *burstDetector) observe(ev *run.Event, planned time.Time) {
	lateness := ev.At.Sub(planned)
	if ev.Type != run.EventStarting || lateness <= burstGap {
		return
	}
	gap := burstGap
	if lateness >= longBurst {
		gap = min(r.remaining()+burstGap, longBurstGap)
	}
	r.ends.Store(new(time.Now().Add(gap)))
}

func (r *burstDetector) remaining() time.Duration {
	ends := r.ends.Load()
	if ends == nil {
		return 0
	}
	return max(time.Until(*ends), 0)
}
