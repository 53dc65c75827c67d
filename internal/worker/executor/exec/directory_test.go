package exec

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAccountOfADirectoryService(t *testing.T) {
	dir := t.TempDir()
	for name, prints := range map[string]string{"getent": "dir-ann:*:45001:45002:Ann:/home/ann:/bin/sh", "id": "45002 45003"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\ntest $3 = dir-ann && echo '"+prints+"'\n"), 0o755))
	}
	t.Setenv("PATH", dir)
	_, err := findAccount("dir-bob")
	require.ErrorContains(t, err, "unknown on this host")
	a, err := findAccount("dir-ann")
	if os.Geteuid() != 0 {
		require.ErrorContains(t, err, "needs a worker that runs as root")
		return
	}
	require.NoError(t, err)
	require.Equal(t, []any{"/home/ann", uint32(45001), []uint32{45002, 45003}}, []any{a.home, a.credential.Uid, a.credential.Groups})
}
