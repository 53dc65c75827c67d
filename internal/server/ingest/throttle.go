package ingest

import (
	"context"
	"time"
)

const (
	// The pause after a fold is throttleFactor times as long as the fold, and at most maxThrottle.
	throttleFactor, maxThrottle = 4, 250 * time.Millisecond
	// A burst extends the pause up to minBurstPause, or up to throttleFactor times the fold if that is
	// longer, but not beyond maxBurstPause. So the history is late during a long burst, but does not stop.
	minBurstPause, maxBurstPause = time.Second, 3 * time.Second
	// lastPolls is how long before a fold polling resumes. The first poll returns only what the client fetched before the pause.
	lastPolls = 10 * time.Millisecond
)

// throttle delays the next fold, so that the events of a run are folded together, which costs half
// as much. `belfry up` runs commands on the same processors: without the throttle, it falls behind
// at 1,000 commands a second (the part instant-1000 of test/bench). Nothing else delays the history.
type throttle struct {
	burst func() time.Duration // Options.Burst; may be nil

	lastFold time.Duration
	// until is the end of the pause, and latest how far a burst can extend it.
	until, latest time.Time
}

// folded is called after a fold that began at the given time. A reader that has not caught up only waits for bursts.
func (t *throttle) folded(began time.Time, caughtUp bool) {
	t.lastFold, t.latest = time.Since(began), time.Time{}
	if caughtUp {
		t.until = time.Now().Add(min(throttleFactor*t.lastFold, maxThrottle))
	}
}

// beginBatch is called when the first records of the next fold have arrived.
func (t *throttle) beginBatch() {
	t.latest = time.Now().Add(min(max(throttleFactor*t.lastFold, minBurstPause), maxBurstPause))
}

// remaining returns how long the next fold has to wait. After that time, a burst may have gone on.
func (t *throttle) remaining() time.Duration {
	wait := max(time.Until(t.until), 0)
	if t.burst == nil {
		return wait
	}
	return max(wait, min(t.burst(), time.Until(t.latest)))
}

// await waits until the next fold may begin.
func (t *throttle) await(ctx context.Context) error {
	for wait := t.remaining(); wait > 0; wait = t.remaining() {
		if err := pause(ctx, wait); err != nil {
			return err
		}
	}
	return nil
}
