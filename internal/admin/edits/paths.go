package edits

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// FromPaths returns a function that reports whether a job comes from one of the files or
// folders. It is meant for Changes.
func FromPaths(paths ...string) func(job.Job) bool {
	return func(j job.Job) bool {
		return slices.ContainsFunc(paths, func(path string) bool { return cameFrom(j.Source, path) })
	}
}

const belowSuffix = "/..."

// Below returns a path for FromPaths that stands for a folder with its subfolders.
func Below(folder string) string { return folder + belowSuffix }

// cameFrom reports whether source is path or a file that is read with it. Subfolders are
// only read with a path from Below, and hidden ones never.
func cameFrom(source, path string) bool {
	path = filepath.Clean(path)
	folder, recursive := strings.CutSuffix(path, belowSuffix)
	if recursive {
		return strings.HasPrefix(source, folder+"/") && !strings.Contains(source[len(folder):], "/.")
	}
	return source == path || source != "" && filepath.Dir(source) == path
}
