package executors

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// streamsByName checks that the job's user can open /dev/stdin, /dev/stdout and /dev/stderr.
func (s *commands) streamsByName(t *testing.T) {
	for _, input := range []string{"", "in\n"} {
		c := s.shell("set -e; cat /dev/stdin; echo out >/dev/stdout; echo err >/dev/stderr")
		c.User, c.WorkingDir, c.Stdin = s.user, "/", input
		o, w := s.run(t.Context(), t, c)
		require.Equal(t, "err\n", w.stderr.String())
		require.Equal(t, input+"out\n", w.stdout.String())
		require.Equal(t, run.StateSucceeded, o.State, o)
	}
}

// TestMemory checks that resources.memory bounds all processes of a command together. e must be
// able to set limits. base is as for TestCommands.
func TestMemory(t *testing.T, e executor.Executor, base executor.Attempt) {
	t.Helper()
	base.Resources.Memory = 32 * job.MiB
	s := commands{suite: suite{e}, base: base}
	// Each dd keeps its block, because only the first byte is read. The script ends when all have theirs.
	const together = "{ for i in 1 2 3 4; do dd if=/dev/zero bs=16M count=1 | { head -c 1 >/dev/null; echo; exec sleep 600; } & done; } | head -n 4"
	for script, reason := range map[string]string{
		"dd if=/dev/zero of=/dev/null bs=16M count=1":        "",
		"dd if=/dev/zero of=/dev/null bs=100M count=1; true": run.ReasonOutOfMemory,
		together: run.ReasonOutOfMemory,
	} {
		o, w := s.run(t.Context(), t, s.shell(script))
		require.Equal(t, reason, o.Reason, "%s\n%s", script, &w.stderr)
		require.Equal(t, reason == "", o.State == run.StateSucceeded, "%s\n%+v", script, o)
	}
}
