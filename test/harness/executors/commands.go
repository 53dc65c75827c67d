package executors

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// Grace is the KillGrace for the tested executor. It is short enough for tests
// and long enough for the answer of a shell.
const Grace = 3 * time.Second

// TestCommands runs Test on an executor of commands, and the tests that only these must pass.
// base has everything that e needs, such as an image, but no command. Its PATH must contain
// sh and the usual tools. Some commands run as user, who must exist there.
func TestCommands(t *testing.T, e executor.Executor, base executor.Attempt, user string) {
	t.Helper()
	t.Parallel()
	s := commands{suite: suite{e}, base: base, user: user}
	t.Run("as any executor", func(t *testing.T) {
		Test(t, e, Samples{Succeeds: s.shell("echo done"), Fails: s.shell("exit 1"), Hangs: s.shell("exec sleep 600")})
	})
	runAll(t, []test{
		{"exit codes and signals", s.exits},
		{"exit_codes", s.exitCodes},
		{"failed steps", s.failedSteps},
		{"interpreters", s.interpreters},
		{"script file", s.scriptFile},
		{"leftover sleep", s.leftoverSleep},
		{"stop_signal and stop_grace", s.stopSignalAndGrace},
		{"refusals", s.refusals},
		{"output", s.output},
		{"streams by name", s.streamsByName},
		{"environment", s.environment},
		{"user and folder", s.userAndFolder},
		{"outputs", s.outputs},
		{"outputs of a failure", s.outputsOfAFailure},
		{"secret in an output", s.secretInAnOutput},
		{"invalid outputs", s.invalidOutputs},
		{"leftovers", s.leftovers},
		{"timeout heard", s.timeoutHeard},
		{"clean exit after a timeout", s.cleanExitAfterTimeout},
		{"cancel ignored", s.cancelIgnored},
	})
}

// commands holds the tests for executors of commands.
type commands struct {
	suite
	base executor.Attempt
	user string
}

// shell returns a command that runs a script.
func (s *commands) shell(script string) executor.Attempt {
	c := s.base
	c.Command = []string{"sh", "-c", script}
	return c
}

// exits checks that exit codes and signals are distinguished.
func (s *commands) exits(t *testing.T) {
	for script, want := range map[string]run.Outcome{
		"exit 0":        {State: run.StateSucceeded},
		"exit 3":        {State: run.StateFailed, ExitCode: 3},
		"kill -SEGV $$": {State: run.StateFailed, ExitCode: -1, Signal: "SIGSEGV"},
	} {
		o, _ := s.run(t.Context(), t, s.shell(script))
		require.Equal(t, want, run.Outcome{
			State: o.State, ExitCode: o.ExitCode, Signal: o.Signal, Reason: o.Reason, StartFailure: o.StartFailure,
		}, script)
		require.False(t, o.StartedAt.IsZero())
		require.False(t, o.EndedAt.Before(o.StartedAt))
	}
}

// exitCodes checks that a listed code decides and stays visible, and that a success still needs its outputs.
func (s *commands) exitCodes(t *testing.T) {
	for script, want := range map[string]run.Outcome{
		"echo n=1 >$BELFRY_OUTPUT; exit 24": {State: run.StateSucceeded, ExitCode: 24},
		"exit 24":                           {State: run.StateFailed, ExitCode: 24},
		"exit 64":                           {State: run.StateFailed, ExitCode: 64, Permanent: true},
		"kill -SEGV $$":                     {State: run.StateFailed, ExitCode: -1},
	} {
		c := s.shell(script)
		c.Outputs, c.ExitCodes.Succeed, c.ExitCodes.NoRetry = []string{"n"}, []int{24}, []int{11, 64, 139}
		o, _ := s.run(t.Context(), t, c)
		require.Equal(t, want, run.Outcome{State: o.State, ExitCode: o.ExitCode, Permanent: o.Permanent}, script)
	}
}

// refusals checks that a command that cannot be started gives the reason, in
// the same words for all executors.
func (s *commands) refusals(t *testing.T) {
	nowhere, nobody, unknown := s.base, s.base, s.base
	nowhere.Command, nowhere.WorkingDir = []string{"true"}, "/no/such/folder"
	notInHome := nowhere
	notInHome.WorkingDir = "~/no-such-folder"
	o, _ := s.run(t.Context(), t, notInHome)
	require.Regexp(t, `working directory "/[^~]*no-such-folder" does not exist`, o.StartFailure)
	nobody.Command, nobody.User = []string{"true"}, "no-such-user"
	unknown.Command = []string{"no-such-command"}
	for want, c := range map[string]executor.Attempt{
		`working directory "/no/such/folder" does not exist`: nowhere,
		`user "no-such-user" is unknown on this host`:        nobody,
		`command "no-such-command" was not found in PATH`:    unknown,
	} {
		o, w := s.run(t.Context(), t, c)
		require.Equal(t, run.StateFailed, o.State)
		require.Equal(t, -1, o.ExitCode)
		require.Contains(t, o.StartFailure, want)
		require.True(t, o.StartedAt.IsZero())
		require.Empty(t, w.stdout.String())
	}
}

