package site

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Ledger reads events while they are written, to know which runs are
// unfinished.
type Ledger struct {
	open map[run.ID]time.Time // planned start of each unfinished run

	// Dispatched counts dispatches, Started attempts, and Ended runs.
	Dispatched, Started, Ended int
}

// Observe adds an event.
func (l *Ledger) Observe(ev *run.Event) {
	if l.open == nil {
		l.open = map[run.ID]time.Time{}
	}
	switch ev.Type {
	case run.EventEnqueued, run.EventDeferred:
		if _, ok := l.open[ev.Run]; !ok {
			l.open[ev.Run] = plannedStart(ev)
		}
		if ev.Reason != run.ReasonNeeds { // such an event is repeated with each news
			l.Dispatched++
		}
	case run.EventStarting:
		l.Started++
	case run.EventFinished:
		if _, ok := ev.Final(); ok && !l.open[ev.Run].IsZero() {
			delete(l.open, ev.Run)
			l.Ended++
		}
	case run.EventEnded:
		delete(l.open, ev.Run)
		l.Ended++
	case run.EventSkipped:
		delete(l.open, ev.Run)
	case run.EventRecalling, run.EventRetrying, run.EventLost, run.EventLate, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventClockSetBack, run.EventSignal, run.EventBackfill, run.EventClaimed, run.EventReturned, run.EventDropped:
	}
}

// plannedStart returns the planned start of a run that is dispatched or deferred.
func plannedStart(ev *run.Event) time.Time {
	if ev.NotBefore.After(ev.At) {
		return ev.NotBefore
	}
	return ev.At
}

// Open returns the number of unfinished runs with a planned start up to at.
func (l *Ledger) Open(at time.Time) int { return len(l.OpenRuns(at)) }

// OpenRuns returns the runs that Open counts.
func (l *Ledger) OpenRuns(at time.Time) (ids []run.ID) {
	for id, wanted := range l.open {
		if !wanted.After(at) {
			ids = append(ids, id)
		}
	}
	return ids
}
