package jobsource

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

// maxSkipped limits how many skipped entries of folders are named.
const maxSkipped = 100

// Files is what ReadFiles has found.
type Files struct {
	// Read contains the job files, followed by the files that they refer to.
	Read []jobfile.File
	// Skipped contains the entries of folders that are not read, sorted by name. Of entries
	// that have no job file's ending it lists maxSkipped; MoreSkipped counts the others.
	Skipped     []Skipped
	MoreSkipped int

	// unreadable contains the job files that could not be read.
	unreadable job.Problems
}

// Skipped is an entry of a folder that is not read, with the reason.
type Skipped struct{ Name, Why string }

// Depth says how much of a folder is read.
type Depth bool

// The values of Depth.
const (
	TopLevel  Depth = false
	Recursive Depth = true
)

// ReadFiles reads the job files at paths. Of a folder it reads the job files down to depth,
// sorted by name. There may be at most jobfile.MaxFiles files, with jobfile.MaxFile bytes each and
// jobfile.MaxBytes in all.
func ReadFiles(ctx context.Context, depth Depth, paths ...string) (Files, error) {
	f, err := scanFiles(ctx, depth, paths...)
	if err == nil && len(f.unreadable) > 0 {
		err = fmt.Errorf("reading jobs: %s", f.unreadable[0].Message)
	}
	return f, err
}

// scanFiles reads the job files at paths like ReadFiles. But a file that cannot be read is only noted in the result, so
// that a Source can still apply the others.
func scanFiles(ctx context.Context, depth Depth, paths ...string) (Files, error) {
	var f Files
	names, err := f.list(paths, depth)
	if err != nil {
		return f, fmt.Errorf("reading jobs: %w", err)
	}
	named := func(name string) bool {
		return slices.ContainsFunc(paths, func(path string) bool { return filepath.Clean(path) == name })
	}
	left := int64(jobfile.MaxBytes)
	for _, name := range names {
		data, err := ReadFile(ctx, name, jobfile.MaxFile)
		left -= int64(len(data))
		switch {
		case ctx.Err() != nil:
			return f, fmt.Errorf("reading jobs: %w", ctx.Err())
		case left < 0: // the files have grown since they were listed
			return f, fmt.Errorf("reading jobs: %w", tooMuch(name))
		case err != nil:
			f.unreadable = append(f.unreadable, job.Problem{File: name, Message: err.Error()})
		case !named(name) && jobfile.IsOtherJSON(jobfile.File{Name: name, Data: data}):
			f.Skipped = append(f.Skipped, Skipped{name, `it has no key "jobs"`})
		default:
			f.Read = append(f.Read, jobfile.File{Name: name, Data: data})
		}
	}
	beside := ReadBeside(ctx, f.Read, left)
	f.Read = append(f.Read, beside...)
	f.Skipped = slices.DeleteFunc(f.Skipped, func(s Skipped) bool {
		return named(s.Name) || slices.ContainsFunc(beside, func(b jobfile.File) bool { return b.Name == s.Name || strings.HasPrefix(b.Name, s.Name+"/") })
	})
	slices.SortFunc(f.Skipped, func(a, b Skipped) int { return strings.Compare(a.Name, b.Name) })
	if len(f.Read)+len(f.unreadable) == 0 && len(paths) > 0 {
		return f, fmt.Errorf("reading jobs: %w", noJobFile(paths[0]))
	}
	return f, nil
}

// list returns the names of the job files at paths, and notes the skipped entries of folders in f. It checks the number
// and the size of the files before any is read, so that a wrong path cannot fill the memory.
func (f *Files) list(paths []string, depth Depth) ([]string, error) {
	var names []string
	for _, path := range paths {
		found, err := f.jobFilesAt(filepath.Clean(path), depth)
		if err != nil {
			return nil, err
		}
		names = append(names, found...)
		if len(names) > jobfile.MaxFiles {
			return nil, fmt.Errorf("with %s there are more than the maximum of %d files", path, jobfile.MaxFiles)
		}
	}
	if depth == Recursive { // one path may lie within another
		names = slices.Compact(slices.Sorted(slices.Values(names)))
	}
	var size int64
	for _, name := range names {
		if info, err := os.Stat(name); err == nil && info.Size() <= jobfile.MaxFile { // ReadFile refuses the others
			size += info.Size()
		}
		if size > jobfile.MaxBytes {
			return nil, tooMuch(name)
		}
	}
	return names, nil
}

// tooMuch returns the error for job files that are too large together. name is the one with which they pass the limit.
func tooMuch(name string) error {
	return fmt.Errorf("with %s the files exceed %s", name, mebibytes(jobfile.MaxBytes))
}

// noJobFile returns the error for a folder without job files, which lists the endings that count. An empty set is
// refused, because applying it would remove all jobs.
func noJobFile(folder string) error {
	return fmt.Errorf("folder %s contains no job file (%s)", folder, strings.Join(jobfile.FileEndings(), ", "))
}

// Locate makes the file names in the jobs' Source absolute before they are stored. Two projects may both have a
// jobs.yaml, and removing the jobs of one must not touch those of the other.
func Locate(jobs []job.Job) error { return MapSources(jobs, filepath.Abs) }

// MapSources replaces the file name in each job's Source by what sourceOf returns for it, which decides whose job it is
// when missing ones are pruned. It calls sourceOf once for each file.
func MapSources(jobs []job.Job, sourceOf func(file string) (string, error)) error {
	sources := map[string]string{}
	for i := range jobs {
		file := jobs[i].Source
		if _, known := sources[file]; !known {
			source, err := sourceOf(file)
			if err != nil {
				return fmt.Errorf("locating %s: %w", file, err)
			}
			sources[file] = source
		}
		jobs[i].Source = sources[file]
	}
	return nil
}

// ReadBeside reads the files that job files refer to, such as calendars, with at most left bytes in all. It leaves out
// files that cannot be read, because jobfile.Parse reports them with the position of the reference.
func ReadBeside(ctx context.Context, files []jobfile.File, left int64) []jobfile.File {
	var beside []jobfile.File
	for _, name := range jobfile.References(files) {
		if data, err := ReadFile(ctx, name, min(left, jobfile.MaxFile)); err == nil {
			left -= int64(len(data))
			beside = append(beside, jobfile.File{Name: name, Data: data, Beside: true})
		}
	}
	return beside
}
