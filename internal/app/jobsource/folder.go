package jobsource

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// folderWalk lists the job files of one folder.
type folderWalk struct {
	files *Files // gets the skipped entries
	depth Depth

	names      []string
	subfolders []string // all that were found, in the order in which they are read
}

// jobFilesAt returns the names of the job files at a path: the path itself if it is a file, or else those in that
// folder, sorted. A folder without any is an error. It stops listing soon after jobfile.MaxFiles.
func (f *Files) jobFilesAt(path string, depth Depth) ([]string, error) {
	info, err := os.Stat(path)
	if err != nil || !info.IsDir() {
		return []string{path}, err
	}
	w := folderWalk{files: f, depth: depth}
	if err := w.read(path); err != nil {
		return nil, err
	}
	if len(w.subfolders) > 0 {
		if err := w.readSubfolders(path); err != nil {
			return nil, err
		}
	}
	switch {
	case len(w.names) > 0:
		return slices.Sorted(slices.Values(w.names)), nil
	case slices.ContainsFunc(f.Skipped, func(e Skipped) bool { return e.Why == notRecursive }):
		return nil, fmt.Errorf("%w. Add --recursive to read its subfolders", noJobFile(path))
	}
	return nil, noJobFile(path)
}

// readSubfolders lists the job files in all folders below top, for --recursive. It follows links that stay within top,
// because each subfolder of a Kubernetes ConfigMap is one. No folder is read twice, so a loop of links ends.
func (w *folderWalk) readSubfolders(top string) error {
	root, err := resolve(top)
	if err != nil {
		return err
	}
	visited := map[string]bool{root: true}
	for i := 0; i < len(w.subfolders); i++ { //nolint:intrange // the list grows in the loop
		path := w.subfolders[i]
		if levelsBelow(top, path) > jobfile.MaxFolderDepth {
			return fmt.Errorf("%.200s… is more than the maximum of %d levels below %s. Move it up, or out of that folder", path, jobfile.MaxFolderDepth, top)
		}
		target, err := resolve(path)
		switch {
		case err != nil:
		case visited[target]:
		case !strings.HasPrefix(target, root+"/"):
			w.files.skip(path, "links to folders outside "+top+" are not followed")
		default:
			visited[target] = true
			err = w.read(path)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// levelsBelow returns how deep the folder path lies within top, for the limit on nesting. A direct subfolder has level
// 1.
func levelsBelow(top, path string) int {
	below, _ := filepath.Rel(top, path) // path begins with top
	return strings.Count(below, string(filepath.Separator)) + 1
}

// resolve returns the absolute path of a folder without any links, by which a walk tells where a link leads and whether
// it has been there.
func resolve(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(path)
}

// read sorts the entries of one folder into job files, subfolders to read later, and skipped entries. It stops early
// once there are too many job files.
func (w *folderWalk) read(path string) error {
	folder, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = folder.Close() }()
	const some = 1000 // limits the memory for a folder with many other files
	earlier := len(w.subfolders)
	for len(w.names) <= jobfile.MaxFiles {
		entries, err := folder.ReadDir(some)
		for _, e := range entries {
			w.add(filepath.Join(path, e.Name()), e)
		}
		if len(w.subfolders) > jobfile.MaxSubfolders {
			return fmt.Errorf("with %s there are more than the maximum of %d subfolders", path, jobfile.MaxSubfolders)
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
	}
	slices.Sort(w.subfolders[earlier:]) // all schedulers must choose the same of two names for a folder
	return nil
}

const notRecursive = "subfolders are not read without --recursive"

// add takes an entry of a folder as a job file or a subfolder, or notes why it is skipped. It does not mention entries
// that belong to tools, such as .git or the ..data of a ConfigMap.
func (w *folderWalk) add(path string, e fs.DirEntry) {
	hasEnding := jobfile.IsFileName(e.Name())
	hidden := strings.HasPrefix(e.Name(), ".")
	folder := isFolder(path, e)
	switch {
	case hidden && !hasEnding:
	case hidden:
		w.files.skip(path, "hidden files are not read")
	case folder && disk.IsDataFolder(path):
	case folder && e.Name() == "lost+found": // at the top of a volume, and only root can read it
	case folder && w.depth == Recursive:
		w.subfolders = append(w.subfolders, path)
	case folder:
		w.files.skip(path, notRecursive)
	case hasEnding:
		w.names = append(w.names, path)
	default:
		w.files.skip(path, "job files end in "+strings.Join(jobfile.FileEndings(), ", "))
	}
}

// isFolder reports whether an entry of a folder is to be treated as a subfolder. A link to a folder is, unless it is
// named like a job file.
func isFolder(path string, e fs.DirEntry) bool {
	if e.Type() != fs.ModeSymlink || jobfile.IsFileName(e.Name()) {
		return e.IsDir()
	}
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// skip notes that an entry of a folder is not read, and why, so that the user can be told. Beyond maxSkipped entries,
// it only counts.
func (f *Files) skip(path, why string) {
	if len(f.Skipped) >= maxSkipped {
		f.MoreSkipped++
		return
	}
	f.Skipped = append(f.Skipped, Skipped{path, why})
}

// Owned returns the patterns for edits.FromPaths that match the stored jobs whose files lie at these absolute paths,
// down to this depth. Only those jobs may be removed when they are missing from the files.
func (d Depth) Owned(paths []string) []string {
	owned := slices.Clone(paths)
	if d == Recursive {
		for _, path := range paths {
			owned = append(owned, edits.Below(path))
		}
	}
	return owned
}

// IsSkipped reports whether a stored job comes from a file or folder, entry, that was skipped. Such a job only seems to
// be missing, and must not be removed. entry and paths, the paths that were read, have the form of a job's Source.
func IsSkipped(j job.Job, entry string, paths []string) bool {
	if j.Source == entry {
		return true
	}
	// A file in a skipped folder is read all the same if one of the paths names it.
	return strings.HasPrefix(j.Source, entry+"/") && !edits.FromPaths(paths...)(j)
}

// NameWithin returns a short name for a job file that does not depend on where its folder is: its path relative to the
// nearest of paths that contains it, such as shop/jobs.yaml. For any other file, it returns the last element.
func NameWithin(paths []string, file string) string {
	var names []string
	for _, path := range paths {
		name, err := filepath.Rel(path, file)
		if err == nil && filepath.IsLocal(name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 || slices.Contains(names, ".") {
		return filepath.Base(file)
	}
	return slices.MinFunc(names, func(a, b string) int { return len(a) - len(b) })
}
