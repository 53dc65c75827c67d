package history

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestReopenedDueTimesCountOnce(t *testing.T) {
	now := daysLater(1)
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db"), Now: func() time.Time { return now }})
	minute := func(n int) time.Time { return day().Add(time.Duration(n) * time.Minute) }
	wrong, early := minute(10), run.NewID("a", minute(10), "")
	success := &run.Outcome{State: run.StateSucceeded, StartedAt: wrong, EndedAt: minute(11)}
	for _, e := range []run.Event{
		{Type: run.EventSkipped, At: wrong, Due: minute(0), Through: minute(8), Count: 9, Reason: run.ReasonMissed},
		{Type: run.EventSkipped, At: wrong, Due: minute(9), Run: run.NewID("a", minute(9), ""), Reason: run.ReasonOverlap},
		{Type: run.EventEnqueued, At: wrong, Due: wrong, Run: early, Attempt: 1, Fence: 1, Trigger: run.TriggerSchedule},
		{Type: run.EventFinished, At: minute(11), Due: wrong, Run: early, Attempt: 1, Fence: 1, Outcome: success},
		{Type: run.EventClockSetBack, At: day(), Due: minute(0), Through: minute(9), Reason: run.ClockReopened},
		{Type: run.EventClockSetBack, At: day(), Due: minute(0), Through: wrong, Reason: run.ClockRanEarly},
	} {
		e.Job, e.Cluster = "a", "c1"
		foldEvent(t, d, e)
	}
	require.EqualValues(t, 1, january(t, d, "", now).Total.Due)

	foldRecords(t, d, runsThat(t, "a", 10, run.StateFailed, 0))
	total := january(t, d, "", now).Total
	require.EqualValues(t, 11, total.Due)
	require.EqualValues(t, 1, total.Succeeded)
	require.Equal(t, 1, count(t, d, "stands WHERE failures = 10"), "the early success hides no failure")
}

func TestASeriesOfSkipsKeepsThePartsThatAreNotReopened(t *testing.T) {
	now := daysLater(1)
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db"), Now: func() time.Time { return now }})
	minute := func(n int) time.Time { return day().Add(time.Duration(n) * time.Minute) }
	everyMinute := &job.Timing{Schedule: "* * * * *"}
	for _, e := range []run.Event{
		{Type: run.EventSkipped, At: minute(10), Due: minute(0), Through: minute(8), Count: 9, Reason: run.ReasonMissed},
		{Type: run.EventClockSetBack, At: minute(2), Due: minute(3), Through: minute(6), Reason: run.ClockReopened, Timing: everyMinute},
	} {
		e.Job, e.Cluster = "a", "c1"
		foldEvent(t, d, e)
	}
	require.EqualValues(t, 5, january(t, d, "", now).Total.Due)
	require.Equal(t, 1, count(t, d, "runs WHERE count = 3"))
	require.Equal(t, 1, count(t, d, "runs WHERE count = 2"))
	require.Zero(t, count(t, d, "gaps"))
}

func TestRunsCountAgainAfterAClockWasBehind(t *testing.T) {
	now, boot := daysLater(1), time.Unix(100, 0).UTC()
	d := opened(t, Options{Path: filepath.Join(t.TempDir(), "h.db"), Now: func() time.Time { return now }})
	foldRecords(t, d, runsThat(t, "a", 10, run.StateFailed, 0))

	foldEvent(t, d, run.Event{Type: run.EventClockSetBack, At: boot, Job: "a", Cluster: "c1", Due: boot, Through: now, Reason: run.ClockRanEarly})
	require.Zero(t, count(t, d, "stands WHERE failures = 10"))

	foldEvent(t, d, run.Event{Type: run.EventClockSetBack, At: now, Job: "a", Cluster: "c1", Due: boot, Through: now, Reason: run.ClockWasBehind})
	require.Equal(t, 1, count(t, d, "stands WHERE failures = 10"))
	require.EqualValues(t, 10, january(t, d, "", now).Total.Due)
}
