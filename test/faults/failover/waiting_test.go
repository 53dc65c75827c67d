package main

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

func TestARunInAMovingQueueIsNotLost(t *testing.T) {
	event := func(kind run.EventType, name string, due, at float64) run.Event {
		return run.Event{Type: kind, Job: name, Run: run.NewID(name, second(due), ""), Due: second(due), At: second(at)}
	}
	deferred, recent := event(run.EventDeferred, "q", 20, 20), event(run.EventFinished, "q", 16, 320)
	judged, err := check.Judge(check.Evidence{Events: []run.Event{deferred}, From: second(1), Until: second(30), Collected: second(330)})
	require.NoError(t, err)
	judged.Violations = slices.DeleteFunc(judged.Violations, func(v check.Violation) bool { return v.Detail != site.NeverEnded })
	require.Len(t, judged.Violations, 1)
	verdict := func(events ...run.Event) check.Verdict {
		rest, _ := withoutWaiting(judged, &check.Evidence{Events: events, Collected: second(330)})
		return rest.Verdict
	}

	require.Equal(t, check.Invalid, verdict(deferred, recent))
	require.Equal(t, check.Fail, verdict(deferred, event(run.EventFinished, "q", 16, 40)), "the queue stands still")
	require.Equal(t, check.Fail, verdict(deferred, event(run.EventFinished, "other", 16, 320)), "only another job moves")
	require.Equal(t, check.Fail, verdict(deferred, recent, event(run.EventStarting, "q", 24, 321)), "it was overtaken")
	require.Equal(t, check.Fail, verdict(event(run.EventEnqueued, "q", 20, 15), recent), "it never queued")
	judged.Violations = append(judged.Violations, check.Violation{Rule: check.RuleTwice})
	require.Equal(t, check.Fail, verdict(deferred, recent), "another violation")
}
