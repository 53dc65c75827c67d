package exec_test

import (
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
)

const failingPipe = "sh -c 'exit 3' | cat"

// A job that cleans up /tmp must not turn off the check of later scripts.
func TestStepsAreCheckedAfterTheFolderWasRemoved(t *testing.T) {
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	e := newExecutor(t, exec.Options{})
	_, folder := runScript(t, e, `true | cat; dirname "$__belfry_report" | tr -d '\n'`)
	require.Contains(t, filepath.Base(folder), "belfry-outputs-")
	require.NoError(t, os.RemoveAll(folder))
	o, _ := runScript(t, e, failingPipe)
	require.Equal(t, "step_failed: line 1: sh exited with 3", o.Reason)
}

// On a full disk the report is created, but stays empty.
func TestStepFailsAlthoughNothingCanBeWritten(t *testing.T) {
	o, _ := runScript(t, newExecutor(t, exec.Options{}), "ulimit -f 0; "+failingPipe)
	require.Equal(t, run.StateFailed, o.State)
	require.Equal(t, "a step of the script failed", run.Ending(&o))
}

// A stop_grace must not keep a command alive when its run may start elsewhere.
func TestLongGraceEndsWhenContactIsLost(t *testing.T) {
	inEachWay(t, exec.Options{KillGrace: 50 * time.Millisecond}, func(t *testing.T, e *exec.Executor, _ bool) {
		action := job.Action{Command: shell("trap '' TERM; echo ready; sleep 1000"), StopGrace: time.Hour}
		r := begin(t, e, executor.Attempt{Action: action})
		r.waitFor(t, "ready")
		r.cancel(errors.New(run.ReasonOutOfTouch))
		require.Equal(t, "SIGKILL", r.end(t).Signal)

		var left atomic.Int64
		left.Store(int64(time.Hour))
		action.Command = shell("trap 'echo heard' TERM; echo ready; while :; do sleep 0.1; done")
		r = begin(t, e, executor.Attempt{Action: action, TimeLeft: func() time.Duration { return time.Duration(left.Load()) }})
		r.waitFor(t, "ready")
		r.cancel(errors.New(run.ReasonCancelled))
		r.waitFor(t, "heard")
		left.Store(int64(-time.Second))
		require.Equal(t, "SIGKILL", r.end(t).Signal)
	})
}

// Two processes of a similar size have no known common peak, unless a cgroup counts it.
func TestPeakMemoryIsNotThatOfOneProcess(t *testing.T) {
	e := exec.New(exec.Options{Name: uniqueName(t)})
	defer func() { require.NoError(t, e.Close()) }()
	hog := `"` + os.Args[0] + `" <>` + newFifo(t)
	r := begin(t, e, executor.Attempt{Action: job.Action{
		Command: shell(hog + " | { read -r line; " + hog + "; }"), Env: map[string]string{"EXEC_TEST_ROLE": "hog"},
	}})
	r.waitFor(t, "ready")
	r.cancel(errors.New("enough"))
	require.Zero(t, r.end(t).PeakMemoryBytes)
}
