package exec_test

import (
	"os"
	osexec "os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
)

func withOutputs(script string) executor.Attempt {
	return executor.Attempt{Action: job.Action{Command: shell(script), Outputs: []string{"rows"}}}
}

// ownTempDir makes a new folder the temporary one, and returns a function that lists it.
func ownTempDir(t *testing.T) func() []string {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	return func() []string {
		paths, _ := filepath.Glob(dir + "/*")
		return paths
	}
}

func TestOutputFileIsPrivateAndRemoved(t *testing.T) {
	fifo, left := newFifo(t), ownTempDir(t)
	e := newExecutor(t, exec.Options{})
	r := begin(t, e, withOutputs(`echo ready; read line <`+fifo+`; echo rows=$(stat -c %a "$BELFRY_OUTPUT" "${BELFRY_OUTPUT%/*}") >"$BELFRY_OUTPUT"`))
	r.waitFor(t, "ready")
	newExecutor(t, exec.Options{Name: uniqueName(t) + "-other"})
	require.Len(t, left(), 1, "a sweep spares a running command")
	release(t, fifo)
	require.Equal(t, map[string]string{"rows": "600 700"}, r.end(t).Outputs)

	unknown := withOutputs("")
	unknown.Command = []string{"no-such-command"}
	require.NotEmpty(t, begin(t, e, unknown).end(t).StartFailure)
	require.Equal(t, 1, begin(t, e, withOutputs("exit 1")).end(t).ExitCode)
	require.Empty(t, left())
}

func TestOutputFileOfAKilledWorker(t *testing.T) {
	for name, args := range map[string][]string{"the keeper removes it": {"group"}, "the next executor removes it": nil} {
		t.Run(name, func(t *testing.T) {
			command, left := filepath.Join(t.TempDir(), "command"), ownTempDir(t)
			worker := osexec.Command(os.Args[0], append([]string{uniqueName(t), "echo $$ >" + command + "; exec sleep 1000"}, args...)...)
			worker.Env = append(os.Environ(), "EXEC_TEST_ROLE=worker", "EXEC_TEST_OUTPUTS=rows")
			require.NoError(t, worker.Start())
			pid := number(t, command)
			require.Len(t, left(), 1)
			require.NoError(t, worker.Process.Kill())
			require.Error(t, worker.Wait())
			requireDead(t, pid)
			if args == nil {
				newExecutor(t, exec.Options{Cgroup: true})
			}
			require.Eventually(t, func() bool { return len(left()) == 0 }, patience, time.Millisecond)
		})
	}
}

// The test makes the link, because most kernels do not let the command's user.
func TestOutputFileOfAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: only root runs commands as another user")
	}
	private := filepath.Join(t.TempDir(), "private")
	require.NoError(t, os.WriteFile(private, []byte("rows=hush\n"), 0o600))
	c := withOutputs(`rm "$BELFRY_OUTPUT"; echo "$BELFRY_OUTPUT" ready; until [ -e "$BELFRY_OUTPUT" ]; do sleep 0.01; done`)
	c.User = "nobody"
	r := begin(t, newExecutor(t, exec.Options{}), c)
	r.waitFor(t, "ready")
	require.NoError(t, syscall.Link(private, strings.Fields(r.stdout.String())[0]))
	o := r.end(t)
	require.Equal(t, run.StateFailed, o.State)
	require.Contains(t, o.Reason, "a file of another user")
	require.FileExists(t, private)
}

func TestStepFailsAlthoughTheScriptCleansTheTemporaryFolder(t *testing.T) {
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	e := newExecutor(t, exec.Options{})
	o, _ := runScript(t, e, failingPipe+"; rm -r "+temp)
	require.Equal(t, "step_failed: line 1: sh exited with 3", o.Reason)

	o, out := runScript(t, e, "#!/bin/cat\nthe folder is gone")
	require.Equal(t, run.StateSucceeded, o.State, o.StartFailure)
	require.Contains(t, out, "the folder is gone")
}
