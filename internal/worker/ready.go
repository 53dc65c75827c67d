package worker

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// readyState holds the state that ready returns, for any goroutine to read.
type readyState struct {
	leaving   readiness.AtomicTime
	working   atomic.Bool
	overdue   atomic.Pointer[overdue]
	unhealthy atomic.Pointer[unhealthyExecutors]
}

// overdue says, as of the latest heartbeat, how many runs are due and do not start although
// slots are idle, and when the oldest of them was due.
type overdue struct {
	runs   int
	oldest time.Time
}

// queueReadiness is the same for a claimer.
type queueReadiness struct {
	outside, failing, claiming readiness.AtomicTime
	denied                     atomic.Bool // the latest failure was for lack of a right
}

// fail notes a failed poll or claim.
func (q *queueReadiness) fail(err error) {
	q.denied.Store(kafka.Denied(err))
	q.failing.SetIfZero(time.Now())
}

// claimsDenied reports whether the claims from a queue fail for lack of a right.
func (w *worker) claimsDenied() bool {
	for _, c := range w.claimers {
		if c.readiness.denied.Load() && !c.readiness.failing.Get().IsZero() {
			return true
		}
	}
	return false
}

// ready returns the worker's present state.
func (w *worker) ready() readiness.Worker {
	state := readiness.Worker{Role: readiness.Role{
		Name: w.o.Name, StartedAt: w.startedAt, Working: w.readiness.working.Load(), Leaving: w.readiness.leaving.Get(),
	}}
	if lastHeartbeat := w.acks.since(); lastHeartbeat > 0 {
		state.LastHeartbeat = w.startedAt.Add(lastHeartbeat)
	}
	if o := w.readiness.overdue.Load(); o != nil {
		state.Overdue, state.Oldest = o.runs, o.oldest
	}
	state.Unhealthy = slices.Collect(maps.Values(w.unhealthy()))
	for q, c := range w.claimers {
		state.Queues = append(state.Queues, readiness.Queue{
			Name: string(q), Outside: c.readiness.outside.Get(), Failing: c.readiness.failing.Get(), Claiming: c.readiness.claiming.Get(),
		})
	}
	slices.SortFunc(state.Queues, func(a, b readiness.Queue) int { return strings.Compare(a.Name, b.Name) })
	return state
}

// updateOverdue updates facts.overdue. Only the loop may call it.
func (w *worker) updateOverdue() {
	runs, longest := w.state.Overdue(w.now())
	w.readiness.overdue.Store(&overdue{runs, time.Now().Add(-longest)})
}

// clearFailure clears the note of failures once a session has lasted for a while. It does
// not do so at once, because polls succeed between claims that all fail.
func (c *claimer) clearFailure(began time.Time) {
	if !c.pollFails && time.Since(began) > readiness.GracePeriod {
		c.readiness.failing.Clear()
	}
}
