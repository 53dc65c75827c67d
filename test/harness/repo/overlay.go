package repo

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// PlantBug returns a file for the flag -overlay of the go command, which replaces right by wrong in a source file.
// The source tree stays as it is.
func PlantBug(t *testing.T, file, right, wrong string) (overlay string) {
	t.Helper()
	path, dir := Path(t, file), t.TempDir()
	source, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(string(source), right), "the code has changed, so plant the bug again")
	changed, overlay := filepath.Join(dir, "changed.go"), filepath.Join(dir, "overlay.json")
	replace, err := json.Marshal(map[string]any{"Replace": map[string]string{path: changed}})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(changed, []byte(strings.Replace(string(source), right, wrong, 1)), 0o600))
	require.NoError(t, os.WriteFile(overlay, replace, 0o600))
	return overlay
}
