package jobs

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/job"
)

// Selector selects jobs by their names and labels. The zero value selects all.
type Selector struct {
	// Names are names or patterns (see MatchName), of which a job must match one.
	Names []string
	// Labels are those that a job must all have.
	Labels map[string]string
}

// Match reports whether j has all labels of the selector, and matches one of its names or patterns, if it has any.
func (s Selector) Match(j *job.Job) bool {
	for key, want := range s.Labels {
		if value, ok := j.Labels[key]; !ok || value != want {
			return false
		}
	}
	return s.MatchesName(j.Name)
}

// MatchesName reports whether a job's name matches one of the selector's names or patterns, if it
// has any. It ignores the labels, and so also works for deleted jobs.
func (s Selector) MatchesName(name string) bool {
	return len(s.Names) == 0 || slices.ContainsFunc(s.Names, func(pattern string) bool { return MatchName(pattern, name) })
}

// String describes s for a message, such as `"etl/*" with the label team=data`.
func (s Selector) String() string {
	var parts []string
	for _, name := range s.Names {
		parts = append(parts, fmt.Sprintf("%q", name))
	}
	names := strings.Join(parts, " or ")
	switch {
	case len(s.Labels) == 0:
		return names
	case names == "":
		return "the label " + phrase.Pairs(s.Labels)
	}
	return names + " with the label " + phrase.Pairs(s.Labels)
}

// Group describes the patterns and labels of s, for the pauses of the jobs that they select.
func (s Selector) Group() string {
	s.Names = slices.DeleteFunc(slices.Sorted(slices.Values(s.Names)), func(name string) bool { return !IsPattern(name) })
	return GroupName(s.String())
}

// IsPattern reports whether text contains *, ? or [, and so is a pattern. The name of a job never has these characters.
func IsPattern(text string) bool { return strings.ContainsAny(text, "*?[") }

// MatchName reports whether the name of a job matches a pattern, or equals it. Patterns are those
// of path.Match, except that * and ? also match a slash: "*" means all jobs, and "etl/*" a whole folder.
func MatchName(pattern, name string) bool {
	if !IsPattern(pattern) {
		return pattern == name
	}
	ok, _ := path.Match(strings.ReplaceAll(pattern, "/", "\x00"), strings.ReplaceAll(name, "/", "\x00")) // a malformed one matches nothing
	return ok
}

// Filter selects jobs.
type Filter struct {
	Cluster string // "" for all
	// Names, unless it is empty, has the only jobs to read. Those that do not exist are left out.
	Names []string
	// WithLinked adds at least the jobs that have needs or are needed to Names.
	WithLinked bool
	// Among and Mention only save work, so the caller must still check each job. Without Names, a reader may
	// leave out the jobs that Among does not select, and those whose definitions lack the text Mention.
	Among   Selector
	Mention string
}

// Matcher returns a function that reports quickly whether a name is among f.Names. It accepts
// every name if there are none, or if linked jobs are wanted too.
func (f Filter) Matcher() func(name string) bool {
	if len(f.Names) == 0 || f.WithLinked {
		return func(string) bool { return true }
	}
	named := make(map[string]bool, len(f.Names))
	for _, name := range f.Names {
		named[name] = true
	}
	return func(name string) bool { return named[name] }
}

// Filter returns the filter with which a reader finds at least the jobs that s selects. Plain names let
// it read only their shards. The caller must still check each job with Match.
func (s Selector) Filter() Filter {
	if len(s.Names) == 0 || slices.ContainsFunc(s.Names, IsPattern) {
		return Filter{Among: s}
	}
	return Filter{Names: s.Names}
}
