package run_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestEveryReasonHasWords(t *testing.T) {
	for _, r := range run.Reasons() {
		require.NotEqual(t, r, run.Words(r))
	}
}

// TestWhyNamesWhatHappened checks that an explanation begins with the end of
// the last attempt.
func TestWhyNamesWhatHappened(t *testing.T) {
	for want, tt := range map[string]struct {
		because string
		last    *run.Outcome
	}{
		"": {"", &run.Outcome{State: run.StateSucceeded}},
		"the worker was shutting down, or was drained": {run.ReasonDraining, &run.Outcome{State: run.StateLost, Reason: run.ReasonDraining}},
		"timed out, no attempts left": {
			run.ReasonAttemptsUsed, &run.Outcome{State: run.StateTimedOut, Signal: "SIGTERM"},
		},
		"could not start: command \"x\" was not found, no attempts left": {
			run.ReasonAttemptsUsed, &run.Outcome{State: run.StateFailed, StartFailure: `command "x" was not found`},
		},
		"exit code 3":                          {"", &run.Outcome{State: run.StateFailed, ExitCode: 3}},
		"killed by SIGKILL":                    {"", &run.Outcome{State: run.StateFailed, Signal: "SIGKILL"}},
		"the job's cluster has no live worker": {run.ReasonNoWorker, nil},
	} {
		require.Equal(t, want, run.Why(tt.because, tt.last))
	}
}

func TestPauseOfABackfillIsNotBlamedOnItsJob(t *testing.T) {
	const stored = "paused: backfill"
	require.Equal(t, "the backfill was paused", run.Words(stored))
	require.Equal(t, "its backfill to be resumed", run.Reason(stored).Info().WaitsFor)
	require.Equal(t, "paused", run.ReasonLabel(stored))
}
