package cgroup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPressureCountsOnlyIfOwnMemoryIsShort(t *testing.T) {
	for name, c := range map[string]struct {
		available, limit, stat string
		want                   float64
	}{
		"a neighbour is at its limit": {"900", "max", "", 0},
		"the cgroup has cached files": {"900", "100", "anon 15\ninactive_file 80\n", 0},
		"the cgroup is at its limit":  {"900", "100", "anon 95\ninactive_file 0\n", 8},
		"the host is short of memory": {"50", "max", "", 8},
	} {
		root := t.TempDir()
		for file, text := range map[string]string{
			"proc/pressure/memory":         "some avg10=9.00 total=1\nfull avg10=8.00 total=1\n",
			"proc/meminfo":                 "MemTotal: 1000 kB\nMemAvailable: " + c.available + " kB\n",
			"proc/self/cgroup":             "0::/\n",
			"sys/fs/cgroup/memory.current": "95",
			"sys/fs/cgroup/memory.max":     c.limit,
			"sys/fs/cgroup/memory.stat":    c.stat,
		} {
			path := filepath.Join(root, file)
			require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
			require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		}
		require.InDelta(t, c.want, MemoryPressure(root), 0, name)
	}
}
