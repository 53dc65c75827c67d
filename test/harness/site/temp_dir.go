package site

import (
	"os"
	"path/filepath"
	"testing"
)

// TempDir is t.TempDir for a folder into which commands write. A command outlives its killed worker
// for a moment, and a file that it creates during the removal would fail the test. So the folder
// is renamed first.
func TempDir(t testing.TB) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "d") // short, because the path of a socket is limited
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Rename(dir, dir+".removed") })
	return dir
}
