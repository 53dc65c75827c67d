package exec

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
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

func TestPasswordsOfAnEnvFileAreMasked(t *testing.T) {
	file := filepath.Join(t.TempDir(), ".env")
	content := "DB_PASSWORD=hunter2\nPGPASSWORD=postgres\nURL=amqp://app:p%40ssword@mq\nPASSWORD_MIN_LENGTH=8\nTOKEN_ENABLED=true\n"
	require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
	e := New(Options{})
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	try := func(script string, outputs ...string) (o run.Outcome, printed string) {
		a := withFile(file)
		a.Command, a.Outputs, a.SecretValues = []string{"/bin/sh", "-c", script}, outputs, map[string]string{"LONGER": "hunter2-and-more"}
		o = e.Run(t.Context(), *a, func(_ string, p []byte) { printed += string(p) })
		return o, printed
	}

	_, printed := try(`printf '%s ' $DB_PASSWORD $URL p@ssword $LONGER $PASSWORD_MIN_LENGTH $TOKEN_ENABLED; printf hunt`)
	require.Equal(t, "*** amqp://app:***@mq *** *** 8 true hunt", printed)

	o, _ := try(`echo result=postgres-8-true.dump >$BELFRY_OUTPUT`, "result")
	require.Equal(t, run.StateSucceeded, o.State)
	require.Equal(t, map[string]string{"result": "postgres-8-true.dump"}, o.Outputs)

	for value, variable := range map[string]string{"x-$DB_PASSWORD": "$DB_PASSWORD", "$URL": "$URL", "pg://app:$PGPASSWORD@db": "$PGPASSWORD"} {
		o, _ = try("echo result="+value+" >$BELFRY_OUTPUT", "result")
		require.Equal(t, run.StateFailed, o.State, value)
		require.Contains(t, o.Reason, "contains the password in "+variable)
		require.Empty(t, o.Outputs)
	}
}
