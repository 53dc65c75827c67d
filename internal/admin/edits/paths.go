package edits

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// FromPaths returns a function that reports whether a job was applied from one of the files or
// folders. With Diff, it prunes the jobs that those no longer have.
func FromPaths(paths ...string) func(job.Job) bool {
	return func(j job.Job) bool {
		return slices.ContainsFunc(paths, func(path string) bool { return cameFrom(j.Source, path) })
	}
}

// belowSuffix ends a path that stands for a folder with its subfolders.
const belowSuffix = "/..."

// Below returns the path for FromPaths that stands for a folder with all its subfolders.
func Below(folder string) string { return folder + belowSuffix }

// cameFrom reports whether a job's source file is path, or is read when path is applied.
// Subfolders are only read with a path from Below, and hidden ones never.
func cameFrom(source, path string) bool {
	path = filepath.Clean(path)
	folder, recursive := strings.CutSuffix(path, belowSuffix)
	if recursive {
		return strings.HasPrefix(source, folder+"/") && !strings.Contains(source[len(folder):], "/.")
	}
	return source == path || source != "" && filepath.Dir(source) == path
}
