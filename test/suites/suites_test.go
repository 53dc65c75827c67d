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
	name, recipe     string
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
		arguments, recipe, _ := strings.Cut(columns[3], ";")
		rows = append(rows, row{name: strings.TrimSpace(columns[0]), recipe: recipe, arguments: strings.Fields(arguments), paths: strings.Fields(columns[5])})
	}
	return rows
}

// target is a target of a file in mk/.
type target struct {
	heading string
	listed  bool // by `make help-all`
}

// readTargets returns the targets by name, and the text of their files.
func readTargets(t *testing.T) (targets map[string]target, text string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(repo.Path(t, "mk"), "*.mk"))
	require.NoError(t, err)
	targets = map[string]target{}
	for _, file := range files {
		content := read(t, file)
		text += content
		heading, _, _ := strings.Cut(strings.TrimPrefix(content, "##@ "), "\n")
		for _, match := range regexp.MustCompile(`(?m)^([a-z][a-z0-9-]*):(.*## )?`).FindAllStringSubmatch(content, -1) {
			targets[match[1]] = target{heading: heading, listed: match[2] != ""}
		}
	}
	require.Contains(t, targets, "test")
	return targets, text
}

func isInRow(rows []row, target string) bool {
	return slices.ContainsFunc(rows, func(r row) bool { return slices.Contains(r.arguments, target) })
}

func TestEachTestTargetIsInARow(t *testing.T) {
	noSuites := []string{"suite", "test-all", "test-changed", "promises", "mutation", "fmt", "generate", "screenshots", "diagrams", "chaos-heal"}
	isTestHeading := regexp.MustCompile(`^(Test|Check|Simulate)`).MatchString
	rows := readRows(t)
	targets, _ := readTargets(t)
	for name, target := range targets {
		isListedTest := target.listed && isTestHeading(target.heading)
		isTest := strings.HasPrefix(name, "test") || isListedTest
		if isTest && !isInRow(rows, name) && !slices.Contains(noSuites, name) {
			t.Errorf("No suite runs make %s. Add a row to .ci/suites.", name)
		}
	}
}

func TestEachUnlistedTargetIsUsed(t *testing.T) {
	rows := readRows(t)
	targets, text := readTargets(t)
	text += read(t, repo.Path(t, "Makefile")) + read(t, repo.Path(t, ".ci/run"))
	// Comments and the declarations of targets are no uses.
	text = regexp.MustCompile(`(?m)^\.PHONY:.*|(^| )#.*|^[a-z0-9-]+:`).ReplaceAllString(text, "")
	used := regexp.MustCompile(`[\w-]+`).FindAllString(text, -1)
	for name, target := range targets {
		if !target.listed && !isInRow(rows, name) && !slices.Contains(used, name) {
			t.Errorf("Nothing runs make %s. Add a row to .ci/suites, or delete the target.", name)
		}
	}
}

// make expands a misspelt variable to nothing, and the test that it should have enabled would skip itself.
func TestRecipesOfRowsUseDefinedVariables(t *testing.T) {
	withoutDefault := []string{"CURDIR", "SEED", "KINDS", "DASHBOARDS", "ENGINE"}
	_, text := readTargets(t)
	text += read(t, repo.Path(t, "Makefile"))
	for _, r := range readRows(t) {
		for _, match := range regexp.MustCompile(`\$\(([A-Z_]+)\)`).FindAllStringSubmatch(r.recipe, -1) {
			defined := regexp.MustCompile(`(?m)^` + match[1] + ` *[:?]?=`).MatchString(text)
			if !defined && !slices.Contains(withoutDefault, match[1]) {
				t.Errorf("The suite %s uses %s, which the Makefile does not define.", r.name, match[0])
			}
		}
	}
}

func TestMentionedSuitesExist(t *testing.T) {
	trackedFiles(t, "Makefile") // skips the test outside a clone
	rows := readRows(t)
	mentions := run(t, repo.Path(t, "."), "git", "grep", "-oE", "make suite NAME=[a-z][a-z0-9.-]*[a-z0-9]")
	for mention := range strings.Lines(mentions) {
		_, name, _ := strings.Cut(strings.TrimSpace(mention), "NAME=")
		if !slices.ContainsFunc(rows, func(r row) bool { return r.name == name }) {
			t.Errorf("There is no such suite: %s", mention)
		}
	}
}

func TestMakeSuiteRunsTheRecipeOfARow(t *testing.T) {
	dir := t.TempDir()
	for _, file := range trackedFiles(t, "Makefile", "mk", ".ci", "test/e2e/acceptance/testdata") {
		write(t, dir, file, read(t, repo.Path(t, file)))
	}
	// .ci/run installs nothing if it finds helm and the programs of .ci/packages.
	write(t, dir, ".ci/packages", "make make\n")
	write(t, dir, "bin/helm", "")
	t.Setenv("PATH", filepath.Join(dir, "bin")+string(os.PathListSeparator)+os.Getenv("PATH"))
	run(t, dir, "chmod", "+x", ".ci/run", ".ci/select", "bin/helm")
	if exec.CommandContext(t.Context(), "bash", "-c", `[ "${BASH_VERSINFO[0]}" -ge 4 ]`).Run() != nil {
		t.Skip("NOT CHECKED: .ci/run needs bash 4")
	}
	write(t, dir, ".ci/suites", `good | go | 9 | help; echo '^a  b$$' $(firstword $(KAFKAS)) >result | |
bad  | go | 9 | ; false | |
`)

	require.Contains(t, run(t, dir, "make", "suite"), "good\nbad\n")
	require.Contains(t, run(t, dir, "make", "suite", "NAME=good", "KAFKAS=1.2 3.4"), "make demo", "the target before the semicolon")
	require.Equal(t, "^a  b$ 1.2\n", read(t, filepath.Join(dir, "result")))

	out, err := exec.CommandContext(t.Context(), "make", "-C", dir, "suite", "NAME=bad").CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "bad: FAILED")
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
	targets, _ := readTargets(t)
	files, names := trackedFiles(t, "."), map[string]bool{}
	for _, r := range readRows(t) {
		require.NotContains(t, names, r.name, "two rows have one name")
		names[r.name] = true
		for _, argument := range r.arguments {
			isTarget := !strings.HasPrefix(argument, "-") && !strings.Contains(argument, "=")
			if _, exists := targets[argument]; isTarget && !exists {
				t.Errorf("The suite %s runs make %s, which does not exist.", r.name, argument)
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
