package jobsource

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

func TestReadFiles(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"b.yaml", "a.cron", "c.crontab", "d.yml", ".hidden.yaml", "notes.txt"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(name), 0o600))
	}
	require.NoError(t, os.Mkdir(filepath.Join(dir, "sub.yaml"), 0o700))
	files, err := ReadFiles(t.Context(), TopLevel, dir+"/")
	require.NoError(t, err)
	var names []string
	for _, f := range files.Read {
		names = append(names, filepath.Base(f.Name))
		require.Equal(t, filepath.Base(f.Name), string(f.Data))
	}
	require.Equal(t, []string{"a.cron", "b.yaml", "c.crontab", "d.yml"}, names)

	files, err = ReadFiles(t.Context(), TopLevel, filepath.Join(dir, "notes.txt"))
	require.NoError(t, err, "a file that is named is read whatever it is called")
	require.Len(t, files.Read, 1)

	_, err = ReadFiles(t.Context(), TopLevel, filepath.Join(dir, "sub.yaml"))
	require.ErrorContains(t, err, "contains no job file")
	_, err = ReadFiles(t.Context(), TopLevel, filepath.Join(dir, "absent"))
	require.ErrorIs(t, err, os.ErrNotExist)
}

// TestReadFilesBeside checks that referenced files are returned once, and that
// missing ones are left for Parse to report.
func TestReadFilesBeside(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a.yaml":   "calendars: {a: [{ical: days.ics}, {ical: gone.ics}, {ical: sub}]}\njobs: []\n",
		"b.yaml":   "calendars: {b: [{ical: days.ics}]}\njobs: []\n",
		"days.ics": "BEGIN:VCALENDAR\nBEGIN:VEVENT\nDTSTART:20261225\nEND:VEVENT\nEND:VCALENDAR\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	require.NoError(t, os.Mkdir(filepath.Join(dir, "sub"), 0o700))
	files, err := ReadFiles(t.Context(), TopLevel, dir)
	require.NoError(t, err)
	require.Len(t, files.Read, 3)
	require.Equal(t, filepath.Join(dir, "days.ics"), files.Read[2].Name)
	require.True(t, files.Read[2].Beside)
	_, err = jobfile.Parse(files.Read)
	require.ErrorContains(t, err, "gone.ics does not exist or cannot be read")
	require.ErrorContains(t, err, "sub does not exist or cannot be read")
	require.NotContains(t, err.Error(), "days.ics")
}

// TestReadFilesRefuses covers files that would block or fill the memory, and
// the error messages.
func TestReadFilesRefuses(t *testing.T) {
	dir := t.TempDir()
	pipe, long, link := filepath.Join(dir, "pipe.yaml"), filepath.Join(dir, "long.yaml"), filepath.Join(dir, "link.yaml")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	require.NoError(t, os.WriteFile(long, nil, 0o600))
	require.NoError(t, os.Truncate(long, 700<<20))
	require.NoError(t, os.Symlink("/dev/zero", link))
	for path, want := range map[string]string{
		pipe: "pipe.yaml is a named pipe; only regular files are read",
		long: "long.yaml is too large: 700 MiB, and the limit is 16 MiB",
		link: "link.yaml is a device",
		dir:  "link.yaml is a device",
	} {
		_, err := ReadFiles(t.Context(), TopLevel, path)
		require.ErrorContains(t, err, want)
	}

	many := t.TempDir()
	for i := range 5 {
		path := filepath.Join(many, fmt.Sprintf("%d.yaml", i))
		require.NoError(t, os.WriteFile(path, []byte("jobs: []\n"), 0o600))
		require.NoError(t, os.Truncate(path, jobfile.MaxFile))
	}
	_, err := ReadFiles(t.Context(), TopLevel, many)
	require.ErrorContains(t, err, "4.yaml the files exceed 64 MiB")

	ended, end := context.WithCancel(t.Context())
	end()
	_, err = ReadFiles(ended, TopLevel, filepath.Join(many, "0.yaml"))
	require.ErrorIs(t, err, context.Canceled)

	target := filepath.Join(many, "link.yaml")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "real"), []byte("jobs: []\n"), 0o600))
	require.NoError(t, os.Symlink(filepath.Join(dir, "real"), target))
	files, err := ReadFiles(t.Context(), TopLevel, target)
	require.NoError(t, err, "a link to a regular file is read")
	require.Len(t, files.Read, 1)
}

// TestReadFilesBoundsTheirNumber checks that the limit applies before all names
// are in memory.
func TestReadFilesBoundsTheirNumber(t *testing.T) {
	dir := t.TempDir()
	first := filepath.Join(dir, "0.yaml")
	require.NoError(t, os.WriteFile(first, []byte("jobs: []\n"), 0o600))
	for i := range jobfile.MaxFiles {
		require.NoError(t, os.Symlink(first, filepath.Join(dir, fmt.Sprintf("l%d.yaml", i))))
	}
	_, err := ReadFiles(t.Context(), TopLevel, dir)
	require.ErrorContains(t, err, "more than the maximum of 20000 files")
}

func TestReadFilesNamesSkippedEntries(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a.YAML": "calendars: {a: [{ical: days.ics}, {ical: more/days.ics}]}\njobs: []\n", "b.json": `{"jobs": []}`, "cut.json": `{"jo`,
		"days.ics": "x", "more/days.ics": "x", ".git/config": "x", ".a.yaml.swp": "x", "given/c.yaml": "x",
		"package.json": `{"name": "x"}`, "a.yaml.bak": "x", "crontab": "x", ".hidden.yaml": "x", "team/c.yaml": "x",
	} {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	files, err := ReadFiles(t.Context(), TopLevel, dir, filepath.Join(dir, "given"))
	require.NoError(t, err)
	var read, skipped []string
	for _, f := range files.Read {
		if !f.Beside {
			read = append(read, filepath.Base(f.Name))
		}
	}
	for _, s := range files.Skipped {
		skipped = append(skipped, filepath.Base(s.Name))
	}
	require.Equal(t, []string{"a.YAML", "b.json", "cut.json", "c.yaml"}, read)
	require.Equal(t, []string{".hidden.yaml", "a.yaml.bak", "crontab", "package.json", "team"}, skipped)

	for i := range maxSkipped {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "given", fmt.Sprint(i, ".txt")), nil, 0o600))
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "given", "README"), nil, 0o600))
	files, err = ReadFiles(t.Context(), TopLevel, filepath.Join(dir, "given"))
	require.NoError(t, err)
	require.Len(t, files.Skipped, maxSkipped)
	require.Equal(t, 1, files.MoreSkipped)
}
