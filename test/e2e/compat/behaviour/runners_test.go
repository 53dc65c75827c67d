package behaviour

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// folder says which test of this tree runs the files of a folder of the release.
type folder struct{ released, today, test string }

// folders maps the release's folders to this tree's. A folder that was divided gets a row for each part.
// A file then goes to the part that has a file of its name, or else to the first.
func folders() []folder {
	return []folder{
		{"internal/cli/testdata/script", "internal/cli/testdata/script", "TestScript"},
		{"internal/core/admission/testdata", "internal/core/admission/testdata", "TestDecide"},
		{"internal/core/claim/testdata/scenarios", "internal/core/claim/testdata/scenarios", "TestScenarios"},
		{"internal/core/importer/testdata/golden", "internal/core/importer/testdata/golden", "TestGolden"},
		{"internal/core/jobfile/testdata/golden", "internal/core/jobfile/testdata/golden", "TestGolden"},
		{"internal/core/ledger/testdata", "internal/core/ledger/testdata", "TestScenarios"},
		{"internal/core/lint/testdata", "internal/core/lint/testdata", "TestGolden"},
		{"internal/core/shard/testdata", "internal/core/shard/testdata", "TestScenarios"},
	}
}

// leftOut returns the scenario files and scripts that are not run.
func leftOut() []string {
	return []string{
		"internal/worker/executor/microvm/testdata/commands", // the arguments of VMMs, which users do not see
		"internal/cli/testdata/parity.txtar",                 // it compares a binary's answers with each other, not with a release's
	}
}

// runner gives files to the test of a folder.
type runner struct {
	folder

	// own has the content of this tree's files, by name.
	own map[string]string
	// testdata is the folder's path within its package.
	testdata string
	// binary is the package's test binary, which exists after the first call of build.
	binary string
	build  func() (output []byte, err error)
}

func newRunner(t *testing.T, f folder) *runner {
	t.Helper()
	dir := repo.Path(t, f.today)
	require.DirExists(t, dir, "if the folder has moved, change its row in folders")
	pkg, below, _ := strings.Cut(f.today, "/testdata")
	binary := filepath.Join(t.TempDir(), "runner.test")
	compile := exec.CommandContext(t.Context(), "go", "test", "-c", "-trimpath", "-vet=off", "-o", binary, repo.Path(t, pkg))
	return &runner{
		folder:   f,
		own:      readFiles(t, dir, func(string) bool { return true }),
		testdata: "testdata" + below,
		binary:   binary,
		build:    sync.OnceValues(compile.CombinedOutput),
	}
}

// chooseRunner returns the runner for a file of the release, from those of its folder.
func chooseRunner(t *testing.T, runners []*runner, name string) *runner {
	t.Helper()
	require.NotEmpty(t, runners, "add a row for the file's folder to folders")
	for _, r := range runners {
		if r.own[name] != "" {
			return r
		}
	}
	return runners[0]
}

// run gives the test one file, and reports whether it passes.
func (r *runner) run(t *testing.T, name, content string) (passed bool, output string) {
	t.Helper()
	out, err := r.build()
	require.NoError(t, err, "building the tests of %s:\n%s", r.today, out)

	// The prefix shows that a verdict is about this file, and not about the tree's own.
	content = strings.ReplaceAll(content, "testdata/"+name+":", "testdata/old-"+name+":") // a request's default ID is its place
	name = "old-" + name
	dir := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(dir, r.testdata), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, r.testdata, name), []byte(content), 0o600))

	cmd := exec.CommandContext(t.Context(), r.binary, "-test.v", "-test.timeout=10m", "-test.run=^"+r.test+"$")
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "UPDATE_SCRIPTS=", "DATADRIVEN_QUIET_LOG=true")
	out, err = cmd.CombinedOutput()
	output = string(out)

	subtest := r.test + "/" + strings.TrimSuffix(name, path.Ext(name))
	verdict := regexp.MustCompile(`--- (PASS|FAIL|SKIP): ` + regexp.QuoteMeta(subtest)).FindStringSubmatch(output)
	require.NotNil(t, verdict, "%s has not run the file (%v):\n%s", r.test, err, output)
	if verdict[1] == "SKIP" {
		t.Skip(output)
	}
	return err == nil, output
}
