package cli_test

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// nobody is an account without rights, for tests that run as root.
const nobody = 65534

// asNobody returns attributes to run a process without rights if the test runs
// as root.
func asNobody() *syscall.SysProcAttr {
	if os.Geteuid() != 0 {
		return nil
	}
	return &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
}

// ownFolder returns a folder with the program that an unprivileged process can
// use.
func ownFolder(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.Chmod(filepath.Dir(dir), 0o755))
	self, err := os.Open("/proc/self/exe")
	require.NoError(t, err)
	defer func() { require.NoError(t, self.Close()) }()
	program, err := os.OpenFile(filepath.Join(dir, "belfry"), os.O_CREATE|os.O_WRONLY, 0o755)
	require.NoError(t, err)
	_, err = io.Copy(program, self)
	require.NoError(t, err)
	require.NoError(t, program.Close())
	if os.Geteuid() == 0 {
		require.NoError(t, os.Chown(dir, nobody, nobody))
	}
	return dir
}

// spy searches the environments, arguments and memory of all processes for a
// word, and prints where it found it. The script contains the letters of the
// word separately, so that it does not find itself.
const spy = `
jobs:
  - name: spy
    command: |
      word=$(printf '%s%s' hunter two-secret)
      for p in /proc/[0-9]*; do
        pid=${p#/proc/}
        [ "$pid" = $$ ] && continue
        grep -qa "$word" $p/environ 2>/dev/null && echo "environ of $pid"
        grep -qa "$word" $p/cmdline 2>/dev/null && echo "arguments of $pid"
        head -c 1 $p/environ >/dev/null 2>&1 && echo "readable: $pid"
        dd if=$p/mem of=/dev/null bs=1 count=0 2>/dev/null && echo "memory of: $pid"
      done
      env | grep -a "SASL\|SECRET"
      echo looked
`

// TestCommandsCannotReadThePassword checks that a command of the worker's own
// user finds the password neither in the environment nor in the arguments of
// any process, and that it cannot read the worker's memory.
func TestCommandsCannotReadThePassword(t *testing.T) {
	repo.Slow(t, "it starts a broker and a worker for each case")
	t.Run("of the worker's user", func(t *testing.T) {
		pid, found := spyOn(t, asNobody())
		requireHidden(t, found)
		require.NotContains(t, found, fmt.Sprintf("readable: %d\n", pid))
		require.NotContains(t, found, fmt.Sprintf("memory of: %d\n", pid))
	})
	t.Run("of root", func(t *testing.T) { // root can read locked memory
		if os.Geteuid() != 0 {
			t.Skip("only root can run as root")
		}
		_, found := spyOn(t, nil)
		requireHidden(t, found)
	})
}

func requireHidden(t *testing.T, found string) {
	t.Helper()
	require.Contains(t, found, "looked")
	require.NotContains(t, found, "environ of")
	require.NotContains(t, found, "arguments of")
	require.NotContains(t, found, "SASL")
	require.NotContains(t, found, "SECRET")
}

// spyOn starts belfry up with a password and returns what spy finds as one of
// its jobs.
func spyOn(t *testing.T, who *syscall.SysProcAttr) (pid int, found string) {
	t.Helper()
	dir := ownFolder(t)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "jobs.yaml"), []byte(spy), 0o644))
	addr := site.FreeAddress(t)
	environment := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "BELFRY_LISTEN=" + addr, "BELFRY_BROKERS=" + addr}
	up := exec.Command(filepath.Join(dir, "belfry"), "up", "--jobs", "jobs.yaml", "--quiet", "--clusters", "cluster-a")
	up.Dir, up.SysProcAttr = dir, who
	up.Env = append(environment, "BELFRY_SASL_PASSWORD=huntertwo-secret", "BELFRY_SECRET_OF_OTHERS=huntertwo-secret")
	up.Stderr = t.Output()
	require.NoError(t, up.Start())
	defer func() {
		_ = up.Process.Signal(syscall.SIGINT)
		_ = up.Wait()
	}()
	require.Eventually(t, func() bool {
		var answer bytes.Buffer
		ask := exec.Command(filepath.Join(dir, "belfry"), "run", "spy", "--follow")
		ask.Dir, ask.Env, ask.Stdout, ask.Stderr, ask.SysProcAttr = dir, environment, &answer, &answer, who
		err := ask.Run()
		found = answer.String()
		return err == nil
	}, awaitLimit, 100*time.Millisecond)
	return up.Process.Pid, found
}

// TestAPasswordThatIsHiddenIsUsed checks that Belfry still uses the password
// after hiding it, however it was given.
func TestAPasswordThatIsHiddenIsUsed(t *testing.T) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "bob", "huntertwo-secret"))
	require.NoError(t, err)
	defer broker.Close()
	for name, given := range map[string]struct{ args, env []string }{
		"variable":   {env: []string{"BELFRY_SASL_PASSWORD=huntertwo-secret"}},
		"flag":       {args: []string{"--sasl-password", "huntertwo-secret"}},
		"flag and =": {args: []string{"--sasl-password=huntertwo-secret"}},
	} {
		t.Run(name, func(t *testing.T) {
			ask := exec.Command("belfry", append([]string{
				"topics", "create", "--sasl-mechanism", "PLAIN", "--sasl-user", "bob", "--brokers", broker.ListenAddrs()[0],
			}, given.args...)...)
			ask.Dir, ask.Env = t.TempDir(), append(os.Environ(), given.env...)
			answer, err := ask.CombinedOutput()
			require.NoError(t, err, "%s", answer)
		})
	}
}