// output checks that all output arrives from the right stream, and that the
// command can read its whole input.
func (s *commands) output(t *testing.T) {
	const size = 3_000_000
	c := s.shell("head -c 3000000 /dev/zero >&2 & cat; wait; echo end")
	c.Stdin = strings.Repeat("line\n", 40_000)
	o, w := s.run(t.Context(), t, c)
	require.Equal(t, run.StateSucceeded, o.State, o)
	require.Equal(t, c.Stdin+"end\n", w.stdout.String())
	require.Equal(t, size, w.stderr.Len())
}

// environment checks that the command gets the job's variables and those about
// the run. From the worker's own variables, it only gets those that every
// command has.
func (s *commands) environment(t *testing.T) {
	c := s.shell(`echo "$COLOUR $TOKEN $BELFRY_JOB $BELFRY_ATTEMPT $BELFRY_DUE $BELFRY_DUE_LOCAL $BELFRY_DUE_DATE ${BELFRY_OUTPUT-unset}"; ` +
		`env | cut -d= -f1 | grep -v ^BELFRY_ | sort | xargs`)
	c.Env = map[string]string{"COLOUR": "blue", "BELFRY_JOB": "forged"}
	c.SecretValues = map[string]string{"TOKEN": "hush"}
	c.Identity = executor.Identity{Job: "tidy", Attempt: 2, Due: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), DueOffset: -5 * time.Hour}
	_, w := s.run(t.Context(), t, c)
	first, names, _ := strings.Cut(w.stdout.String(), "\n")
	require.Equal(t, "blue hush tidy 2 2026-01-02T03:04:05Z 2026-01-01T22:04:05-05:00 2026-01-01 unset", first)
	require.Subset(t, strings.Fields(names), []string{"LOGNAME", "PYTHONUNBUFFERED", "USER"})
	require.Subset(t, strings.Fields("COLOUR HOME LANG LOGNAME OLDPWD PATH PWD PYTHONUNBUFFERED SHLVL TOKEN USER _"), strings.Fields(names))
}

// userAndFolder checks the folder and the user of a command.
func (s *commands) userAndFolder(t *testing.T) {
	c := s.shell("id -un; pwd; echo $USER")
	c.User, c.WorkingDir = s.user, "/tmp"
	_, w := s.run(t.Context(), t, c)
	require.Equal(t, s.user+"\n/tmp\n"+s.user+"\n", w.stdout.String())
}

// leftovers checks that, with linger: false, the processes that a command leaves behind are ended
// and do not write output afterwards.
func (s *commands) leftovers(t *testing.T) {
	begin := time.Now()
	c := s.shell("trap '' TERM HUP; (sleep 600; echo late) & echo early")
	c.NoLinger = true
	o, w := s.run(t.Context(), t, c)
	require.Equal(t, run.StateSucceeded, o.State)
	require.Equal(t, "early\n", w.stdout.String())
	require.Less(t, time.Since(begin), 5*time.Minute)
}

// timeoutHeard checks that a command is asked to end after its timeout, and
// that its answer is reported.
func (s *commands) timeoutHeard(t *testing.T) {
	c := s.shell("trap 'echo tidied; exit 7' TERM; echo ready; while :; do sleep 0.1; done")
	c.Timeout = Grace
	o, w := s.run(t.Context(), t, c)
	require.Equal(t, run.StateTimedOut, o.State)
	require.Equal(t, 7, o.ExitCode)
	require.Equal(t, "ready\ntidied\n", w.stdout.String())
	require.GreaterOrEqual(t, o.EndedAt.Sub(o.StartedAt), c.Timeout)
}

// cancelIgnored checks that a command that ignores the request to end is killed
// after the grace period, with all its processes.
func (s *commands) cancelIgnored(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	w := newWritten()
	ended := make(chan run.Outcome, 1)
	go func() {
		ended <- s.e.Run(ctx, s.shell("trap '' TERM; echo ready; while :; do sleep 0.1; done; echo never"), w.take)
	}()
	<-w.ready
	cancel(errors.New("somebody cancelled it"))
	o := <-ended
	require.Equal(t, run.StateCancelled, o.State)
	require.Equal(t, "somebody cancelled it", o.Reason)
	require.Equal(t, "SIGKILL", o.Signal)
	require.Equal(t, -1, o.ExitCode)
}
