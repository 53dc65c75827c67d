package site

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// BinaryVariable names a belfry binary to test instead of building one.
const BinaryVariable = "BELFRY_TEST_BINARY"

// Binary returns the path of the binary in BinaryVariable. If it is not set,
// Binary builds belfry from this tree into dir.
func Binary(ctx context.Context, dir string) (string, error) {
	if path := os.Getenv(BinaryVariable); path != "" {
		// This also tells go test, which caches results, that the test depends on the file.
		if _, err := exec.LookPath(path); err != nil {
			return "", fmt.Errorf("%s: %w", BinaryVariable, err)
		}
		return path, nil
	}
	path := filepath.Join(dir, "belfry")
	out, err := exec.CommandContext(ctx, "go", "build", "-o", path, "github.com/belfry-cron/belfry/cmd/belfry").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("building belfry: %w\n%s", err, out)
	}
	return path, nil
}
