package app

import (
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/run"
)

const (
	// rushGap is the lateness from which a start belongs to a rush, and the pause that ends one.
	rushGap = 30 * time.Millisecond
	// The history gives way to a rush for mostWay. If that goes on, the history has its turn for
	// ownTurn, so that it is late but never stands still.
	mostWay, ownTurn = time.Second, 250 * time.Millisecond
)

// rush notices that the workers of this process start late commands one after the other, as
// they do when many are due at once.
type rush struct {
	last atomic.Pointer[time.Time]
	// turnEnds belongs to the caller of giveWay.
	turnEnds time.Time
}

func (r *rush) note(ev *run.Event, planned time.Time) {
	if ev.Type == run.EventStarting && ev.At.Sub(planned) > rushGap {
		r.last.Store(new(time.Now()))
	}
}

func (r *rush) goesOn() bool {
	last := r.last.Load()
	return last != nil && time.Since(*last) < rushGap
}

// giveWay waits for the end of a rush. Only one goroutine at a time may call it.
func (r *rush) giveWay() {
	for began := time.Now(); r.goesOn() && began.After(r.turnEnds); <-time.After(rushGap / 3) {
		if time.Since(began) >= mostWay {
			r.turnEnds = time.Now().Add(ownTurn)
			return
		}
	}
}
