package cgroup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMemoryFollowsTheLimitsAbove(t *testing.T) {
	for name, c := range map[string]struct {
		files       map[string]string
		total, free float64
	}{
		"no limit": {nil, 1024_000, 921_600},
		"v2": {map[string]string{
			"proc/self/cgroup": "0::/service/worker\n",
			"sys/fs/cgroup/service/worker/memory.current": "100",
			"sys/fs/cgroup/service/worker/memory.max":     "max",
			"sys/fs/cgroup/service/memory.current":        "300",
			"sys/fs/cgroup/service/memory.max":            "800",
		}, 800, 500},
		"v1": {map[string]string{
			"proc/self/cgroup": "4:memory:/service/worker\n",
			"sys/fs/cgroup/memory/service/worker/memory.usage_in_bytes": "100",
			"sys/fs/cgroup/memory/service/worker/memory.limit_in_bytes": "9223372036854771712",
			"sys/fs/cgroup/memory/service/memory.usage_in_bytes":        "300",
			"sys/fs/cgroup/memory/service/memory.limit_in_bytes":        "800",
		}, 800, 500},
	} {
		root := t.TempDir()
		write := func(file, text string) {
			require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, file)), 0o700))
			require.NoError(t, os.WriteFile(filepath.Join(root, file), []byte(text), 0o600))
		}
		write("proc/meminfo", "MemTotal: 1000 kB\nMemAvailable: 900 kB\n")
		for file, text := range c.files {
			write(file, text)
		}
		total, free := Memory(root)
		require.Equal(t, []float64{c.total, c.free}, []float64{total, free}, name)
	}
}
