package exec

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

func withFile(path string, allowed ...string) *executor.Attempt {
	return &executor.Attempt{Action: job.Action{EnvFile: []string{path}}, AllowedEnvFiles: allowed}
}

func TestEnvFileIsReadWithTheUsersRights(t *testing.T) {
	file := filepath.Join(t.TempDir(), ".env")
	_, err := withEnvFiles(t.Context(), nil, withFile(file), account{}, nil)
	require.EqualError(t, err, "env_file "+file+": reading it as the worker's user: no such file or directory")

	require.NoError(t, os.WriteFile(file, []byte("PATH=/opt:$PATH\n"), 0o600))
	env, err := withEnvFiles(t.Context(), []string{"PATH=/bin"}, withFile(file), account{}, nil)
	require.NoError(t, err)
	require.Equal(t, []string{"PATH=/opt:/bin"}, env)

	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: only root can read as another user")
	}
	who, err := findAccount(nobody)
	require.NoError(t, err)
	_, err = withEnvFiles(t.Context(), nil, withFile(file), who, nil)
	require.ErrorContains(t, err, "reading it as nobody: permission denied")
}

func TestALinkDoesNotLeadOutOfThePolicy(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	require.NoError(t, os.Mkdir(dir+"/allowed", 0o700))
	require.NoError(t, os.WriteFile(dir+"/allowed/file", []byte("A=inside\n"), 0o600))
	require.NoError(t, os.WriteFile(dir+"/key", []byte("A=outside\n"), 0o600))
	for link, target := range map[string]string{"in": "file", "out": "../key", "up": ".."} {
		require.NoError(t, os.Symlink(target, dir+"/allowed/"+link))
	}
	read := func(name string) ([]string, error) {
		return withEnvFiles(t.Context(), nil, withFile(dir+"/allowed/"+name, dir+"/allowed/**"), account{}, nil)
	}
	for _, name := range []string{"file", "in"} {
		env, err := read(name)
		require.NoError(t, err)
		require.Equal(t, []string{"A=inside"}, env)
	}
	for _, name := range []string{"out", "up/key"} {
		_, err := read(name)
		require.ErrorContains(t, err, `a link leads to "`+dir+`/key"`)
	}
	_, err = read("missing")
	require.ErrorContains(t, err, "reading it as the worker's user: no such file")
}

func TestEnvFileDoesNotSetReservedNames(t *testing.T) {
	file := filepath.Join(t.TempDir(), ".env")
	require.NoError(t, os.WriteFile(file, []byte("BELFRY_PARAM_X=1\nA=2\n"), 0o600))
	var said string
	env, err := withEnvFiles(t.Context(), nil, withFile(file), account{}, func(_ string, p []byte) { said += string(p) })
	require.NoError(t, err)
	require.Equal(t, []string{"A=2"}, env)
	require.Contains(t, said, "BELFRY_PARAM_X in env_file is ignored")
}
