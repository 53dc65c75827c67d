package ingest

import (
	"context"
	"time"
)

const (
	// A batch waits pausePerRecord for each of its records, and at most maxThrottle. So a single change
	// shows at once, and the starts of many runs wait for their ends.
	pausePerRecord, maxThrottle = 4 * time.Millisecond, 250 * time.Millisecond
	// backlogRecords is the size from which a batch gains nothing by waiting for more.
	backlogRecords = batchRecords / 10
	// A burst extends the pause to burstFactor times the last fold, within these bounds. So the history is
	// late during a long burst, but does not stop.
	burstFactor, minBurstPause, maxBurstPause = 4, time.Second, 3 * time.Second
	// lastPolls is how long before a fold polling resumes. The first poll returns only what the client fetched before the pause.
	lastPolls = 10 * time.Millisecond
)

// throttle delays the next fold, so that the events of a run are folded together, which costs half
// as much. `belfry up` runs commands on the same processors: without the throttle, it falls behind
// at 1,000 commands a second (the part instant-1000 of test/bench). Nothing else delays the history.
type throttle struct {
	burst func() time.Duration // Options.Burst; may be nil

	lastFold time.Duration // how long it took
	records  int           // in the next batch
	began    time.Time     // when the first of them arrived
}

// folded is called after a fold.
func (t *throttle) folded(took time.Duration) { t.lastFold, t.records = took, 0 }

// add is called when records have arrived.
func (t *throttle) add(records int) {
	if t.records == 0 {
		t.began = time.Now()
	}
	t.records += records
}

// remaining returns how long the next fold has to wait. After that time, a burst may have gone on.
func (t *throttle) remaining() time.Duration {
	if t.records == 0 {
		return 0
	}
	waited := time.Since(t.began)
	var wait time.Duration
	if t.records < backlogRecords {
		wait = min(time.Duration(t.records)*pausePerRecord, maxThrottle) - waited
	}
	if t.burst != nil {
		limit := min(max(burstFactor*t.lastFold, minBurstPause), maxBurstPause)
		wait = max(wait, min(t.burst(), limit-waited))
	}
	return max(wait, 0)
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
