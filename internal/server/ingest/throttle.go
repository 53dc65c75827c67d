package ingest

import "time"

// The pause after a fold is throttleFactor times as long as the fold, and at most maxThrottle.
const throttleFactor, maxThrottle = 4, 250 * time.Millisecond

// lastPolls is how long before a fold polling resumes. The first poll returns only what the client fetched before the pause.
const lastPolls = 10 * time.Millisecond

// throttle delays the next fold, so that the events of a run are folded together, which costs half
// as much. `belfry up` runs commands on the same processors: without the throttle, it falls behind
// at 1,000 commands a second (the part instant-1000 of test/bench). The zero value delays nothing.
type throttle struct{ until time.Time }

// throttleAfter returns the throttle after a fold that began at the given time and has just
// ended. A reader that has not caught up is not throttled.
func throttleAfter(began time.Time, caughtUp bool) throttle {
	if !caughtUp {
		return throttle{}
	}
	return throttle{time.Now().Add(min(throttleFactor*time.Since(began), maxThrottle))}
}

// remaining returns how long the next fold has to wait.
func (t throttle) remaining() time.Duration { return max(time.Until(t.until), 0) }

// beginsBurst reports whether so many records at once, such as the `starting` events of many runs, are worth
// a wait of maxThrottle. Their fold then takes no processor from the commands, and has their ends too.
// More records than that are a backlog.
func beginsBurst(records int) bool { return records >= 32 && records < batchRecords/10 }
