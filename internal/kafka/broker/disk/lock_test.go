package disk

import (
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestReleaseDoesNotWaitForAChildThatSharesTheFile(t *testing.T) {
	dir := t.TempDir()
	first, err := LockFolder(dir)
	require.NoError(t, err)
	inherited, err := unix.Dup(int(first.file.Fd())) // as between fork and exec
	require.NoError(t, err)
	defer func() { require.NoError(t, unix.Close(inherited)) }()
	require.NoError(t, first.Release())

	second, err := LockFolder(dir)
	require.NoError(t, err)
	require.NoError(t, second.Release())
}
