package recipes

import (
	"fmt"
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

const patience = 5 * time.Minute

// machine is a folder that stands for /srv, with a `belfry up` that has the jobs of one recipe.
type machine struct {
	t    *testing.T
	srv  string
	site *site.Site
	up   *site.Process
}

// newMachine starts `belfry up`, and applies the recipe that contains text.
func newMachine(t *testing.T, text string, programs ...string) *machine {
	t.Helper()
	m := newFolder(t, programs...)
	brokers := site.FreeAddress(t)
	m.site.Env = append(m.site.Env, "BELFRY_BROKERS="+brokers)
	m.startUp(brokers)
	m.apply(repo.CodeBlock(t, "docs/jobs/recipes.md", text))
	return m
}

func (m *machine) startUp(brokers string) {
	m.t.Helper()
	var err error
	m.up, err = m.site.Up("--dir", m.srv+"/data", "--listen", brokers, "--http", site.FreeAddress(m.t))
	require.NoError(m.t, err)
}

// newFolder returns a machine on which Belfry does not run yet.
func newFolder(t *testing.T, programs ...string) *machine {
	t.Helper()
	if os.Getenv("BELFRY_TEST_RECIPES") == "" {
		t.Skip("THE RECIPES ARE NOT TESTED: run make suite NAME=recipes")
	}
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("THIS RECIPE IS NOT TESTED: %v", err)
		}
	}
	t.Parallel()
	m := &machine{t: t, srv: site.TempDir(t)}
	for _, dir := range []string{m.srv, m.srv + "/..", m.srv + "/../.."} { // the test's own folders, for the user postgres
		require.NoError(t, os.Chmod(dir, 0o755))
	}
	bin, err := site.Binary(t.Context(), m.srv)
	require.NoError(t, err)
	env := []string{"PATH=" + os.Getenv("PATH"), "HOME=" + m.srv}
	m.site = &site.Site{Bin: bin, Dir: m.srv, Env: env}
	t.Cleanup(m.site.Stop)
	t.Cleanup(func() { site.ShowLogsIfFailed(t, m.srv) })
	return m
}

// apply applies a job file, which must pass every lint.
func (m *machine) apply(jobs string) {
	m.t.Helper()
	m.write("jobs.yaml", jobs)
	require.NotContains(m.t, m.belfry("validate", m.srv+"/jobs.yaml"), " BF0")
	m.belfry("apply", "-f", m.srv+"/jobs.yaml")
}

func (m *machine) belfry(args ...string) string {
	m.t.Helper()
	out, err := m.site.Run(m.t.Context(), args...)
	require.NoError(m.t, err, out)
	return out
}

func (m *machine) local(text string) string { return strings.ReplaceAll(text, "/srv/", m.srv+"/") }

func (m *machine) write(name, content string) {
	m.t.Helper()
	path := filepath.Join(m.srv, name)
	require.NoError(m.t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(m.t, os.WriteFile(path, []byte(m.local(content)), 0o644))
}

// sh runs a script in the folder, and returns its output.
func (m *machine) sh(script string) string {
	m.t.Helper()
	cmd := exec.Command("bash", "-ec", m.local(script)) // cleanups call it after the test's context has ended
	cmd.Dir, cmd.Env = m.srv, m.site.Env
	out, err := cmd.CombinedOutput()
	require.NoError(m.t, err, "%s\n%s", script, out)
	return strings.TrimSpace(string(out))
}

// follow runs a job, and returns its output with Belfry's verdict.
func (m *machine) follow(job string, flags ...string) (said string, err error) {
	cmd := exec.CommandContext(m.t.Context(), m.site.Bin, append([]string{"run", job, "--follow"}, flags...)...)
	cmd.Env = m.site.Env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (m *machine) requireSuccess(job string, flags ...string) string {
	m.t.Helper()
	said, err := m.follow(job, flags...)
	require.NoError(m.t, err, said)
	return said
}

// requireFailure requires that the verdict, which is the last line, matches cause.
func (m *machine) requireFailure(job, cause string, flags ...string) string {
	m.t.Helper()
	said, err := m.follow(job, flags...)
	require.EqualError(m.t, err, "exit status 5", said)
	lines := strings.Split(strings.TrimSpace(said), "\n")
	require.Regexp(m.t, cause, lines[len(lines)-1], said)
	return said
}

func (m *machine) await(what, condition string) {
	m.t.Helper()
	site.Await(m.t, patience, what, func() bool { return m.sh(fmt.Sprintf("if %s; then echo yes; fi 2>/dev/null", condition)) == "yes" })
}

// cancelWhen starts a job, cancels it once a condition holds, and returns its output.
func (m *machine) cancelWhen(job, what, condition string) string {
	m.t.Helper()
	id := strings.TrimSpace(m.belfry("run", job))
	m.await(what, condition)
	m.belfry("cancel", id)
	site.Await(m.t, patience, "the end of the run", func() bool { return strings.Contains(m.belfry("runs", job, "--state", "cancelled"), id[:8]) })
	return m.sh(m.site.Bin + " logs " + id)
}
