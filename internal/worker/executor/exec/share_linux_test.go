package exec_test

import (
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
	"github.com/belfry-cron/belfry/internal/worker/executor/localfs"
	"github.com/belfry-cron/belfry/test/harness/share"
)

// notADisk is a working directory for which a command gets a launcher, as on a share.
const notADisk = "/proc"

func TestALauncherChangesNothingAboutACommand(t *testing.T) {
	require.False(t, localfs.CanStart("/bin/sh", notADisk))
	notAProgram := filepath.Join(t.TempDir(), "text")
	require.NoError(t, os.WriteFile(notAProgram, []byte("text"), 0o755))
	const describe = `cat; id; env | grep -v '^PWD=' | sed 's/^BELFRY_TREE=.*/BELFRY_TREE/' | sort; ulimit -n; ls /proc/$$/fd
		grep -E 'NoNewPrivs|SigIgn|SigBlk' /proc/self/status; echo error >&2; exit 3`
	actions := map[string]job.Action{
		"plain":      {Command: shell(describe), Stdin: "input\n", Env: map[string]string{"GOGC": "wrong"}},
		"linger":     {Command: shell(describe), Linger: true},
		"no program": {Command: []string{notAProgram}},
	}
	if os.Geteuid() == 0 {
		actions["user"] = job.Action{Command: shell(describe), User: "nobody"}
	}
	e := newExecutor(t, exec.Options{Cgroup: true, Sealed: true})
	for name, action := range actions {
		t.Run(name, func(t *testing.T) {
			result := func(dir string) []any {
				action.WorkingDir = dir
				r := begin(t, e, executor.Attempt{Action: action})
				o := <-r.outcome
				return []any{o.State, o.ExitCode, o.StartFailure, r.stdout.String(), r.stderr.String()}
			}
			require.Equal(t, result("/"), result(notADisk))
		})
	}
}

func TestALauncherAppliesLimits(t *testing.T) {
	e := limiting(t, exec.Options{})
	ignore := func(string, []byte) {}
	hog := job.Action{Command: []string{"dd", "if=/dev/zero", "of=/dev/null", "bs=200M", "count=1"}, WorkingDir: notADisk, Resources: job.Resources{Memory: 32 * job.MiB}}
	require.Equal(t, run.ReasonOutOfMemory, e.Run(t.Context(), executor.Attempt{Action: hog}, ignore).Reason)
	alone := job.Action{Command: []string{"true"}, WorkingDir: notADisk, Resources: job.Resources{Pids: 2}}
	require.Equal(t, run.StateSucceeded, e.Run(t.Context(), executor.Attempt{Action: alone}, ignore).State, "the launcher's threads do not count")
}

// TestAShareThatHangsStopsOnlyItsCommands has a command hang at each stage of its start.
func TestAShareThatHangsStopsOnlyItsCommands(t *testing.T) {
	t.Parallel()
	e := newExecutor(t, exec.Options{Cgroup: true})
	dead, cached := t.TempDir(), t.TempDir()
	script := filepath.Join(t.TempDir(), "script")
	require.NoError(t, os.WriteFile(script, []byte("#!"+cached+"/python\n"), 0o755))
	share.Hang(t, dead)
	share.HangOnOpen(t, cached)
	stages := map[string]job.Action{
		"finding the program": {Command: []string{dead + "/program"}},
		"searching PATH":      {Command: []string{"true"}, Env: map[string]string{"PATH": dead + ":/bin"}},
		"working directory":   {Command: []string{"true"}, WorkingDir: dead + "/folder"},
		"loading the program": {Command: []string{cached + "/program"}},
		"its interpreter":     {Command: []string{script}},
		"with linger":         {Command: []string{cached + "/program"}, Linger: true},
	}
	timed, cancelled := map[string]*running{}, map[string]*running{}
	for stage, action := range stages {
		cancelled[stage] = begin(t, e, executor.Attempt{Action: action})
		action.Timeout = time.Second
		timed[stage] = begin(t, e, executor.Attempt{Action: action})
	}
	require.Equal(t, run.StateTimedOut, (<-timed["finding the program"].outcome).State)
	delete(timed, "finding the program")

	runtime.GC() // it would wait for a thread that is in vfork
	for _, linger := range []bool{false, true} {
		other := begin(t, e, executor.Attempt{Action: job.Action{Command: []string{"true"}, Linger: linger}})
		require.Equal(t, run.StateSucceeded, (<-other.outcome).State)
	}
	for _, r := range cancelled {
		r.cancel(errors.New("cancelled by ann"))
	}
	for stage, r := range timed {
		require.Equal(t, run.StateTimedOut, (<-r.outcome).State, stage)
	}
	require.Contains(t, timed["loading the program"].stderr.String(), "network share")
	for stage, r := range cancelled {
		o := <-r.outcome
		require.Equal(t, []any{run.StateCancelled, "cancelled by ann"}, []any{o.State, o.Reason}, stage)
	}
}

// Root cannot look into the FUSE mount of a user, who can work there all the same.
func TestAShareThatIsClosedToRoot(t *testing.T) {
	nobody, err := user.Lookup("nobody")
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, os.Chmod(filepath.Dir(dir), 0o755))
	share.ClosedToRoot(t, dir, nobody.Uid, nobody.Gid)
	_, err = os.Stat(dir)
	require.ErrorIs(t, err, os.ErrPermission)

	r := begin(t, newExecutor(t, exec.Options{}), executor.Attempt{Action: job.Action{Command: []string{"pwd"}, User: "nobody", WorkingDir: dir}})
	o := r.end(t)
	require.Equal(t, run.StateSucceeded, o.State, o.StartFailure)
	require.Equal(t, dir+"\n", r.stdout.String())
}
