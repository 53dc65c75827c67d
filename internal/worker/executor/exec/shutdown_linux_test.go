package exec_test

import (
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
	"github.com/belfry-cron/belfry/test/harness/executors"
)

// TestShutdownIsNoSuccess sends SIGTERM to the keeper and to a command, as systemd does.
func TestShutdownIsNoSuccess(t *testing.T) {
	e, dir := newExecutor(t, exec.Options{}), t.TempDir()
	runScript(t, e, "echo $PPID >"+dir+"/keeper")
	script := shell("trap 'exit 0' TERM; echo $$ >" + dir + "/command; echo ready; while :; do sleep 0.1; done")
	for _, linger := range []bool{false, true} {
		executors.TestInterruption(t, e, executor.Attempt{Action: job.Action{Command: script, Linger: linger}}, run.ReasonInterrupted, func() {
			sent := time.Now()
			require.NoError(t, syscall.Kill(number(t, dir+"/keeper"), syscall.SIGTERM))
			require.Eventually(t, func() bool { return e.KeeperSignalled().After(sent) }, 5*time.Minute, time.Millisecond)
			require.NoError(t, syscall.Kill(number(t, dir+"/command"), syscall.SIGTERM))
		})
	}
	o, _ := runScript(t, e, "true")
	require.Equal(t, run.StateSucceeded, o.State, "it began after the signal")
}
