package executors

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// ExitsCleanlyOnSignal is a script that never finishes its work, and exits with 0 on SIGTERM as many programs do.
const ExitsCleanlyOnSignal = "trap 'exit 0' TERM; echo ready; sleep 600 & wait"

// platformPatience is how long the tests wait for an executor to notice what its platform has done.
const platformPatience = 3 * time.Minute

// TestInterruption checks that an attempt which the platform ends is lost for a reason, so that
// on_lost decides. It calls interrupt when a has written "ready".
func TestInterruption(t *testing.T, e executor.Executor, a executor.Attempt, reason string, interrupt func()) {
	t.Helper()
	w, ended := newWritten(), make(chan run.Outcome, 1)
	go func() { ended <- e.Run(t.Context(), a, w.take) }()
	select {
	case <-w.ready:
	case o := <-ended:
		require.FailNow(t, "the attempt ended too early", "%+v", o)
	}
	interrupt()
	select {
	case o := <-ended:
		require.Equal(t, run.StateLost, o.State, o)
		require.Equal(t, reason, o.Reason)
		require.NotZero(t, o.ExitCode, "0 would read as a success")
	case <-time.After(platformPatience):
		require.FailNow(t, "the attempt does not end")
	}
}

// TestOutage checks that an executor spends no attempt while its platform is away, and that it
// recovers by itself. a is an attempt that succeeds.
func TestOutage(t *testing.T, e executor.Executor, a executor.Attempt, cut, mend func()) {
	t.Helper()
	reporter, ok := e.(executor.HealthReporter)
	require.True(t, ok, "it does not report its health")
	require.NoError(t, reporter.Health())
	s := suite{e}
	cut()
	o, w := s.run(t.Context(), t, a)
	require.Equal(t, run.ReasonUnhealthy, o.Reason, o)
	require.Empty(t, w.stdout.String()+w.stderr.String())
	require.Error(t, reporter.Health())
	mend()
	require.Eventually(t, func() bool { return reporter.Health() == nil }, platformPatience, patience)
	s.ends(t, a, run.StateSucceeded)
}

// cleanExitAfterTimeout checks that a command does not succeed by exiting with 0 when it is asked to end.
func (s *commands) cleanExitAfterTimeout(t *testing.T) {
	a := s.shell(ExitsCleanlyOnSignal)
	a.Timeout = Grace
	o, _ := s.run(t.Context(), t, a)
	require.Equal(t, run.StateTimedOut, o.State, o)
}
