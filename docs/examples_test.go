package docs

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// holidays is the iCalendar file that calendars.md refers to.
const holidays = `BEGIN:VCALENDAR
BEGIN:VEVENT
DTSTART;VALUE=DATE:20261003
RRULE:FREQ=YEARLY
END:VEVENT
END:VCALENDAR
`

// TestJobFilesAreValid runs belfry validate on every YAML block that defines a job.
// A fragment of a job fails, because readers copy these blocks.
func TestJobFilesAreValid(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	bin, err := site.Binary(t.Context(), dir)
	require.NoError(t, err)
	belfry := site.Site{Bin: bin, Env: []string{}}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "holidays.ics"), []byte(holidays), 0o600))
	file := filepath.Join(dir, "jobs.yaml")
	definesJob := regexp.MustCompile(`(?m)^jobs:$|\b(command|schedule):`)
	checked := 0
	for path, p := range readPages(t) {
		for _, b := range p.blocks {
			if b.language != "yaml" || !definesJob.MatchString(b.text) {
				continue
			}
			require.NoError(t, os.WriteFile(file, []byte(b.text), 0o600))
			_, err := belfry.Run(t.Context(), "validate", file)
			require.NoError(t, err, "%s:\n%s", path, b.text)
			checked++
		}
	}
	require.Greater(t, checked, 5)
}

// TestREADMECommands runs the README's commands in their order, in a folder that has
// bin/belfry as a clone has after a build. `make test` is a dry run, because it runs this test.
func TestREADMECommands(t *testing.T) {
	t.Parallel()
	term := newTerminal(t)
	var ran int
	for _, b := range readPages(t)[readme].blocks {
		if b.language != "sh" {
			continue
		}
		for line := range strings.Lines(b.text) {
			switch {
			case strings.HasPrefix(line, "go "):
				term.inClone(t, line)
			case strings.HasPrefix(line, "docker "): // test/e2e/compose runs it
			case strings.HasPrefix(line, "make demo"):
				recipe := strings.Split(strings.TrimSpace(term.inClone(t, "make -s -n -o build demo")), "\n")
				for _, step := range recipe[:len(recipe)-1] {
					require.NoError(t, term.command(t.Context(), "sh -c '"+step+"'").Run(), step)
				}
				term.up(t, recipe[len(recipe)-1])
			case strings.HasPrefix(line, "make "):
				term.inClone(t, "make -n "+strings.TrimPrefix(line, "make "))
			default:
				out, err := term.command(t.Context(), line).CombinedOutput()
				require.NoError(t, err, "%s%s", line, out)
				require.NotEmpty(t, out, line)
				ran++
			}
		}
	}
	require.Greater(t, ran, 3)
}

// terminal runs command lines in a temporary folder. Its
// environment replaces the default ports by free ones.
type terminal struct {
	dir string
	env []string
}

func newTerminal(t *testing.T) terminal {
	t.Helper()
	dir := t.TempDir()
	bin, err := site.Binary(t.Context(), t.TempDir())
	require.NoError(t, err)
	require.NoError(t, os.Mkdir(filepath.Join(dir, "bin"), 0o700))
	require.NoError(t, os.Symlink(bin, filepath.Join(dir, "bin", "belfry")))
	address := func() string { return fmt.Sprintf("127.0.0.1:%d", site.FreePort(t)) }
	broker := address()
	return terminal{dir: dir, env: []string{
		"PATH=" + filepath.Join(dir, "bin") + string(os.PathListSeparator) + os.Getenv("PATH"), "HOME=" + dir, "TMPDIR=" + dir,
		"BELFRY_LISTEN=" + broker, "BELFRY_BROKERS=" + broker, "BELFRY_HTTP=" + address(),
		"BELFRY_METRICS_ADDR=" + address(), "BELFRY_DRAIN=100ms",
	}}
}

func (term terminal) command(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-c", "exec "+line)
	cmd.Dir, cmd.Env = term.dir, term.env
	return cmd
}

// inClone runs a line in the source tree, with the user's environment for Go.
func (term terminal) inClone(t *testing.T, line string) string {
	t.Helper()
	cmd := term.command(t.Context(), line)
	cmd.Dir, cmd.Env = "..", slices.Concat(os.Environ(), []string{"GOBIN=" + term.dir, "MAKEFLAGS="})
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s%s", line, out)
	return string(out)
}

// up starts a line in the background and waits until it is ready and has its jobs.
// Ctrl-C ends it after the test.
func (term terminal) up(t *testing.T, line string) {
	t.Helper()
	cmd := term.command(t.Context(), line)
	cmd.Stderr = t.Output()
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(os.Interrupt) }, time.Minute
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		require.ErrorIs(t, cmd.Wait(), context.Canceled, "up must exit with 0 after Ctrl-C")
	})
	site.Await(t, 2*time.Minute, "up to be ready", func() bool {
		return term.command(t.Context(), "bin/belfry health").Run() == nil
	})
	site.Await(t, time.Minute, "the jobs", func() bool {
		out, err := term.command(t.Context(), "bin/belfry jobs -o json").Output()
		return err == nil && strings.Contains(string(out), `"name"`)
	})
}
