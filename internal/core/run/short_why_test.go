package run_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestShortWhyQuotesOnlyCommandsThatEndedByThemselves(t *testing.T) {
	for want, o := range map[string]run.Outcome{
		"last words": {State: run.StateFailed, ExitCode: 1},
		"timed out":  {State: run.StateTimedOut},
		"the worker was shutting down, or was drained": {State: run.StateLost, Reason: run.ReasonDraining},
	} {
		o.StderrLine = "last words"
		require.Equal(t, want, run.ShortWhy(run.ReasonAttemptsUsed, &o))
	}
}
