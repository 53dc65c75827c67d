package check_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// TestOnlyAReopenedDueTimeIsDecidedAgain withdraws a staged run, reports that a clock
// was set back, and dispatches the run again.
func TestOnlyAReopenedDueTimeIsDecidedAgain(t *testing.T) {
	const due, apart = 600.0, 44 * time.Second
	for _, tt := range []struct {
		name     string
		reason   string
		reopened float64
		state    run.State
		skew     time.Duration
		refused  bool
	}{
		{"its due time is reopened", run.ClockReopened, due, run.StateSkipped, apart, false},
		{"an earlier one is reopened", run.ClockReopened, due - 60, run.StateSkipped, apart, true},
		{"a later one is reopened", run.ClockReopened, due + 60, run.StateSkipped, apart, true},
		{"it ran early", run.ClockRanEarly, due, run.StateSkipped, apart, true},
		{"it was cancelled", run.ClockReopened, due, run.StateCancelled, apart, true},
		{"the clocks agree", run.ClockReopened, due, run.StateSkipped, 100 * time.Millisecond, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := clean()
			w.Limits.Skew = tt.skew
			// The reason "edited" needs an edit. This one is too old to explain the second dispatch.
			edited := *w.Jobs[0].Job
			edited.Command = []string{"echo"}
			w.Jobs = append(w.Jobs, check.Definition{Name: "backup", Job: &edited, At: at(20), Acted: at(21)})
			w.without(due)
			w.hand(due, 1, due, due-25)
			w.say(run.Event{Type: run.EventRecalling, Attempt: 1, Reason: run.ReasonEdited}, due, due-23)
			w.say(run.Event{Type: run.EventDropped, Attempt: 1, By: "w1", Reason: run.ReasonEdited}, due, due-22)
			w.say(run.Event{Type: run.EventEnded, Attempt: 1, Trigger: run.TriggerSchedule, State: tt.state, Reason: run.ReasonEdited}, due, due-21)
			w.Events = append(w.Events, run.Event{
				Type: run.EventClockSetBack, Job: "backup", Reason: tt.reason, Due: at(tt.reopened), Through: at(tt.reopened), At: at(due - 20),
			})
			w.hand(due, 1, due, due-10)
			w.attempt(due, 1, due+0.1, due+2, 0)

			r := judge(t, w.Evidence)
			if !tt.refused {
				require.Equal(t, check.Pass, r.Verdict, "%s", r)
				return
			}
			require.True(t, slices.ContainsFunc(r.Violations, func(v check.Violation) bool {
				return v.Rule == check.RuleFinal && strings.Contains(v.Detail, "dispatched after it had ended")
			}), "%s", r)
		})
	}
}
