package disk

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFolderThatChmodHasLeftWritableIsRefused(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Chmod(dir, 0o777))
	require.ErrorContains(t, checkMadePrivate(dir), "its file system ignores chmod (the mode stays 0777)")
	require.NoError(t, os.Chmod(dir, 0o755))
	require.NoError(t, checkMadePrivate(dir), "the next start accepts this mode")
}
