package executors

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// withOutputs returns a script whose job declares the outputs rows and url. It runs as the suite's
// user, and has the name of its output file in $f.
func (s *commands) withOutputs(script string) executor.Attempt {
	c := s.shell(`f=$BELFRY_OUTPUT; ` + script)
	c.Outputs, c.User = []string{"rows", "url"}, s.user
	return c
}

// outputs checks that a command gets the outputs of other jobs, and may append to its own or
// replace their file.
func (s *commands) outputs(t *testing.T) {
	c := s.withOutputs(`set -e; echo rows=1 >>$f; echo "url=$BELFRY_NEEDS_DUMP_URL" >>$f; cat $f >$f.new; printf 'rows=2\r\n' >>$f.new; mv $f.new $f`)
	c.Inputs = map[string]string{"BELFRY_NEEDS_DUMP_URL": "s3://é?a=$(id) b"}
	o, w := s.run(t.Context(), t, c)
	require.Equal(t, run.StateSucceeded, o.State, "%+v %s", o, &w.stderr)
	require.Equal(t, map[string]string{"rows": "2", "url": "s3://é?a=$(id) b"}, o.Outputs)
}

// outputsOfAFailure checks that a failure keeps its cause, and the outputs that are whole and declared.
func (s *commands) outputsOfAFailure(t *testing.T) {
	want := map[string]string{"rows": "1"}
	o, _ := s.run(t.Context(), t, s.withOutputs(`printf 'nonsense\nother=2\nrows=1' >$f; exit 3`))
	require.Equal(t, 3, o.ExitCode)
	require.Empty(t, o.Reason)
	require.Equal(t, want, o.Outputs)

	const cutOff = `printf 'url=old\nrows=1\nurl=s3:/' >$f; `
	o, _ = s.run(t.Context(), t, s.withOutputs(cutOff+`kill -KILL $$`))
	require.Equal(t, run.StateFailed, o.State)
	require.Equal(t, want, o.Outputs)

	c := s.withOutputs(cutOff + `exec sleep 600`)
	c.Timeout = Grace
	o, _ = s.run(t.Context(), t, c)
	require.Equal(t, run.StateTimedOut, o.State)
	require.Equal(t, want, o.Outputs)
}

// secretInAnOutput checks that such an output is never passed on, and fails a success by name.
func (s *commands) secretInAnOutput(t *testing.T) {
	for exit, reason := range map[string]string{"0": "^invalid_outputs: output url contains the secret db/token ", "1": "^$"} {
		c := s.withOutputs(`echo rows=1 >$f; echo url=db://$TOKEN@host >>$f; exit ` + exit)
		c.Secrets, c.SecretValues = map[string]string{"TOKEN": "db/token"}, map[string]string{"TOKEN": "hush"}
		o, _ := s.run(t.Context(), t, c)
		require.Equal(t, run.StateFailed, o.State)
		require.Regexp(t, reason, o.Reason)
		require.NotContains(t, o.Reason, "hush")
		require.Equal(t, map[string]string{"rows": "1"}, o.Outputs)
	}
}

// invalidOutputs checks that whatever a command makes of its output file fails the attempt with a reason.
func (s *commands) invalidOutputs(t *testing.T) {
	const valid = `printf 'rows=1\nurl=2\n'`
	for script, want := range map[string]string{
		valid + ` >$f; head -c 100000 /dev/zero >>$f`: "$BELFRY_OUTPUT is larger than 4 KiB",
		valid + ` >$f.real; rm $f; ln -s $f.real $f`:  executor.ErrOutputNotRegular.Error(),
		`rm $f; mkfifo $f`:                            executor.ErrOutputNotRegular.Error(),
		`rm $f`:                                       "$BELFRY_OUTPUT has no line for rows",
	} {
		o, w := s.run(t.Context(), t, s.withOutputs(script))
		require.Equal(t, run.StateFailed, o.State, script)
		require.Contains(t, o.Reason, run.Detailed(run.ReasonInvalidOutputs, want), "%s: %+v %s", script, o, &w.stderr)
		require.Nil(t, o.Outputs, script)
	}
}
