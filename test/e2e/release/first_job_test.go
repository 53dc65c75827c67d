package release

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

const variable = "BELFRY_TEST_RELEASE"

// need skips the test unless it was asked for and the programs are installed.
func need(t *testing.T, programs ...string) {
	t.Helper()
	if os.Getenv(variable) == "" {
		t.Skipf("SKIPPED: %s is not set; run make suite NAME=release", variable)
	}
	for _, name := range programs {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("SKIPPED: %s is not installed", name)
		}
	}
}

// shell runs commands in a folder. If env is nil, they get that of the test.
type shell struct {
	dir string
	env []string
}

func (s shell) command(t *testing.T, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir, cmd.Env = s.dir, s.env
	return cmd
}

// run returns the output of a command that must succeed.
func (s shell) run(t *testing.T, args ...string) string {
	t.Helper()
	out, err := s.command(t, args...).CombinedOutput()
	require.NoError(t, err, "%q:\n%s", args, out)
	return string(out)
}

// newUser returns the shell of a user with an empty home, who has binary in PATH.
func newUser(t *testing.T, binary string) shell {
	t.Helper()
	return shell{t.TempDir(), []string{"PATH=" + filepath.Dir(binary) + ":/usr/bin:/bin", "HOME=" + t.TempDir(), "TMPDIR=" + t.TempDir()}}
}

// runFirstJob does what the README tells a new user to do, in an empty folder.
func runFirstJob(t *testing.T, binary, version string) {
	t.Helper()
	user := newUser(t, binary)
	broker, web := fmt.Sprintf("127.0.0.1:%d", site.FreePort(t)), fmt.Sprintf("127.0.0.1:%d", site.FreePort(t))
	user.env = append(user.env, "BELFRY_LISTEN="+broker, "BELFRY_BROKERS="+broker, "BELFRY_HTTP="+web)
	require.Regexp(t, "^belfry "+version, user.run(t, binary, "--version"))
	user.run(t, binary, "init")

	up := user.command(t, binary, "up", "--jobs", "jobs.yaml", "--log-level", "warn")
	up.Stderr = t.Output()
	up.Cancel, up.WaitDelay = func() error { return up.Process.Signal(os.Interrupt) }, time.Minute
	require.NoError(t, up.Start())
	t.Cleanup(func() { require.ErrorIs(t, up.Wait(), context.Canceled, "up must exit with 0 after Ctrl-C") })
	site.Await(t, 2*time.Minute, "the web interface", func() bool { return user.command(t, binary, "open").Run() == nil })
	site.Await(t, time.Minute, "the job", func() bool { return user.command(t, binary, "explain", "greet").Run() == nil })
	require.Contains(t, user.run(t, binary, "run", "greet", "--follow"), "Hello, world\n")
}
