package behaviour

import (
	"flag"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/e2e/compat"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

func TestMain(m *testing.M) {
	flag.Bool("all", false, "also run the files that equal this tree's own")
	os.Exit(m.Run())
}

// TestLastRelease runs the scenario files and scripts of the last release on this tree's code.
func TestLastRelease(t *testing.T) {
	repo.Slow(t, "it builds and runs the tests of other packages")
	files := releasedFiles(t)
	edits := listedEdits(t, files)
	runners := map[string][]*runner{}
	for _, f := range folders() {
		runners[f.released] = append(runners[f.released], newRunner(t, f))
	}
	for file, content := range files {
		t.Run(file, func(t *testing.T) {
			t.Parallel()
			name := path.Base(file)
			r := chooseRunner(t, runners[path.Dir(file)], name)
			r.requireNoOtherDifference(t, name, content, edits[file])
			r.requireEachEditNeeded(t, name, content, edits[file])
		})
	}
}

// requireNoOtherDifference requires that a file of the release passes with its edits.
func (r *runner) requireNoOtherDifference(t *testing.T, name, content string, edits []*edit) {
	t.Helper()
	edited, err := applyEdits(content, edits)
	require.NoError(t, err)
	testedByItsPackage := edited == r.own[name]
	runAll := flag.Lookup("all").Value.String() == "true"
	if testedByItsPackage && !runAll {
		return
	}
	passed, output := r.run(t, name, edited)
	if !passed {
		t.Fatalf("%s\nThis differs from release %s. Restore its behaviour, or list the difference in %s.", output, compat.Latest().Commit, differencesFile)
	}
}

// requireEachEditNeeded requires that a file of the release fails if any one group of its edits is left out.
func (r *runner) requireEachEditNeeded(t *testing.T, name, content string, edits []*edit) {
	t.Helper()
	for _, group := range groupEdits(edits) {
		others := slices.DeleteFunc(slices.Clone(edits), func(e *edit) bool { return slices.Contains(group, e) })
		edited, err := applyEdits(content, others)
		require.NoError(t, err)
		passed, _ := r.run(t, name, edited)
		if passed {
			t.Error(errorAt(group[0].line, "the file passes without this edit; remove it"))
		}
	}
}

// releasedFiles returns the scenario files and scripts of the last release, by path.
func releasedFiles(t *testing.T) map[string]string {
	t.Helper()
	files := readFiles(t, compat.Latest().Source(t), func(file string) bool { return strings.Contains(file, "/testdata/") })
	maps.DeleteFunc(files, func(file, content string) bool {
		isScript := path.Ext(file) == ".txtar"
		isScenario := strings.Contains(content, "\n----\n")
		return !isScript && !isScenario
	})
	for _, file := range leftOut() {
		delete(files, file)
	}
	require.NotEmpty(t, files)
	return files
}

// listedEdits reads differencesFile, which may only name the given files.
func listedEdits(t *testing.T, files map[string]string) map[string][]*edit {
	t.Helper()
	text, err := os.ReadFile(differencesFile)
	require.NoError(t, err)
	edits, err := parseDifferences(string(text))
	require.NoError(t, err)
	for file, ofFile := range edits {
		if files[file] == "" {
			t.Error(errorAt(ofFile[0].line, "the release has no such scenario file or script"))
		}
	}
	return edits
}

// readFiles returns the content of the wanted files below dir, by their paths from there.
func readFiles(t *testing.T, dir string, wanted func(file string) bool) map[string]string {
	t.Helper()
	tree := os.DirFS(dir)
	files := map[string]string{}
	require.NoError(t, fs.WalkDir(tree, ".", func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() || !wanted(file) {
			return nil
		}
		content, err := fs.ReadFile(tree, file)
		files[file] = string(content)
		return err
	}))
	return files
}
