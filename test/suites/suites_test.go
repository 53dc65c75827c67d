package suites

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// row is a suite of .ci/suites.
type row struct {
	name             string
	arguments, paths []string
}

func readRows(t *testing.T) (rows []row) {
	t.Helper()
	for line := range strings.Lines(read(t, repo.Path(t, ".ci/suites"))) {
		if line == "\n" || strings.HasPrefix(line, "#") {
			continue
		}
		columns := strings.Split(line, " |")
		require.Len(t, columns, 6, "the columns of %s", line)
		require.Regexp(t, `^ +[1-9][0-9]*$`, columns[2], "the minutes of %s", line)
		rows = append(rows, row{name: strings.TrimSpace(columns[0]), arguments: strings.Fields(columns[3]), paths: strings.Fields(columns[5])})
	}
	return rows
}

// readTargets returns the targets that `make help-all` lists, each with its heading.
func readTargets(t *testing.T) map[string]string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(repo.Path(t, "mk"), "*.mk"))
	require.NoError(t, err)
	targets := map[string]string{}
	for _, file := range files {
		text := read(t, file)
		heading, _, _ := strings.Cut(strings.TrimPrefix(text, "##@ "), "\n")
		for _, match := range regexp.MustCompile(`(?m)^([a-z][a-z0-9-]*):.*## `).FindAllStringSubmatch(text, -1) {
			targets[match[1]] = heading
		}
	}
	require.Contains(t, targets, "test")
	return targets
}

func TestEachTestTargetIsInARow(t *testing.T) {
	noSuites := []string{"test-all", "test-changed", "promises", "mutation", "fmt", "generate", "screenshots", "diagrams", "chaos-heal"}
	isTestHeading := regexp.MustCompile(`^(Test|Check|Simulate)`).MatchString
	rows := readRows(t)
	for target, heading := range readTargets(t) {
		isTest := strings.HasPrefix(target, "test") || isTestHeading(heading)
		inRow := slices.ContainsFunc(rows, func(r row) bool { return slices.Contains(r.arguments, target) })
		if isTest && !inRow && !slices.Contains(noSuites, target) {
			t.Errorf("No suite runs make %s. Add a row to .ci/suites.", target)
		}
	}
}

// The rows for any file do not count, or this test could not fail.
func TestEachPackageIsInARow(t *testing.T) {
	var prefixes []string
	for _, r := range readRows(t) {
		prefixes = append(prefixes, r.paths...)
	}
	packages := map[string]bool{}
	for _, file := range trackedFiles(t, "*.go") {
		packages[path.Dir(file)+"/"] = true
	}
	for dir := range packages {
		if !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(dir, prefix) }) {
			t.Errorf("No suite covers %s. Add it to the paths of a row in .ci/suites.", dir)
		}
	}
}

func TestRowsNameWhatExists(t *testing.T) {
	targets, files, names := readTargets(t), trackedFiles(t, "."), map[string]bool{}
	for _, r := range readRows(t) {
		require.NotContains(t, names, r.name, "two rows have one name")
		names[r.name] = true
		for _, argument := range r.arguments {
			isTarget := !strings.HasPrefix(argument, "-") && !strings.Contains(argument, "=")
			if isTarget && targets[argument] == "" {
				t.Errorf("The suite %s runs make %s, which make help-all does not list.", r.name, argument)
			}
		}
		for _, prefix := range r.paths {
			matches := slices.ContainsFunc(files, func(file string) bool { return strings.HasPrefix(file, prefix) })
			if prefix != "*" && !matches {
				t.Errorf("The suite %s covers %s, which does not exist.", r.name, prefix)
			}
		}
	}
}

func TestSelect(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, ".ci/select", read(t, repo.Path(t, ".ci/select")))
	write(t, dir, ".ci/suites", `# name | part | minutes | arguments | needs | paths
lint    | gate-lint | 9 | lint      | | *
core    | go        | 9 | a B=c|d   | root | go.mod core/
web     | programs  | 9 | b         | | web/
nightly | go        | 9 | c         | |
`)
	write(t, dir, "core/a.go", "package core")
	commit := func() {
		run(t, dir, "git", "add", ".")
		run(t, dir, "git", "-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgSign=false", "commit", "-m", "a change")
	}
	selected := func(args ...string) string {
		return strings.Join(strings.Fields(run(t, dir, "bash", append([]string{".ci/select"}, args...)...)), " ")
	}
	run(t, dir, "git", "init")
	commit()

	require.Equal(t, "lint core web nightly", selected())
	require.Equal(t, "lint core nightly", selected("go", "gate"))
	require.Equal(t, "a B=c|d", selected("--column", "4", "core"))
	require.Empty(t, selected("--changed", "HEAD"))

	write(t, dir, "docs/web/page.md", "")
	require.Equal(t, "lint", selected("--changed", "HEAD"), "a path only matches from its start")
	write(t, dir, "web/new.go", "")
	require.Equal(t, "lint web", selected("--changed", "HEAD"), "a file that git does not know yet")
	run(t, dir, "git", "mv", "core/a.go", "docs/a.go")
	commit()
	require.Equal(t, "lint core web", selected("--changed", "HEAD~"), "a file that was moved away")

	for wrong, want := range map[string]string{"absent": `no part "absent"`, "--changed absent": `changes since "absent"`} {
		cmd := exec.CommandContext(t.Context(), "bash", strings.Fields(".ci/select "+wrong)...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		require.Error(t, err)
		require.Contains(t, string(out), want)
	}
}

func TestCleanKeepsTrackedFiles(t *testing.T) {
	dir := t.TempDir()
	tracked := trackedFiles(t, "Makefile", "mk", "bin", "test/harness/kafka", "test/e2e/acceptance/testdata")
	for _, file := range tracked {
		write(t, dir, file, read(t, repo.Path(t, file)))
	}
	write(t, dir, "bin/belfry", "")
	write(t, dir, "bin/clients/script.sh", "")

	run(t, dir, "make", "clean")
	for _, file := range tracked {
		require.FileExists(t, filepath.Join(dir, file))
	}
	require.NoFileExists(t, filepath.Join(dir, "bin/belfry"))
	require.NoDirExists(t, filepath.Join(dir, "bin/clients"))
}

// trackedFiles returns the files of the repository that match the patterns of git.
func trackedFiles(t *testing.T, patterns ...string) []string {
	t.Helper()
	root := repo.Path(t, ".")
	if _, err := os.Stat(filepath.Join(root, ".git")); err != nil {
		t.Skip("NOT CHECKED: the tree is not a clone")
	}
	out := run(t, root, "git", append([]string{"ls-files", "-z", "--"}, patterns...)...)
	return strings.Split(strings.TrimSuffix(out, "\x00"), "\x00")
}

func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s %v: %s", program, args, out)
	return string(out)
}

func read(t *testing.T, file string) string {
	t.Helper()
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	return string(content)
}

func write(t *testing.T, dir, name, content string) {
	t.Helper()
	file := filepath.Join(dir, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
	require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
}
