package running

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
	"github.com/belfry-cron/belfry/internal/worker/status"
)

// daemonBench gives a runner the outcomes of runs that have each left a real daemon.
type daemonBench struct {
	*testing.T

	runner   *Runner
	file     string
	executor *exec.Executor
	runs     int
}

func newDaemonBench(t *testing.T) *daemonBench {
	t.Helper()
	b := &daemonBench{T: t, file: t.TempDir() + "/daemons", executor: exec.New(exec.Options{Name: t.Name()})}
	t.Cleanup(func() { require.NoError(t, b.executor.Close()) })
	b.restart()
	return b
}

func (b *daemonBench) restart() {
	b.runner = New(Config{Daemons: status.OpenDaemons(b.file, slog.New(slog.DiscardHandler))})
}

// run starts a daemon with linger, which needs no keeper. linger says how the runner sees the job.
func (b *daemonBench) run(linger bool, exitCode int) (run.Outcome, keeper.Daemon) {
	b.runs++
	r := run.Run{ID: run.ID(fmt.Sprint(b.file, b.runs)), Job: "mirror"}
	text := fmt.Sprintf(`setsid sleep 600 >/dev/null 2>&1 & until grep -qa '^sleep' /proc/$!/cmdline && grep -qa BELFRY /proc/$!/environ; do :; done; exit %d`, exitCode)
	r.Action = job.Action{Command: []string{"/bin/sh", "-c", text}, Linger: true}
	o := b.executor.Run(b.Context(), NewAttempt(&r, "worker", nil, nil), func(string, []byte) {})
	require.Len(b, o.Processes, 1)
	daemon := keeper.Daemon(o.Processes[0])
	b.Cleanup(func() { keeper.Stop([]keeper.Daemon{daemon}, 0) })
	r.Linger, o.Daemons = linger, "sleep"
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
