package exec_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
)

// background is a script that leaves a process of its own group behind, which
// holds none of its output.
func background(file string) string {
	return `sh -c 'echo $$ >` + file + `; exec sleep 1000' >/dev/null 2>&1 &
		until [ -s ` + file + ` ]; do :; done; echo left; `
}

// A process that a command leaves in the background ends with it, unless the
// command may linger. Every host does the same.
func TestLinger(t *testing.T) {
	inEachWay(t, exec.Options{WaitDelay: 50 * time.Millisecond}, func(t *testing.T, e *exec.Executor, _ bool) {
		for _, linger := range []bool{false, true} {
			file := filepath.Join(t.TempDir(), "pid")
			r := begin(t, e, executor.Attempt{Action: job.Action{Command: shell(background(file) + "exit 5"), Linger: linger, NoLinger: !linger}})
			require.Equal(t, 5, r.end(t).ExitCode)
			requireCaught(t, number(t, file), !linger)
		}
	})
}

func TestOutcomeNamesWhatWasKilled(t *testing.T) {
	e := newExecutor(t, exec.Options{})
	const untilExec = ` & until [ "$(cat /proc/$!/comm)" = sleep ] && grep -q TREE /proc/$!/environ; do :; done`
	for script, want := range map[string]string{"sleep 1000" + untilExec: "sleep", "setsid sleep 1000" + untilExec: "sleep", "true & wait": ""} {
		o := begin(t, e, executor.Attempt{Action: job.Action{Command: shell(script), NoLinger: true}}).end(t)
		require.Equal(t, run.StateSucceeded, o.State)
		require.Equal(t, want, o.Killed, script)
	}
}

// A command that lingers is ended as a whole by a stop and by its timeout.
func TestLingerEndsWithAStop(t *testing.T) {
	inEachWay(t, exec.Options{WaitDelay: 50 * time.Millisecond, KillGrace: 50 * time.Millisecond}, func(t *testing.T, e *exec.Executor, _ bool) {
		file := filepath.Join(t.TempDir(), "pid")
		r := begin(t, e, executor.Attempt{Action: job.Action{Command: shell(background(file) + "sleep 1000"), Linger: true}})
		r.waitFor(t, "left")
		r.cancel(errors.New("enough"))
		require.Equal(t, run.StateCancelled, r.end(t).State)
		requireDead(t, number(t, file))

		file = filepath.Join(t.TempDir(), "pid")
		r = begin(t, e, executor.Attempt{Action: job.Action{Command: shell(background(file) + "sleep 1000"), Linger: true, Timeout: time.Second}})
		require.Equal(t, run.StateTimedOut, r.end(t).State)
		requireDead(t, number(t, file))
	})
}

// ~ is the home of whoever the command runs as.
func TestHomeIsTheWorkingDirectory(t *testing.T) {
	home := t.TempDir()
	for _, tt := range []struct{ home, want string }{{home, home}, {filepath.Join(home, "gone"), "/"}} {
		t.Setenv("HOME", tt.home)
		e := newExecutor(t, exec.Options{})
		r := begin(t, e, executor.Attempt{Action: job.Action{Command: shell("pwd"), WorkingDir: "~"}})
		require.Equal(t, run.StateSucceeded, r.end(t).State)
		require.Equal(t, tt.want+"\n", r.stdout.String())
		require.Equal(t, tt.want == "/", strings.Contains(r.stderr.String(), "the command runs in /"))
	}
}

func TestWorkingDirectoryBelowHome(t *testing.T) {
	shop := filepath.Join(t.TempDir(), "shop")
	require.NoError(t, os.Mkdir(shop, 0o700))
	t.Setenv("HOME", filepath.Dir(shop))
	r := begin(t, newExecutor(t, exec.Options{}), executor.Attempt{Action: job.Action{Command: shell("pwd"), WorkingDir: "~/shop"}})
	require.Equal(t, run.StateSucceeded, r.end(t).State)
	require.Equal(t, shop+"\n", r.stdout.String())
}

func TestWorkingDirectoryBelowNoHome(t *testing.T) {
	t.Setenv("HOME", "/nonexistent")
	r := begin(t, newExecutor(t, exec.Options{}), executor.Attempt{Action: job.Action{Command: shell("pwd"), WorkingDir: "~/shop"}})
	outcome := r.end(t)
	require.Equal(t, run.StateFailed, outcome.State)
	require.Contains(t, outcome.StartFailure, "has no home")
}

// A process that lingers may write more than a pipe holds after its run has ended.
func TestLingeringProcessMayWrite(t *testing.T) {
	e, dir := newExecutor(t, exec.Options{WaitDelay: 50 * time.Millisecond}), t.TempDir()
	const daemon = `(until [ -e go ]; do sleep 0.01; done; seq 50000 && seq 50000 >&2; echo $? >new; mv new code) &`
	r := begin(t, e, executor.Attempt{Action: job.Action{Command: shell(daemon), WorkingDir: dir, Linger: true}})
	require.Equal(t, run.StateSucceeded, r.end(t).State)
	r = begin(t, e, executor.Attempt{Action: job.Action{Command: shell(`: >go; until [ -e code ]; do sleep 0.01; done; exit $(cat code)`), WorkingDir: dir}})
	require.Zero(t, r.end(t).ExitCode)
}
