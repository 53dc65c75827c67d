package hostfiles

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPackKeepsOnlyWhatWasSeen(t *testing.T) {
	root := t.TempDir()
	names := []string{"denied", "read", "unread"}
	for _, name := range names {
		require.NoError(t, os.WriteFile(filepath.Join(root, name), []byte("text"), 0o600))
	}
	f := NewFolder(root, func(path string) ([]byte, error) {
		if filepath.Base(path) == "denied" {
			return nil, fs.ErrPermission
		}
		return os.ReadFile(path)
	})
	listed, err := f.List("/")
	require.NoError(t, err)
	require.Equal(t, names, listed)
	_, _ = f.Read("/read")
	_, _ = f.Read("/denied")
	var packed bytes.Buffer
	require.NoError(t, f.Seen.Pack(&packed))

	a, err := Unpack(bytes.NewReader(packed.Bytes()))
	require.NoError(t, err)
	for name, want := range map[string]string{"/read": "text", "/unread": ""} {
		data, err := a.Read(name)
		require.NoError(t, err)
		require.Equal(t, want, string(data))
	}
	_, err = a.Read("/denied")
	require.ErrorContains(t, err, "permission denied")

	for n := 1; n < packed.Len(); n++ {
		_, err := Unpack(bytes.NewReader(packed.Bytes()[:n]))
		require.ErrorContains(t, err, "the file is truncated", n)
	}
}
