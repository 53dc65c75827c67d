package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/sim/check"
)

func TestATimerIsLateInTheSecondInWhichItWasDue(t *testing.T) {
	began := time.Date(2026, 12, 30, 12, 0, 0, 0, time.UTC)
	due := began.Add(keptDue)
	var e check.Evidence
	var seconds []second
	for n := range 3 {
		for _, r := range timerRequests(began, n) {
			e.Timers = append(e.Timers, check.TimerRequest{TimerRequest: r})
		}
		seconds = append(seconds, second{At: due.Add(time.Duration(n) * time.Second)})
	}
	e.Events = []run.Event{{Run: "punctual", TimerKey: timerKey(keptJob, 0)}, {Run: "late", TimerKey: timerKey(keptJob, 1)}}
	e.Lines = []check.Line{
		{Word: check.WordStart, Run: "punctual", At: due},
		{Word: check.WordStart, Run: "late", At: due.Add(46 * time.Second)},
		{Word: check.WordStart, Run: "late", Attempt: 2, At: due.Add(time.Minute)},
	}

	addTimers(seconds, timerStarts(&e))

	require.Zero(t, seconds[0].TimerLate)
	require.InDelta(t, 45, seconds[1].TimerLate, 0)
	require.InDelta(t, time.Hour.Seconds(), seconds[2].TimerLate, 0, "the third timer never started")
}
