package run_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestOutcomeWords(t *testing.T) {
	for _, c := range []struct {
		outcome      run.Outcome
		exit, ending string
	}{
		{run.Outcome{ExitCode: 3}, "3", "exit code 3"},
		{run.Outcome{ExitCode: run.NoExitCode, Signal: "SIGSEGV"}, "SIGSEGV", "killed by SIGSEGV"},
		{run.Outcome{ExitCode: run.NoExitCode, Status: "HTTP 503"}, "HTTP 503", "HTTP 503"},
		{run.Outcome{ExitCode: run.NoExitCode, StartFailure: "no such user"}, "", "could not start: no such user"},
	} {
		require.Equal(t, c.exit, c.outcome.Exit())
		require.Equal(t, c.ending, run.Ending(&c.outcome))
	}
}
