package exec_test

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
)

// limiting returns an executor that can limit commands. It skips the test on hosts
// where this user cannot.
func limiting(t *testing.T, o exec.Options) *exec.Executor {
	t.Helper()
	o.Cgroup, o.RequireLimits = true, true
	e := newExecutor(t, o)
	if err := e.Limits(); err != nil {
		t.Skip("NOT TESTED: ", err)
	}
	return e
}

// TestOutOfMemory: a command that needs more memory than it may use fails for
// that reason, also if the kernel kills only a process that it has started. An
// exit code of 137 alone does not say so.
func TestOutOfMemory(t *testing.T) {
	e := limiting(t, exec.Options{Resources: job.Resources{Memory: 32 * job.MiB}})
	hog := "head -c 200000000 /dev/zero | tail -c 199999999 | wc -c"
	for name, c := range map[string]struct {
		command executor.Attempt
		reason  string
	}{
		"itself":     {executor.Attempt{Action: job.Action{Command: []string{"dd", "if=/dev/zero", "of=/dev/null", "bs=200M", "count=1"}}}, run.ReasonOutOfMemory},
		"a child":    {executor.Attempt{Action: job.Action{Command: shell(hog + "; exit 1")}}, run.ReasonOutOfMemory},
		"in a pipe":  {executor.Attempt{Action: job.Action{Command: shell(hog)}}, run.ReasonOutOfMemory},
		"137":        {executor.Attempt{Action: job.Action{Command: shell("exit 137")}}, ""},
		"killed":     {executor.Attempt{Action: job.Action{Command: shell("kill -9 $$")}}, ""},
		"more of it": {executor.Attempt{Action: job.Action{Command: shell(hog + "; exit 1"), Resources: job.Resources{Memory: job.GiB}}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			o := e.Run(t.Context(), c.command, func(string, []byte) {})
			require.Equal(t, run.StateFailed, o.State)
			require.Equal(t, c.reason, o.Reason)
		})
	}
}

// A command ranks slightly above Belfry, so that the kernel does not kill it for the leak of another program. The
// score is raised shortly after the start, so the command waits for it.
func TestTheKernelChoosesCommandsFirst(t *testing.T) {
	text, err := os.ReadFile("/proc/self/oom_score_adj")
	require.NoError(t, err)
	own, err := strconv.Atoi(strings.TrimSpace(string(text)))
	require.NoError(t, err)
	own = max(own, 0)
	if own > 990 {
		t.Skip("this process has the highest score already")
	}
	file := filepath.Join(t.TempDir(), "pid")
	script := fmt.Sprintf("until [ $(cat /proc/$$/oom_score_adj) -gt %d ]; do sleep 0.01; done; cat /proc/self/oom_score_adj\n", own)
	o, printed := runScript(t, newExecutor(t, exec.Options{}), script+daemon("setsid STAY >/dev/null 2>&1 &", file))
	defer kill(t, number(t, file))
	require.Equal(t, run.StateSucceeded, o.State)
	raised, err := strconv.Atoi(strings.TrimSpace(printed))
	require.NoError(t, err)
	require.GreaterOrEqual(t, raised, own+10, "the score of a child of the command")
	score, err := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", number(t, file)))
	require.NoError(t, err)
	require.Equal(t, fmt.Sprintln(own), string(score), "the score of a daemon after its run")
}

// TestOutOfMemoryIsNotInherited: the kill of one command does not fail the next, which
// may get its cgroup, also if the first was cancelled or timed out.
func TestOutOfMemoryIsNotInherited(t *testing.T) {
	e := limiting(t, exec.Options{Resources: job.Resources{Memory: 32 * job.MiB}})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	hog := shell("dd if=/dev/zero of=/dev/null bs=200M count=1; echo killed; sleep 300")
	o := e.Run(ctx, executor.Attempt{Action: job.Action{Command: hog}}, func(string, []byte) { cancel() })
	require.NotEqual(t, run.StateSucceeded, o.State)
	o = e.Run(t.Context(), executor.Attempt{Action: job.Action{Command: []string{"true"}}}, nil)
	require.Equal(t, run.StateSucceeded, o.State, o.Reason)
}

