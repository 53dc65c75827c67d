package broker

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

func TestFormatIsWrittenIfMissing(t *testing.T) {
	dir := t.TempDir()
	for range 2 {
		b, err := Start(t.Context(), Options{Dir: dir})
		require.NoError(t, err)
		require.NoError(t, b.Close())
		content, err := os.ReadFile(filepath.Join(dir, "FORMAT"))
		require.NoError(t, err)
		require.Equal(t, "1\n", string(content))
	}
}

func TestLaterFormatIsRefusedBeforeAnyChange(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Chmod(dir, 0o750))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "FORMAT"), []byte("2\n"), 0o600))
	_, err := Start(t.Context(), Options{Dir: dir})
	require.ErrorIs(t, err, disk.ErrLaterFormat)
	require.ErrorContains(t, err, dir+" has format 2, and this release reads up to 1")
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, entries, 1)
	require.Equal(t, os.FileMode(0o750), mode(t, dir))
}

func TestInvalidFormatIsRefused(t *testing.T) {
	for _, content := range []string{"", "0", "-1", "one", "1 2", "99999999999999999999"} {
		dir := t.TempDir()
		path := filepath.Join(dir, "FORMAT")
		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		_, err := Start(t.Context(), Options{Dir: dir})
		require.ErrorContains(t, err, path+" must contain the format", "%q", content)
		require.NoDirExists(t, filepath.Join(dir, "kafka"))
	}
}
