package ledger_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestClockThatWasBehind(t *testing.T) {
	due, boot := time.Date(2027, 1, 3, 2, 0, 0, 0, time.UTC), time.Unix(100, 0).UTC()
	id := run.NewID("a", due, "")
	started := func(at time.Time) run.Event {
		return run.Event{Type: run.EventFinished, At: at, Run: id, Attempt: 1, Fence: 1, Outcome: &run.Outcome{State: run.StateSucceeded, StartedAt: at, EndedAt: at}}
	}
	ranEarly := func(at time.Time) run.Event {
		return run.Event{Type: run.EventClockSetBack, At: at, Due: at, Through: due, Reason: run.ClockRanEarly}
	}
	recalled := run.Event{Type: run.EventRecalling, At: boot, Run: id, Attempt: 1, Fence: 1, Reason: run.ReasonEdited}
	wasBehind := run.Event{Type: run.EventClockSetBack, At: due.Add(time.Hour), Due: boot.Add(time.Minute), Through: due, Reason: run.ClockWasBehind}

	for _, c := range []struct {
		name   string
		events []run.Event
		early  bool
	}{
		{"not yet corrected", []run.Event{started(due), ranEarly(boot)}, true},
		{"corrected", []run.Event{started(due), ranEarly(boot), wasBehind}, false},
		{"started by the wrong clock", []run.Event{recalled, ranEarly(boot), started(boot), wasBehind}, false},
		{"early in another jump", []run.Event{started(due), ranEarly(due.Add(-8 * time.Hour)), ranEarly(boot), wasBehind}, true},
		{"set back again", []run.Event{recalled, started(boot), wasBehind, ranEarly(boot)}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := ledger.New(ledger.Options{})
			l.Fold(run.Event{Type: run.EventEnqueued, At: due, Job: "a", Due: due, Run: id, Attempt: 1, Fence: 1, Trigger: run.TriggerSchedule})
			for _, e := range c.events {
				e.Job = "a"
				if e.Run != "" {
					e.Due = due
				}
				l.Fold(e)
			}
			require.Equal(t, c.early, l.Entries("a", due, due)[0].Run.RanEarly())
		})
	}
}

func TestReopeningDividesASeriesOfSkips(t *testing.T) {
	hour := func(n int) time.Time { return time.Date(2027, 1, 3, n, 0, 0, 0, time.UTC) }
	series := ledger.Skip{Job: "a", Due: hour(1), Through: hour(8), Count: 8, Reason: run.ReasonMissed}
	part := func(from, through time.Time, count int) ledger.Skip {
		return ledger.Skip{Job: "a", Due: from, Through: through, Count: count, Reason: run.ReasonMissed}
	}
	reopened := run.Event{Type: run.EventClockSetBack, Reason: run.ClockReopened, Due: hour(2).Add(time.Minute), Through: hour(5)}

	reopened.Timing = &job.Timing{Schedule: "0 * * * *", Timezone: "UTC"}
	require.Equal(t, []ledger.Skip{part(hour(1), hour(2), 2), part(hour(6), hour(8), 3)}, series.Without(&reopened))

	reopened.Timing.Schedule = "30 * * * *" // the job was edited, so the counts are unknown
	before, after := reopened.Due.Add(-time.Millisecond), hour(5).Add(time.Millisecond)
	require.Equal(t, []ledger.Skip{part(hour(1), before, 0), part(after, hour(8), 0)}, series.Without(&reopened))
}
