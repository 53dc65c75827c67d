package secret_test

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/worker/secret"
)

func TestALookUpWaitsOnlyForAFolderThatIsLate(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "secrets")
	var asked atomic.Int32
	s := secret.Source{Folder: folder, IsLate: func() bool {
		if asked.Add(1) == 1 {
			return true
		}
		require.NoError(t, os.MkdirAll(folder, 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(folder, "db"), []byte("value"), 0o600))
		return false
	}}
	values, err := s.Resolve(t.Context(), map[string]string{"PASSWORD": "db"})
	require.NoError(t, err)
	require.Equal(t, map[string]string{"PASSWORD": "value"}, values)

	_, err = s.Resolve(t.Context(), map[string]string{"PASSWORD": "misspelt"})
	require.ErrorIs(t, err, secret.ErrNotFound)
}
