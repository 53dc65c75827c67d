package exec_test

import (
	"os"
	"os/user"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
	"github.com/belfry-cron/belfry/test/harness/executors"
)

// TestConformance runs the suite that all executors pass.
func TestConformance(t *testing.T) {
	me, err := user.Current()
	require.NoError(t, err)
	if os.Geteuid() == 0 {
		me.Username = "nobody"
	}
	executors.TestCommands(t, newExecutor(t, exec.Options{KillGrace: executors.Grace}), executor.Attempt{}, me.Username)
}

func TestMemoryConformance(t *testing.T) {
	e := newExecutor(t, exec.Options{Cgroup: true})
	if err := e.Limits(); err != nil {
		t.Skip("SKIPPED, this host allows no limits: ", err)
	}
	executors.TestMemory(t, e, executor.Attempt{})
}
