package app

import (
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/run"
)

// rushGap is the lateness from which a start belongs to a rush, and the pause that ends one.
const rushGap = 30 * time.Millisecond

// rush notices that the workers of this process start late commands one after the other, as
// they do when many are due at once.
type rush struct{ last atomic.Pointer[time.Time] }

func (r *rush) note(ev *run.Event, planned time.Time) {
	if ev.Type == run.EventStarting && ev.At.Sub(planned) > rushGap {
		r.last.Store(new(time.Now()))
	}
}

func (r *rush) goesOn() bool {
	last := r.last.Load()
	return last != nil && time.Since(*last) < rushGap
}
