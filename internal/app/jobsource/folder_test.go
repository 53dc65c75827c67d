package jobsource

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

// TestLinksToFolders reads the layout of a ConfigMap, through a link like that of git-sync.
func TestLinksToFolders(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"v1/..data/shop", "v1/.git", "v1/lost+found", "elsewhere"} {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, name), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name, "jobs.yaml"), []byte("jobs: []\n"), 0o600))
	}
	for link, target := range map[string]string{"current": "v1", "v1/shop": "..data/shop", "v1/twice": "shop", "v1/loop": ".", "v1/out": "../elsewhere"} {
		require.NoError(t, os.Symlink(target, filepath.Join(dir, link)))
	}
	top := filepath.Join(dir, "current")
	files, err := ReadFiles(t.Context(), Recursive, top)
	require.NoError(t, err)
	require.Len(t, files.Read, 1)
	require.Equal(t, top+"/shop/jobs.yaml", files.Read[0].Name)
	require.Equal(t, []Skipped{{top + "/out", "links to folders outside " + top + " are not followed"}}, files.Skipped)
}

func TestTooManySubfolders(t *testing.T) {
	dir := t.TempDir()
	for i := range jobfile.MaxSubfolders {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, "all", strconv.Itoa(i)), 0o700))
	}
	_, err := ReadFiles(t.Context(), Recursive, dir)
	require.ErrorContains(t, err, "more than the maximum of 5000 subfolders")
}

func TestTooDeepSubfolders(t *testing.T) {
	dir := t.TempDir()
	deepest := filepath.Join(dir, strings.Repeat("d/", jobfile.MaxFolderDepth))
	require.NoError(t, os.MkdirAll(deepest, 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(deepest, "jobs.yaml"), nil, 0o600))
	_, err := ReadFiles(t.Context(), Recursive, dir)
	require.NoError(t, err)

	require.NoError(t, os.Mkdir(filepath.Join(deepest, "d"), 0o700))
	_, err = ReadFiles(t.Context(), Recursive, dir)
	require.ErrorContains(t, err, "more than the maximum of 100 levels below "+dir)
}

func TestWatchedSubfolders(t *testing.T) {
	f := newFolder(t)
	f.source.depth = Recursive
	for _, name := range []string{"shop", "data"} {
		require.NoError(t, os.Mkdir(filepath.Join(f.dir, name), 0o700))
	}
	const a, b = "jobs: [{name: a, command: x}]", `{"jobs": [{"name": "b", "command": "x"}]}`
	f.write("jobs.yaml", a, "data/jobs.json", b, "shop/jobs.json", "{}")

	f.write("jobs.yaml", "", "shop/jobs.yaml", a)
	require.Equal(t, f.dir+"/shop/jobs.yaml", current(t, f.topics)["a"].Job.Source)
	require.Equal(t, 3, records(t, f.topics), "a job that moves is not deleted on the way")

	f.write("shop/jobs.yaml", "jobs: [")
	require.Equal(t, "shop/jobs.yaml", f.source.status.Problem().Errors[0].File)

	require.NoError(t, os.RemoveAll(filepath.Join(f.dir, "data")))
	f.write("shop/jobs.yaml", a)
	require.NotContains(t, current(t, f.topics), "b", "a skipped file of the same name in another folder does not keep it")

	f.source, _ = newSource(t, f.topics, f.dir)
	f.write("jobs.yaml", "jobs: []")
	require.Contains(t, current(t, f.topics), "a", "a start without the flag leaves the jobs of subfolders alone")
}
