package broker

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFolderIgnoresItselfInGit(t *testing.T) {
	for existing, want := range map[string]string{"other": "*\n", ".gitignore": "mine", ".git": ""} {
		dir := t.TempDir()
		require.NoError(t, os.Chmod(dir, 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, existing), []byte("mine"), 0o600))
		start(t, Options{Dir: dir})
		got, _ := os.ReadFile(filepath.Join(dir, ".gitignore"))
		require.Equal(t, want, string(got), existing)
	}
}
