package run_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestCause(t *testing.T) {
	for name, c := range map[string]struct {
		outcome *run.Outcome
		want    string
	}{
		"stderr":           {&run.Outcome{StderrLine: "ERROR disk full", Tail: "ERROR disk full\nstep 1 done\n"}, "ERROR disk full"},
		"only the tail":    {&run.Outcome{Tail: "reading\n\x1b[31merror\x1b[0m: <b>\n\x1b[0m\n \n"}, "error: <b>"},
		"stderr as it was": {&run.Outcome{StderrLine: "50 %\r\x1b[31mrefused\r\n"}, "refused"},
		"blank stderr":     {&run.Outcome{StderrLine: "\x1b[0m", Tail: "done\n"}, "done"},
		"a long line":      {&run.Outcome{Tail: strings.Repeat("é", 200)}, strings.Repeat("é", 148) + "…"},
		"no output":        {&run.Outcome{Tail: "\n"}, ""},
		"a success":        {&run.Outcome{State: run.StateSucceeded, Tail: "done\n"}, ""},
		"no outcome":       {nil, ""},
	} {
		require.Equal(t, c.want, c.outcome.Cause(), name)
		require.Equal(t, c.want, run.LastLine(c.want), name)
	}
}

func TestSentencesEndWithCause(t *testing.T) {
	o := &run.Outcome{State: run.StateFailed, ExitCode: 1, StderrLine: "disk full", Tail: "step 1 done\n"}
	require.Equal(t, "exit code 1. Last output: disk full", run.Why("", o))
	require.Equal(t, "exit code 1, no attempts left. Last output: disk full", run.Why(run.ReasonAttemptsUsed, o))
	require.Equal(t, "exit code 1", run.Why("", o.WithoutOutput()))
	require.Equal(t, "cancelled by a user", run.Why(run.ReasonCancelled, o))
	text := run.NoticeWords(&run.Notice{When: job.WhenFailed, Reason: run.ReasonAttemptsUsed, Outcome: o, Count: 2, Suppressed: 3})
	require.Regexp(t, `no attempts left \(2 in a row\)\. This happened 3 more times since the last notice\. Last output: disk full$`, text)
}

func TestCauseOfAHostIsNotCalledOutput(t *testing.T) {
	o := &run.Outcome{State: run.StateFailed, StderrLine: "web1: the worker's heartbeats stopped"}
	reason := run.Detailed(run.ReasonHostsFailed, "failed on web1")
	const want = "failed on web1. Details from web1: the worker's heartbeats stopped"
	require.Equal(t, want, run.Why(reason, o))
	require.Contains(t, run.NoticeWords(&run.Notice{When: job.WhenFailed, Reason: reason, Outcome: o}), want)
}

func TestPlainTailDropsCutLine(t *testing.T) {
	require.Equal(t, "[31ma\nb\n", (&run.Outcome{Tail: "[31ma\n\x1b[0mb\n", OutputBytes: 12}).PlainTail())
	require.Equal(t, "b\n", (&run.Outcome{Tail: "[31ma\n\x1b[0mb\n", OutputBytes: 5000}).PlainTail())
	require.Equal(t, "the only line\n", (&run.Outcome{Tail: "the only line\n", OutputBytes: 5000}).PlainTail())
}
