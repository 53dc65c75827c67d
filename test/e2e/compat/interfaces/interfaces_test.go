package interfaces

import (
	"bytes"
	"context"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func TestMain(m *testing.M) {
	flag.String("record", "", "store the interfaces in testdata under this `commit` instead of checking them")
	flag.String("source", "", "the source `tree` of the binary (default: this module)")
	os.Exit(m.Run())
}

// patience limits each command and each wait. It is generous for busy machines.
const patience = time.Minute

// recordings is how often a release is observed. Only facts that appear every
// time are stored.
const recordings = 3

// kinds maps the name of a file in testdata/COMMIT to its facts.
type kinds map[string]facts

// TestInterfaces compares the present interfaces with those of the last release.
func TestInterfaces(t *testing.T) {
	repo.Slow(t, "it runs every command")
	binary, err := site.Binary(t.Context(), t.TempDir())
	require.NoError(t, err)
	source := flag.Lookup("source").Value.String()
	if source == "" {
		out, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}").Output()
		require.NoError(t, err)
		source = strings.TrimSpace(string(out))
	}
	for name, collect := range map[string]func(*sandbox) kinds{"files": fileFacts, "help": commandFacts, "up": scenarioFacts} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			observe := func() kinds { return collect(newSandbox(t, binary, source)) }
			if release := flag.Lookup("record").Value.String(); release != "" {
				record(t, filepath.Join("testdata", release), observe)
				return
			}
			for kind, current := range observe() {
				t.Run(kind, func(t *testing.T) { check(t, kind, current) })
			}
		})
	}
}

func check(t *testing.T, kind string, current facts) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("testdata", "*", kind+".txt"))
	require.NoError(t, err)
	require.NotEmpty(t, paths, "no release has stored %s", kind)
	for _, path := range paths {
		if breaks := parseFacts(string(readFile(t, path))).breaks(current); len(breaks) > 0 {
			t.Errorf("programs that rely on %s would break:\n%s", path, strings.Join(breaks, "\n"))
		}
	}
}

func record(t *testing.T, dir string, observe func() kinds) {
	t.Helper()
	all := observe()
	for range recordings - 1 {
		for kind, again := range observe() {
			for _, difference := range append(all[kind].breaks(again), again.breaks(all[kind])...) {
				t.Logf("not stored, because it varies (see volatile): %s", difference)
			}
			all[kind].intersect(again)
		}
	}
	require.NoError(t, os.MkdirAll(dir, 0o750))
	for kind, f := range all {
		require.NotEmpty(t, f, kind)
		require.NoError(t, os.WriteFile(filepath.Join(dir, kind+".txt"), []byte(f.String()), 0o600))
	}
}

func readFile(t *testing.T, path ...string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	require.NoError(t, err)
	return data
}

// sandbox runs the binary in a copy of testdata/input, without the user's settings.
type sandbox struct {
	t                   *testing.T
	binary, source, dir string
	env                 []string
}

func newSandbox(t *testing.T, binary, source string) *sandbox {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "input"))))
	env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "TMPDIR=" + dir, "TZ=UTC"}
	return &sandbox{t: t, binary: binary, source: source, dir: dir, env: env}
}

func (b *sandbox) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, b.binary, args...)
	cmd.Dir, cmd.Env = b.dir, b.env
	return cmd
}

type result struct {
	stdout, stderr string
	code           int
}

func (b *sandbox) run(args ...string) result {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := b.command(ctx, args...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		require.ErrorAs(b.t, err, new(*exec.ExitError))
		require.NoError(b.t, ctx.Err(), "belfry %v did not end: %s", args, &stderr)
	}
	return result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}
