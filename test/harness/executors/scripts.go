package executors

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// failedSteps checks that a failed step fails the attempt, also of another user, and that the script goes on.
func (s *commands) failedSteps(t *testing.T) {
	const line = "step_failed: line 2: sh exited with "
	for code, want := range map[string]run.Outcome{
		"0":  {State: run.StateSucceeded},
		"24": {State: run.StateSucceeded},
		"3":  {State: run.StateFailed, ExitCode: 3, Reason: line + "3", Permanent: true}, // a retry would repeat the last line
		"64": {State: run.StateFailed, ExitCode: 64, Reason: line + "64", Permanent: true},
	} {
		c := s.shell("echo first\nsh -c 'exit " + code + "' | cat\necho last")
		c.User, c.ExitCodes.Succeed, c.ExitCodes.NoRetry = s.user, []int{24}, []int{64}
		o, w := s.run(t.Context(), t, c)
		require.Equal(t, want, run.Outcome{State: o.State, ExitCode: o.ExitCode, Reason: o.Reason, Permanent: o.Permanent}, code)
		require.Equal(t, "first\nlast\n", w.stdout.String())
	}
	c := s.shell("sh -c 'exit 3' 2>/tmp/$$.log | cat; rm /tmp/$$.log")
	o, _ := s.run(t.Context(), t, c)
	require.Equal(t, run.Remarks{RanToEnd: true, Redirected: "/tmp/$$.log on worker " + c.Identity.Worker}, o.Remarks)

	o, _ = s.run(t.Context(), t, s.shell("set -e; for x in $(sh -c 'exit 3'); do :; done"))
	require.Equal(t, run.Remarks{RanToEnd: true, InLoopList: true}, o.Remarks)
	o, _ = s.run(t.Context(), t, s.shell("list=$(sh -c 'exit 3') || exit; for x in $list; do :; done"))
	require.Equal(t, run.StateFailed, o.State)
	require.False(t, o.Permanent, "that is the advice")

	c = s.shell("sh -c 'exit 3' | cat")
	o, _ = s.run(t.Context(), t, c)
	require.Equal(t, run.StateFailed, o.State)
	require.False(t, o.Permanent, "the script ends with that pipe")

	c.ExitCodes.NoRetry = []int{3}
	o, _ = s.run(t.Context(), t, c)
	require.True(t, o.Permanent)

	c.LastExitCodeOnly = true
	o, _ = s.run(t.Context(), t, c)
	require.Equal(t, run.StateSucceeded, o.State)
}

// interpreters checks the field shell, and a line with #!, which overrides it. cat stands for an interpreter that is no shell.
func (s *commands) interpreters(t *testing.T) {
	for text, want := range map[string]string{
		"echo first; false; echo last":                     "first\n",
		"#!/bin/sh -\necho first; ! true; cd /; echo last": "first\nlast\n",
		"#!/bin/cat\nany 'text":                            "#!/bin/cat\nany 'text",
	} {
		c := s.base
		c.Command, c.Shell, c.User = []string{"/bin/sh", "-c", text}, "sh -e", s.user
		_, w := s.run(t.Context(), t, c)
		require.Equal(t, want, w.stdout.String(), w.stderr.String())
	}
}

// scriptFile checks that a shell reads a script with #! from a file, which can start itself, and that its steps count.
func (s *commands) scriptFile(t *testing.T) {
	c := s.base
	c.Command, c.User = []string{"/bin/sh", "-c", "#!/bin/sh -u\ntest $# = 1 || exec \"$0\" again\nhead -n 1 \"$0\"\nsh -c 'exit 3' | cat"}, s.user
	o, w := s.run(t.Context(), t, c)
	require.Equal(t, "#!/bin/sh -u\n", w.stdout.String(), w.stderr.String())
	require.Equal(t, "step_failed: line 4: sh exited with 3", o.Reason)
}

// leftoverSleep checks that a sleep, such as a killed watchdog leaves, does not fail the attempt.
func (s *commands) leftoverSleep(t *testing.T) {
	o, _ := s.run(t.Context(), t, s.shell("(sleep 600 &); echo done"))
	require.Equal(t, run.StateSucceeded, o.State, o.Reason)
}

// stopSignalAndGrace checks that a command gets its own signal, and more time than the executor's Grace.
func (s *commands) stopSignalAndGrace(t *testing.T) {
	c := s.shell("trap 'sleep 5; echo tidied; exit 7' INT; echo ready; while :; do sleep 0.1; done")
	c.StopSignal, c.StopGrace = "SIGINT", 10*time.Minute
	ctx, cancel := context.WithCancelCause(t.Context())
	w := newWritten()
	go func() {
		<-w.ready
		cancel(errors.New(run.ReasonCancelled))
	}()
	o := s.e.Run(ctx, c, w.take)
	require.Equal(t, 7, o.ExitCode)
	require.Equal(t, "ready\ntidied\n", w.stdout.String())
}
