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

// IsLate reports whether the ledger must show a report that does not count: a start, an end, or the
// return of a run whose start was late.
func (t *Tracker) IsLate(ev *run.Event) bool {
	_, announced := t.lateStarts[ev.Key()]
	if givesBack(ev) {
		return announced
	}
	return ev.Type == run.EventStarting || ev.Type == run.EventFinished
}

// NoteLate takes the event with which the shard has recorded such a report.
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

// LateStarts counts the late starts after since that were not given back.
func (t *Tracker) LateStarts(since time.Time) (n int) {
	for _, at := range t.lateStarts {
		if at.After(since) {
			n++
		}
	}
	return n
}
