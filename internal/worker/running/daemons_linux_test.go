package running

import (
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
	"github.com/belfry-cron/belfry/internal/worker/status"
)

// daemonBench gives a runner the outcomes of runs that have each left a real daemon.
type daemonBench struct {
	*testing.T

	runner *Runner
	file   string
	runs   int
}

func newDaemonBench(t *testing.T) *daemonBench {
	t.Helper()
	b := &daemonBench{T: t, file: t.TempDir() + "/daemons"}
	b.restart()
	return b
}

func (b *daemonBench) restart() {
	b.runner = New(Config{Daemons: status.OpenDaemons(b.file, slog.New(slog.DiscardHandler))})
}

// run ends a run that has left a daemon, which is found as that of a command with linger is.
func (b *daemonBench) run(linger bool, exitCode int) (run.Outcome, keeper.Daemon) {
	b.runs++
	r := run.Run{ID: run.ID(fmt.Sprint(b.file, b.runs)), Job: "mirror"}
	r.Linger = linger
	cmd := exec.Command("sh", "-c", `setsid sleep 600 & until grep -qa '^sleep' /proc/$!/cmdline && grep -qa RUN= /proc/$!/environ; do :; done`)
	cmd.Env = append(os.Environ(), "RUN="+string(r.ID))
	started := time.Now()
	require.NoError(b, cmd.Run())
	left := keeper.LeftBy(cmd.Process.Pid, started, "RUN", string(r.ID))
	b.Cleanup(func() { keeper.Stop(left, 0) })
	require.Len(b, left, 1)
	daemon := left[0]
	o := run.Outcome{ExitCode: exitCode, Daemons: "sleep", Processes: []run.Process{run.Process(daemon)}}
	executor.Ended(&o, "")
	b.runner.countDaemons(&r, &o)
	return o, daemon
}

func (b *daemonBench) pilingUp() []member.JobDaemons { return b.runner.cfg.Daemons.PilingUp() }

func TestDaemonsAreCountedAndLimited(t *testing.T) {
	b := newDaemonBench(t)
	first, _ := b.run(false, 1)
	require.Empty(t, first.Remarks)
	second, _ := b.run(false, 1)
	require.Equal(t, run.Remarks{EarlierDaemons: "sleep"}, second.Remarks)
	require.Empty(t, b.pilingUp())

	b.run(false, 0)
	b.restart()
	require.Equal(t, []member.JobDaemons{{Job: "mirror", Runs: 3, Programs: "sleep"}}, b.pilingUp())

	for b.runs < run.MaxDaemonRuns {
		o, _ := b.run(false, 0)
		require.Empty(t, o.Remarks)
	}
	o, daemon := b.run(false, 0)
	require.Equal(t, run.StateSucceeded, o.State)
	require.Contains(t, run.Why("", &o), "Belfry stopped the command's daemons (sleep)")
	require.False(t, daemon.Lives())

	_, daemon = b.run(true, 0)
	require.True(t, daemon.Lives())
	require.Equal(t, run.MaxDaemonRuns+1, b.pilingUp()[0].Runs)
}

func TestRestartedDaemonDoesNotPileUp(t *testing.T) {
	b := newDaemonBench(t)
	for range run.MaxDaemonRuns + 1 {
		o, daemon := b.run(false, 0)
		require.Empty(t, o.Remarks)
		require.Empty(t, b.pilingUp())
		keeper.Stop([]keeper.Daemon{daemon}, time.Minute)
	}
}
