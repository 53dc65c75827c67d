package secret_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/worker/secret"
)

func TestWhereSecretsComeFrom(t *testing.T) {
	dir := t.TempDir()
	folder := filepath.Join(dir, "secrets")
	require.NoError(t, os.MkdirAll(filepath.Join(folder, "db"), 0o700))
	write := func(name, value string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(value), 0o600))
	}
	write("secrets/db/password", "from file\n")
	write("secrets/long", strings.Repeat("x", 70_000))
	write("outside", "not a secret")
	require.NoError(t, os.Symlink("../outside", filepath.Join(folder, "link")))
	s := secret.Source{
		Folder:    folder,
		Variables: map[string]string{"BELFRY_SECRET_DB_PASSWORD": "unused", "BELFRY_SECRET_API_TOKEN": "from variable"},
		Helper:    []string{"/bin/sh", "-c", `echo "loud" >&2; [ "$1" != none ] && echo "helped with $1"`, "helper"},
	}
	for name, want := range map[string]string{
		"db/password": "from file", "api.token": "from variable", "vault/x": "helped with vault/x",
	} {
		values, err := s.Resolve(t.Context(), map[string]string{"V": name})
		require.NoError(t, err)
		require.Equal(t, map[string]string{"V": want}, values)
	}
	for name, says := range map[string]string{
		"none": "secret none for V: the helper did not find it", "long": "longer than 64 KiB", "link": "reading its file",
	} {
		_, err := s.Resolve(t.Context(), map[string]string{"V": name})
		require.ErrorContains(t, err, says)
		require.NotContains(t, err.Error(), "loud")
	}
	_, err := (&secret.Source{}).Resolve(t.Context(), map[string]string{"V": "a"})
	require.EqualError(t, err, "secret a for V: not found on this worker")

	write("secrets/db/password", "rotated")
	values, err := s.Resolve(t.Context(), map[string]string{"V": "db/password"})
	require.NoError(t, err)
	require.Equal(t, "rotated", values["V"])
}
