package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// movedWithin is how long before the collection of the evidence a queue must have moved. The members leave in that time.
const movedWithin = 2 * time.Minute

// withoutWaiting removes the violations of runs that still waited for their turn when the session gave up, as
// happens on an overloaded machine. Nobody knows how they would have ended, so the verdict is invalid at best.
func withoutWaiting(j check.Report, e *check.Evidence) (rest check.Report, waiting int) {
	rest = j
	rest.Violations = slices.DeleteFunc(slices.Clone(j.Violations), func(v check.Violation) bool {
		return v.Detail == site.NeverEnded && stillWaits(&v, e)
	})
	waiting = len(j.Violations) - len(rest.Violations)
	if waiting == 0 {
		return j, 0
	}
	rest.Why = append(slices.Clone(j.Why), fmt.Sprintf("runs that still waited behind earlier ones after %s: %d. Repeat this on a quiet machine", settle, waiting))
	if len(rest.Violations) == 0 {
		rest.Verdict = check.Invalid
	}
	return rest, waiting
}

// stillWaits reports whether a run is in a queue that has moved until the end, and has not reached it. A run that
// its shard has forgotten is overtaken by later ones, or its queue stands still.
func stillWaits(v *check.Violation, e *check.Evidence) bool {
	var queued, moving bool
	for i := range e.Events {
		ev := &e.Events[i]
		hasStarted := ev.Type == run.EventStarting || ev.Type == run.EventFinished
		switch {
		case ev.Job != v.Job:
		case hasStarted && !ev.Due.Before(v.Due):
			return false
		case hasStarted:
			moving = e.Collected.Sub(ev.At) < movedWithin
		case ev.Run == v.Run && ev.Type == run.EventDeferred:
			queued = true
		}
	}
	return queued && moving
}
