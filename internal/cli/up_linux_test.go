package cli_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestUpOnTerminal runs the examples in a pseudo-terminal, and presses Ctrl-C during their longest runs.
func TestUpOnTerminal(t *testing.T) {
	t.Parallel()
	dir, broker := t.TempDir(), fmt.Sprint("127.0.0.1:", site.FreePort(t))
	belfry := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), "belfry", args...) // see TestMain
		cmd.Dir, cmd.Env = dir, []string{
			"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "TMPDIR=" + dir, "BELFRY_LISTEN=" + broker, "BELFRY_BROKERS=" + broker, "BELFRY_HTTP=127.0.0.1:0",
		}
		return cmd
	}
	// up starts it and returns what it shows up to the line that contains until. The function
	// presses Ctrl-C and returns the rest.
	up := func(until string, args ...string) (string, func() string) {
		master, tty := openTerminal(t, 80)
		cmd := belfry(append([]string{"up"}, args...)...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
		require.NoError(t, errors.Join(cmd.Start(), tty.Close()))
		screen, shown := bufio.NewReader(master), ""
		for !strings.Contains(shown, until) {
			line, err := screen.ReadString('\n')
			require.NoError(t, err, shown)
			shown += line
		}
		return shown, func() string {
			_, err := master.WriteString("\x03")
			require.NoError(t, err)
			rest, _ := io.ReadAll(screen) // ends with EIO when the terminal is closed
			require.NoError(t, cmd.Wait(), "%s", rest)
			return string(rest)
		}
	}
	prints := func(text string, args ...string) func() bool {
		return func() bool {
			out, _ := belfry(args...).Output()
			return strings.Contains(string(out), text)
		}
	}

	shown, interrupt := up("?code=", "--jobs", repo.Path(t, "examples/jobs.yaml"))
	require.Regexp(t, `(?s)Belfry is running.*Broker  `+broker+`.*\nhttp://127\.0\.0\.1:\d+/\S+\r\n$`, shown)
	site.Await(t, time.Minute, "the jobs", prints("thumbnails", "jobs"))
	// In the first seconds of a minute, its schedule has started long, and a second run is refused.
	said, err := belfry("run", "long").CombinedOutput()
	if err != nil {
		require.Contains(t, string(said), "an earlier run of the job had not finished")
	}
	for _, name := range []string{"thumbnails", "rebuild-index"} {
		require.NoError(t, belfry("run", name).Run())
	}
	site.Await(t, time.Minute, "a run to start", prints("rebuild-index", "runs", "--state", "started,succeeded", "--job", "rebuild-index"))
	rest := interrupt()
	require.Contains(t, rest, "Stopping. Running commands get up to 30s")
	require.NotRegexp(t, `INFO|started|succeeded`, shown+rest)

	shown, interrupt = up("?code=", "--verbose", "--drain", "100ms")
	require.Contains(t, shown, "INFO  listening")
	out, err := belfry("dead", "list", "-o", "json").Output()
	require.NoError(t, err)
	require.JSONEq(t, "[]", string(out))
	require.NotContains(t, interrupt(), "Stopping. ")
}
