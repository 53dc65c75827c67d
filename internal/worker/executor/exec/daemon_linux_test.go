package exec_test

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
)

// withAndWithoutCgroups runs a test with a keeper, which recognises a stray by its cgroup if it has one.
func withAndWithoutCgroups(t *testing.T, test func(t *testing.T, o exec.Options)) {
	t.Helper()
	for name, cgroup := range map[string]bool{"group": false, "cgroup": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, exec.Options{Name: uniqueName(t), Keeper: keeperArgv(), Cgroup: cgroup, KillGrace: time.Second, WaitDelay: 50 * time.Millisecond})
		})
	}
}

// untilSleeping waits until the process in a file has become sleep, so that its name is known.
func untilSleeping(file string) string {
	return `until [ "$(cat /proc/$(cat ` + file + `)/comm)" = sleep ]; do sleep 0.01; done`
}

// A daemon outlives its run, the timeout of another run, and its worker. The next worker leaves it alone.
func TestDaemonLivesOn(t *testing.T) {
	for _, form := range []string{"session", "double fork", "stray"} {
		t.Run(form, func(t *testing.T) {
			withAndWithoutCgroups(t, func(t *testing.T, options exec.Options) {
				e, file := exec.New(options), t.TempDir()+"/pid"
				other := begin(t, e, executor.Attempt{Action: job.Action{Command: shell("echo ready; sleep 1000")}})
				other.waitFor(t, "ready")
				o, _ := runScript(t, e, daemon(daemons()[form], file)+untilSleeping(file))
				pid := number(t, file)
				defer kill(t, pid)
				require.Equal(t, run.Outcome{State: run.StateSucceeded, Daemons: "sleep"}, run.Outcome{State: o.State, Daemons: o.Daemons, Killed: o.Killed})

				other.cancel(errors.New("enough"))
				require.Empty(t, other.end(t).Daemons)
				require.NoError(t, e.Close())
				require.NoError(t, exec.New(options).Close())
				require.True(t, alive(pid))
			})
		})
	}
}

// What a daemon starts later belongs to no run, also if it loses its parent while one is running.
func TestLaterOrphanOfADaemonLivesOn(t *testing.T) {
	withAndWithoutCgroups(t, func(t *testing.T, options exec.Options) {
		e, dir := exec.New(options), t.TempDir()
		defer func() { require.NoError(t, e.Close()) }()
		server := `until [ -e go ]; do sleep 0.01; done; (env -i sleep 1000 & echo $! >child); echo >forked; sleep 1000`
		require.NoError(t, os.WriteFile(dir+"/server", []byte("echo $$ >pid; "+server), 0o600))
		runScript(t, e, "cd "+dir+"; setsid sh server >/dev/null 2>&1 & until [ -s pid ]; do sleep 0.01; done")
		defer kill(t, -number(t, dir+"/pid"))
		o := runWithoutLinger(t, e, "cd "+dir+"; : >go; until [ -s forked ]; do sleep 0.01; done")
		require.Empty(t, o.Killed)
		require.True(t, alive(number(t, dir+"/child")))
	})
}

// A daemon must not escape from limits or from a lock. The run then fails, because its work is undone.
func TestDaemonEndsWithLimitsOrALock(t *testing.T) {
	for name, a := range map[string]executor.Attempt{
		"limits": {Action: job.Action{Resources: job.Resources{Pids: 100}}},
		"lock":   {Values: run.Values{LockFence: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := t.TempDir() + "/pid"
			a.Command = shell(daemon(daemons()["session"], file))
			o := begin(t, newExecutor(t, exec.Options{}), a).end(t)
			require.Equal(t, "left_running: sleep", o.Reason)
			require.False(t, alive(number(t, file)))
		})
	}
}

// gpg starts its agent again when it needs it, so a backup with a lock must not fail for it.
func TestHelperOnDemandFailsNoRun(t *testing.T) {
	dir := t.TempDir()
	script := "cd " + dir + `; cp "$(command -v sleep)" gpg-agent; setsid ./gpg-agent 1000 & echo $! >pid
		until [ "$(cat /proc/$!/comm)" = gpg-agent ]; do :; done`
	o := begin(t, newExecutor(t, exec.Options{}), executor.Attempt{Action: job.Action{Command: shell(script)}, Values: run.Values{LockFence: 1}}).end(t)
	require.Equal(t, run.StateSucceeded, o.State, o.Reason)
	require.False(t, alive(number(t, dir+"/pid")))
}

func TestLeftoverThatEndsByItselfFailsNoRun(t *testing.T) {
	inEachWay(t, exec.Options{}, func(t *testing.T, e *exec.Executor, _ bool) {
		o, out := runScript(t, e, `(while kill -0 $$ 2>/dev/null && ! grep -q zombie /proc/$$/status; do sleep 0.01; done; echo late) 2>&- &`)
		require.Equal(t, run.StateSucceeded, o.State, o.Reason)
		require.Equal(t, "late\n", out)
	})
}

// A leftover gets SIGTERM, so that it can remove its lock file. The run fails without a retry.
func TestLeftoverIsStoppedAndFailsTheRun(t *testing.T) {
	for name, keeper := range map[string][]string{"direct": nil, "keeper": keeperArgv()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e, lock := exec.New(exec.Options{Name: uniqueName(t), Keeper: keeper}), t.TempDir()+"/lock"
			defer func() { require.NoError(t, e.Close()) }()
			o, _ := runScript(t, e, `(trap 'rm `+lock+`; exit' TERM; echo >`+lock+`; while :; do sleep 0.1; done) & until [ -s `+lock+` ]; do :; done`)
			require.Equal(t, run.StateFailed, o.State)
			require.True(t, o.Permanent)
			require.Contains(t, run.Why(run.ReasonPermanent, &o), "Set linger: true to let it live, or linger: false")
			require.NoFileExists(t, lock)
		})
	}
}