// TestLimitsOfDiskFailTheRun, also if the shell goes on after the kill.
func TestLimitsOfDiskFailTheRun(t *testing.T) {
	e := limiting(t, exec.Options{Resources: job.Resources{Disk: job.MiB}})
	for script, reason := range map[string]string{
		"exec head -c 3000000 /dev/zero >file":         run.ReasonFileTooLarge,
		"head -c 3000000 /dev/zero >file; echo done":   run.ReasonFileTooLarge,
		"(head -c 3000000 /dev/zero >file; true) | wc": run.ReasonFileTooLarge,
		"head -c 1000000 /dev/zero >file; echo done":   "",
	} {
		// The limit is set just after the start.
		wait := "until grep -q 'file size  *1048576' /proc/$$/limits; do :; done; "
		o := e.Run(t.Context(), executor.Attempt{Action: job.Action{Command: shell(wait + script), WorkingDir: t.TempDir()}}, func(string, []byte) {})
		require.Equal(t, reason, o.Reason, script)
		require.Equal(t, reason == "", o.State == run.StateSucceeded, script)
	}
}

// TestForkBomb: a command starts no more processes than it may, and other commands
// do not notice.
func TestForkBomb(t *testing.T) {
	e := limiting(t, exec.Options{})
	count := func(c executor.Attempt) int {
		n := 0
		e.Run(t.Context(), c, func(stream string, p []byte) {
			if stream == executor.Stdout {
				n += strings.Count(string(p), "x")
			}
		})
		return n
	}
	script := shell(`i=0; while [ $i -lt 30 ]; do (echo x; exec sleep 1) & i=$((i+1)); done; wait`)
	require.LessOrEqual(t, count(executor.Attempt{Action: job.Action{Command: script, Resources: job.Resources{Pids: 10}}}), 10)
	require.Equal(t, 30, count(executor.Attempt{Action: job.Action{Command: script}}))
}

// TestLimitsOfFilesAndPrivileges are inherited by all that a command starts.
func TestLimitsOfFilesAndPrivileges(t *testing.T) {
	e := limiting(t, exec.Options{Sealed: true, Resources: job.Resources{Disk: job.MiB}})
	file := filepath.Join(t.TempDir(), "file")
	o := e.Run(t.Context(), executor.Attempt{Action: job.Action{Command: shell("sleep 0.2; head -c 3000000 /dev/zero > " + file)}}, func(string, []byte) {})
	require.Equal(t, run.StateFailed, o.State)
	info, err := os.Stat(file)
	require.NoError(t, err)
	require.EqualValues(t, job.MiB, info.Size())

	var out strings.Builder
	e.Run(t.Context(), executor.Attempt{Action: job.Action{Command: shell("grep NoNewPrivs /proc/self/status")}}, func(_ string, p []byte) { out.Write(p) })
	require.Equal(t, "NoNewPrivs:\t1\n", out.String())
}

// TestNoRoot: a worker that runs as root runs commands as nobody, and refuses to
// run them as root.
func TestNoRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT TESTED: needs root")
	}
	e := newExecutor(t, exec.Options{DropRoot: true})
	var out strings.Builder
	o := e.Run(t.Context(), executor.Attempt{Action: job.Action{Command: shell("id -un")}}, func(_ string, p []byte) { out.Write(p) })
	require.Equal(t, run.StateSucceeded, o.State, o.StartFailure)
	require.Equal(t, "nobody\n", out.String())
	for _, user := range []string{"root", "0"} {
		o = e.Run(t.Context(), executor.Attempt{Action: job.Action{Command: []string{"true"}, User: user}}, nil)
		require.Contains(t, o.StartFailure, "--allow-root")
	}
}

// TestNoCgroupIsLeftBehind by commands that had limits.
func TestNoCgroupIsLeftBehind(t *testing.T) {
	left := func() (paths []string) {
		err := filepath.WalkDir("/sys/fs/cgroup", func(path string, _ fs.DirEntry, err error) error {
			if err == nil && strings.Contains(path, t.Name()) {
				paths = append(paths, path)
			}
			return nil // others come and go meanwhile
		})
		require.NoError(t, err)
		return paths
	}
	e := exec.New(exec.Options{Name: t.Name(), Keeper: keeperArgv(), Cgroup: true, Resources: job.Resources{Memory: job.GiB, CPU: 1, Pids: 100}})
	for range 3 {
		require.Equal(t, run.StateSucceeded, e.Run(t.Context(), executor.Attempt{Action: job.Action{Command: []string{"true"}}}, nil).State)
	}
	require.NoError(t, e.Close())
	require.Empty(t, left())
}
