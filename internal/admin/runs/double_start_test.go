package runs_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestDoubleStart(t *testing.T) {
	due := time.Date(2026, 1, 1, 3, 0, 0, 0, time.UTC)
	id := run.NewID("bill", due, "")
	event := func(kind run.EventType, by string, fence int64) run.Event {
		return run.Event{Type: kind, At: due, Job: "bill", Run: id, Due: due, Attempt: 1, Fence: fence, By: by}
	}
	// late returns a report about the first dispatch, and the event with which the shard refuses it.
	late := func(kind run.EventType) []run.Event {
		refusal := event(run.EventLate, "s", 1)
		refusal.Reason = string(kind) + " by old"
		return []run.Event{event(kind, "old", 1), refusal}
	}
	takenBack := []run.Event{event(run.EventEnqueued, "s", 1), event(run.EventClaimed, "old", 1), event(run.EventLost, "s", 1)}
	queued := []run.Event{event(run.EventEnqueued, "s", 2)}
	startOn := func(worker string) []run.Event {
		return []run.Event{event(run.EventClaimed, worker, 2), event(run.EventStarting, worker, 2)}
	}
	for name, c := range map[string]struct {
		events [][]run.Event
		want   string
	}{
		"one start":            {[][]run.Event{queued, startOn("new")}, ""},
		"late start":           {[][]run.Event{queued, startOn("new"), late(run.EventStarting)}, "attempt 1 may have started twice, on workers new and old"},
		"on the same worker":   {[][]run.Event{queued, startOn("old"), late(run.EventStarting)}, "attempt 1 may have started twice, on workers old and old"},
		"late start and end":   {[][]run.Event{queued, late(run.EventStarting), startOn("new"), late(run.EventFinished)}, "attempt 1 started twice, on workers new and old"},
		"returned":             {[][]run.Event{queued, startOn("new"), late(run.EventStarting), late(run.EventReturned)}, ""},
		"dropped":              {[][]run.Event{queued, startOn("new"), late(run.EventStarting), late(run.EventDropped)}, ""},
		"not started again":    {[][]run.Event{queued, late(run.EventStarting)}, ""},
		"not dispatched again": {[][]run.Event{late(run.EventStarting)}, ""},
	} {
		l := ledger.New(ledger.Options{})
		for _, events := range append([][]run.Event{takenBack}, c.events...) {
			for _, e := range events {
				l.Fold(e)
			}
		}
		r, _ := l.Run(id)
		require.Equal(t, c.want, runs.DoubleStart(&r), name)
	}
}
