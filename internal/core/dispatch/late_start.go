package dispatch

import (
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// A worker can announce a start after its run was taken from it. It should then read the recall and give the
// run back. Until it does, the attempt may have started twice.

// maxLateStarts limits the late starts that a Tracker knows. At the limit, all are forgotten.
const maxLateStarts = 1000

// IsLate reports whether the shard must record a `late` event for a report that it refuses, because that is
// about an old dispatch or is not from the holder. It must for a start and for an end. It must also for the
// return of a run whose late start it has recorded, which shows that the run did not start after all.
func (t *Tracker) IsLate(ev *run.Event) bool {
	_, announced := t.lateStarts[ev.Key()]
	if givesBack(ev) {
		return announced
	}
	return ev.Type == run.EventStarting || ev.Type == run.EventFinished
}

// NoteLate updates the late starts from a `late` event, when the shard writes one or a new owner replays it. A
// late start is remembered with the time at, and forgotten when its worker gives the run back.
func (t *Tracker) NoteLate(late *run.Event, at time.Time) {
	switch {
	case strings.HasPrefix(late.Reason, string(run.EventStarting)):
		if len(t.lateStarts) == maxLateStarts {
			clear(t.lateStarts)
		}
		t.lateStarts[late.Key()] = at
	case !strings.HasPrefix(late.Reason, string(run.EventFinished)):
		delete(t.lateStarts, late.Key())
	}
}

// LateStarts returns how many late starts were noted after since and have not been given back. Each may be an
// attempt that started twice. The scheduler reads the number for its status.
func (t *Tracker) LateStarts(since time.Time) (n int) {
	for _, at := range t.lateStarts {
		if at.After(since) {
			n++
		}
	}
	return n
}
