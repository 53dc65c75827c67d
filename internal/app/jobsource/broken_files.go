package jobsource

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// maxFallbacks limits how often parseUsable parses the files again. Going back to the last good content of one file can
// break another, for example one that uses a calendar which only the new content defines.
const maxFallbacks = 3

// parseUsable parses the files so that a broken one does not block changes to the others. It returns their jobs, the
// files that it has used by name, and all problems.
//
// A broken file may define clusters, calendars and blackouts for the others, so it cannot simply be left out. It falls
// back to its content in good, the files that were last applied. used is nil if nothing can be applied: good is nil, or
// the problem shows in a file that has not changed.
func parseUsable(files *Files, good map[string]jobfile.File) (set jobfile.Set, used map[string]jobfile.File, problems job.Problems) {
	used = make(map[string]jobfile.File, len(files.Read))
	for _, f := range files.Read {
		used[f.Name] = f
	}
	problems = slices.Clone(files.unreadable)
	fallBack(used, good, files.unreadable)
	for range maxFallbacks + 1 {
		set, err := jobfile.Parse(byName(used))
		found, _ := errors.AsType[job.Problems](err)
		problems = append(problems, found...)
		switch {
		case len(problems) > 0 && good == nil:
			return jobfile.Set{}, nil, problems
		case err == nil:
			return set, used, problems
		case !fallBack(used, good, found):
			return jobfile.Set{}, nil, problems
		}
	}
	return jobfile.Set{}, nil, problems
}

// fallBack replaces each file in used that has a problem by its last applied content in good, or removes it if it is
// new. It reports whether that changed anything, and so whether parsing again can help.
func fallBack(used, good map[string]jobfile.File, problems job.Problems) (changed bool) {
	for _, p := range problems {
		is, there := used[p.File]
		was, known := good[p.File]
		changed = changed || there != known || !bytes.Equal(is.Data, was.Data)
		delete(used, p.File)
		if known {
			used[p.File] = was
		}
	}
	for name, f := range good {
		if _, there := used[name]; changed && f.Beside && !there { // the earlier content may refer to it
			used[name] = f
		}
	}
	return changed
}

// brokenFiles returns the status that heartbeats carry for job files with problems: the position of the first one in
// each file, for a limited number of files. partial says that the other files were applied.
func brokenFiles(paths []string, problems job.Problems, partial bool) member.JobFiles {
	status := member.JobFiles{Reason: member.FilesBroken, Partial: partial}
	listed := map[string]bool{}
	for _, p := range problems {
		switch {
		case listed[p.File]:
		case len(status.Errors) < member.MaxFileErrors:
			status.Errors = append(status.Errors, member.FileError{File: shortPath(NameWithin(paths, p.File)), Line: p.Line, Column: p.Column})
		default:
			status.More++
		}
		listed[p.File] = true
	}
	return status
}

// shortPath makes a path fit into a heartbeat: it cuts off the beginning of a long one, and replaces invalid UTF-8.
func shortPath(path string) string {
	const dots = "…"
	if len(path) > member.MaxFilePath {
		path = dots + path[len(path)-member.MaxFilePath+len(dots):]
	}
	return strings.ToValidUTF8(path, "?")
}
