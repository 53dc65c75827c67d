package deploy

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// The tests in this file cover clones that differ from a developer's on Linux.

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(repo.Path(t, path))
	require.NoError(t, err)
	return string(text)
}

// runRecipe runs a recipe with the project's settings, in a copy of the makefiles whose path has a space.
func runRecipe(t *testing.T, recipe string, args ...string) (dir, output string, err error) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "My Projects")
	require.NoError(t, os.CopyFS(filepath.Join(dir, "mk"), os.DirFS(repo.Path(t, "mk"))))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "Makefile"), []byte(readText(t, "Makefile")+"\nrecipe:\n\t@"+recipe+"\n"), 0o600))
	cmd := exec.CommandContext(t.Context(), tool(t, "make", "apt: make"), append([]string{"--no-print-directory", "recipe"}, args...)...)
	cmd.Dir = dir
	out, err := cmd.Output()
	return filepath.Base(dir), string(out), err
}

func TestMakeOfMacOSStopsAtAFailure(t *testing.T) {
	_, out, err := runRecipe(t, "echo began; false | cat; echo went on", ".SHELLFLAGS=-c") // as in make 3.81
	require.Error(t, err)
	require.Equal(t, "began\n", out)
}

func TestMakeQuotesThePathOfTheClone(t *testing.T) {
	dir, out, err := runRecipe(t, "$(WITH_BINARY) printenv BELFRY_TEST_BINARY")
	require.NoError(t, err)
	require.Contains(t, out, dir+"/bin/belfry\n")

	quoted := regexp.MustCompile(`"[^"]*"|'[^']*'`)
	definition := regexp.MustCompile(`^(COVERAGE|KUBERNETES|INTEGRATIONS) [:?]=`)
	for name, text := range readAll(t, repo.Path(t, "mk")+"/*.mk") {
		for line := range strings.Lines(text) {
			if !definition.MatchString(line) {
				require.NotRegexp(t, `\$\((CURDIR|COVERAGE|KUBERNETES|INTEGRATIONS|abspath)[) ]`, quoted.ReplaceAllString(line, ""), "%s: %s", name, line)
			}
		}
	}
}

func TestGitForWindowsKeepsLineEnds(t *testing.T) {
	git, dir := tool(t, "git", "apt: git"), t.TempDir()
	const script = "#!/bin/sh\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, ".gitattributes"), []byte(readText(t, ".gitattributes")), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "start"), []byte(script), 0o600))
	for _, args := range []string{"init", "add .", "-c core.autocrlf=true checkout-index --prefix=windows/ start"} {
		cmd := exec.CommandContext(t.Context(), git, strings.Fields(args)...)
		cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir} // a hook would pass on its GIT_DIR
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	checkedOut, err := os.ReadFile(filepath.Join(dir, "windows", "start"))
	require.NoError(t, err)
	require.Equal(t, script, string(checkedOut))
}

func TestImagesDoNotKeepTheModesOfTheClone(t *testing.T) {
	onlyBuilds := regexp.MustCompile(`^.* AS (build|jars|packages|host|host-\w+)\n`)
	copies := 0
	for stage := range strings.SplitSeq(readText(t, "deploy/docker/Dockerfile"), "\nFROM ") {
		for _, line := range regexp.MustCompile(`(?m)^COPY .*`).FindAllString(stage, -1) {
			if !onlyBuilds.MatchString(stage) && !strings.Contains(line, "--from=") {
				require.Contains(t, line, "--chmod=755")
				copies++
			}
		}
	}
	require.Positive(t, copies)
}

func TestComposeMountsWorkWithSELinux(t *testing.T) {
	for _, file := range []string{"compose.yaml", "deploy/compose/compose.yaml", "deploy/compose/zookeeper.yaml"} {
		for line := range strings.Lines(readText(t, file)) {
			if strings.Contains(line, ":ro") && !strings.Contains(line, "/dev/null") {
				require.Contains(t, line, ":ro,z", file)
			}
		}
	}
}

// chartOfFlux returns a copy of a chart as Flux takes it from git: without links, and with a digest in its version.
func chartOfFlux(t *testing.T, name string) string {
	t.Helper()
	dir, tree := filepath.Join(t.TempDir(), name), os.DirFS(filepath.Join("helm", name))
	require.NoError(t, fs.WalkDir(tree, ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil, d.Type() == fs.ModeSymlink:
			return err
		case d.IsDir():
			return os.Mkdir(filepath.Join(dir, path), 0o700)
		}
		text, err := fs.ReadFile(tree, path)
		require.NoError(t, err)
		if path == "Chart.yaml" {
			text = regexp.MustCompile(`(?m)^version: \S+`).ReplaceAll(text, []byte("${0}+4fda46fd8c4e"))
		}
		return os.WriteFile(filepath.Join(dir, path), text, 0o600)
	}))
	return dir
}

func TestChartHasValidLabelsWithDigests(t *testing.T) {
	out, err := render(t, chartOfFlux(t, "belfry"), "--set-string", "image.tag=1.2.3@sha256:"+strings.Repeat("0", 64))
	require.NoError(t, err, out)
	require.Contains(t, out, `app.kubernetes.io/version: "1.2.3"`)
	for part := range strings.SplitSeq(out, "\n---\n") {
		var o struct {
			Metadata struct{ Labels map[string]string }
		}
		require.NoError(t, yaml.Unmarshal([]byte(part), &o), part)
		for _, value := range o.Metadata.Labels {
			require.Regexp(t, `^[A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?$`, value)
		}
	}
}

func TestChartsWithoutLinksOmitNothingSilently(t *testing.T) {
	for _, c := range [][2]string{{"kafka", "prometheusRule"}, {"belfry", "prometheusRule"}, {"belfry", "dashboards"}} {
		out, err := render(t, chartOfFlux(t, c[0]), "--set", "monitoring."+c[1]+"=true")
		require.Error(t, err, c)
		require.Contains(t, out, "Flux drops links")
	}
}
