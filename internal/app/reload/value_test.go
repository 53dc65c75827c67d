package reload

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// A file that is missing when it is looked at, and back when it is read, must still be renewed later.
func TestFileThatWasMissingForAMomentIsRenewed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cert.pem")
	r := New(func() (*string, error) {
		if _, err := os.Stat(file); err != nil {
			require.NoError(t, os.WriteFile(file, []byte("old"), 0o600))
		}
		text, err := os.ReadFile(file)
		return new(string(text)), err
	}, file)
	require.NoError(t, r.Refresh(t.Context()))
	require.NoError(t, os.WriteFile(file, []byte("renewed"), 0o600))
	require.NoError(t, r.Refresh(t.Context()))
	require.Equal(t, "renewed", *r.Current())
}
