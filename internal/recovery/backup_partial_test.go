package recovery

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBackupRemovesOnlyAbandonedPartialFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	running, remove, err := newPartial("today")
	require.NoError(t, err)
	defer remove()
	for _, name := range []string{"today.partial-1", "monday.partial-2", "monday.partial-2-history", "film.partial-3"} {
		require.NoError(t, os.WriteFile(name, []byte("x"), 0o600))
	}

	_, removeNext, err := newPartial("today")
	require.NoError(t, err)
	removeNext()

	left, err := filepath.Glob("*")
	require.NoError(t, err)
	require.Equal(t, []string{"film.partial-3", filepath.Base(running.Name())}, left)
}
