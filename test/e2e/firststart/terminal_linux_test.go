package firststart

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const patience = 10 * time.Minute

// need skips the test unless its target runs it, as root and with these programs.
func need(t *testing.T, suite string, programs ...string) {
	t.Helper()
	if os.Getenv("BELFRY_TEST_FIRST_START") == "" || os.Getuid() != 0 {
		t.Skipf("SKIPPED: run make suite NAME=%s as root", suite)
	}
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("SKIPPED: %s is not installed", program)
		}
	}
}

// terminal runs command lines in a folder.
type terminal struct {
	dir string
	env []string
	// enter is a command that runs its arguments as another user, or on another machine.
	enter []string
}

func (term terminal) with(env ...string) terminal {
	term.env = slices.Concat(term.env, env)
	return term
}

func (term terminal) command(ctx context.Context, line string) *exec.Cmd {
	words := slices.Concat(term.enter, []string{"bash", "-eo", "pipefail", "-c", `umask "${UMASK:-022}"; ` + line})
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Dir, cmd.Env = term.dir, term.env
	return cmd
}

func (term terminal) run(t *testing.T, line string) string {
	t.Helper()
	out, err := term.command(t.Context(), line).CombinedOutput()
	require.NoError(t, err, "%s\n%s", line, out)
	return string(out)
}

// start runs a line until the test ends, and then presses Ctrl-C. await returns the first match in its output.
func (term terminal) start(t *testing.T, line string) (await func(pattern string) string) {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	cmd := term.command(t.Context(), line)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel, cmd.WaitDelay = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }, patience
	require.NoError(t, cmd.Start())
	running, ended := context.WithCancel(context.Background())
	go func() { _ = cmd.Wait(); ended() }() // make reports Ctrl-C as a failure
	output := func() string {
		text, err := os.ReadFile(log.Name())
		require.NoError(t, err)
		return string(text)
	}
	t.Cleanup(func() {
		<-running.Done()
		if t.Failed() {
			t.Logf("%s\n%s", line, output())
		}
		require.NoError(t, log.Close())
	})
	return func(pattern string) (match string) {
		site.Await(t, patience, pattern, func() bool {
			require.NoError(t, running.Err(), "%s has ended", line)
			match = regexp.MustCompile(pattern).FindString(output())
			return match != ""
		})
		return match
	}
}

// unpack copies the source files into a new folder, without .git and with the modes of a umask.
func unpack(t *testing.T, dir, umask string) {
	t.Helper()
	terminal{dir: repo.Path(t, "."), env: os.Environ()}.with("TO="+dir, "UMASK="+umask).run(t,
		`mkdir -p "$TO"; git ls-files -z -c -o --exclude-standard | tar -c --null -T - --mode=a+rwX | tar -x -C "$TO" --no-same-permissions --no-same-owner`)
}

// demo starts the demo on free ports, tries the README's commands, and logs in.
func (term terminal) demo(t *testing.T) {
	t.Helper()
	address := func() string { return fmt.Sprintf("127.0.0.1:%d", site.FreePort(t)) }
	broker, pages := address(), address()
	term = term.with("BELFRY_LISTEN="+broker, "BELFRY_BROKERS="+broker, "BELFRY_HTTP="+pages, "BELFRY_METRICS_ADDR="+address())
	await := term.start(t, readmeLine(t, "make demo"))
	login := await("http://" + pages + `/[^\s"]+`)
	await(`hello.*succeeded|succeeded.*hello`)
	for line := range strings.Lines(repo.CodeBlock(t, "README.md", "bin/belfry jobs")) {
		if strings.HasPrefix(line, "bin/belfry") {
			require.NotEmpty(t, term.run(t, line), line)
		}
	}
	require.Contains(t, term.run(t, "bin/belfry runs greet"), "succeeded")

	cookies, err := cookiejar.New(nil)
	require.NoError(t, err)
	get := func(url string) string {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		require.NoError(t, err)
		answer, err := (&http.Client{Jar: cookies}).Do(request)
		require.NoError(t, err)
		defer func() { _ = answer.Body.Close() }()
		page, err := io.ReadAll(answer.Body)
		require.NoError(t, err)
		require.Equal(t, http.StatusOK, answer.StatusCode, "%s\n%s", url, page)
		return string(page)
	}
	get(login)
	site.Await(t, patience, "the run in the history", func() bool { return strings.Contains(get("http://"+pages+"/api/v1/runs?job=greet"), "succeeded") })
	require.Contains(t, get("http://"+pages+"/"), "hello")
}

// readmeLine returns the README's command that begins with some words.
func readmeLine(t *testing.T, words string) string {
	t.Helper()
	_, rest, _ := strings.Cut(repo.CodeBlock(t, "README.md", words), words)
	rest, _, _ = strings.Cut(rest, "\n")
	return words + rest
}
