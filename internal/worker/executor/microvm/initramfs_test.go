package microvm

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestModulesBehindLinks(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, file := range []string{"boot/vmlinuz-6.1", "store/modules/6.1/vmlinuz", "store/modules/6.1/net/vsock.ko", "lib/modules/other"} {
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
		require.NoError(t, os.WriteFile(file, nil, 0o600))
	}
	require.NoError(t, os.Symlink("boot/vmlinuz-6.1", "vmlinuz"))
	require.NoError(t, os.Symlink("../../store/modules/6.1", "lib/modules/6.1"))
	t.Chdir("boot")
	for _, kernel := range []string{"../vmlinuz", "vmlinuz-6.1", "../store/modules/6.1/vmlinuz"} {
		found, err := findModules(modulesOf(kernel))
		require.NoError(t, err)
		require.Contains(t, found, "vsock", kernel)
	}
}
