package exec

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// A v2 cgroup is used again by the next command. A folder stands in for it, because hosts that
// bind the controllers to v1 have no such files.
func TestReusedCgroupDropsTheLimitsOfTheLastCommand(t *testing.T) {
	defaults := map[string]string{
		"memory.max": "max", "memory.swap.max": "max", "memory.oom.group": "0", "pids.max": "max", "cpu.weight": "100",
	}
	cgroup := &leaf{path: t.TempDir()}
	for file, value := range defaults {
		require.NoError(t, os.WriteFile(filepath.Join(cgroup.path, file), []byte(value), 0o600))
	}
	l := &limiter{unified: controllers()}
	filesWith := func(r job.Resources) map[string]string {
		_, err := l.limit(r, cgroup)
		require.NoError(t, err)
		files := map[string]string{}
		for file := range defaults {
			value, err := os.ReadFile(filepath.Join(cgroup.path, file))
			require.NoError(t, err)
			files[file] = string(value)
		}
		return files
	}

	require.Equal(t, map[string]string{
		"memory.max": "1048576", "memory.swap.max": "0", "memory.oom.group": "1", "pids.max": "7", "cpu.weight": "50",
	}, filesWith(job.Resources{Memory: 1 << 20, Pids: 7, CPU: 0.5}))
	require.Equal(t, "1", filesWith(job.Resources{CPU: 0.001})["cpu.weight"], "the kernel's minimum")
	require.Equal(t, "10000", filesWith(job.Resources{CPU: 256})["cpu.weight"], "the kernel's maximum")
	require.Equal(t, defaults, filesWith(job.Resources{}))
}
