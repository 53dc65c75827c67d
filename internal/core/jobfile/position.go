package jobfile

import (
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// mark is the position of a job in its file, and the lints that the job
// silences.
type mark struct {
	file             string
	at               span
	places, defaults fieldSpans
	ignored          map[string]string
}

// Doubt is a field that is perhaps not read as its author
// meant it. Package lint decides whether to report it.
type Doubt struct {
	Field string
	Cause Cause
}

// Cause is the reason for a doubt.
type Cause uint8

// The causes.
const (
	CutAtComment Cause = iota // "# " follows a value without quotes
	CutAtHash                 // # and a word follow it, as in "build #5"
	CutAtPercent              // a crontab's command has a % without a backslash
	LostTab                   // a value without quotes has a tab, which the parser drops
	EmptyLimit                // a field that limits the job is empty, and takes back no default
)

// Doubts returns the doubts about a job.
func (s *Set) Doubts(j *job.Job) []Doubt { return s.doubts[j.Name] }

// Position is a part of a line. Line and Column count from 1, in characters.
// EndColumn is the column after the last character, or 0 if it is not known.
type Position struct {
	File                    string
	Line, Column, EndColumn int
}

// Position returns the position of a field of a job, or that of the job if the
// field was not written. offset and length select characters of the field's
// text; a length of 0 selects all. If the set does not come from ParseAll, only
// File is set.
func (s *Set) Position(j *job.Job, field string, offset, length int) Position {
	m, ok := s.marks[j.Name]
	if !ok {
		return Position{File: j.Source}
	}
	at := (&draft{at: m.at, places: m.places}).where(field)
	if at.verbatim && at.length > 0 && offset+length > 0 {
		at = at.part(offset, length)
	}
	p := Position{File: m.file, Line: at.line, Column: at.column}
	if at.length > 0 {
		p.EndColumn = at.column + at.length
	}
	return p
}

// Written reports whether a field is written in the job itself, not in the defaults.
func (s *Set) Written(j *job.Job, field string) bool {
	at, ok := s.marks[j.Name].places.of(field)
	shared, _ := s.marks[j.Name].defaults.of(field)
	return ok && at != shared
}

// Ignored returns the codes of the lints that the job silences, with their
// reasons. It does not check that these lints exist.
func (s *Set) Ignored(j *job.Job) map[string]string { return s.marks[j.Name].ignored }

// checkIgnored returns what is wrong with an entry of lint_ignore.
func checkIgnored(code, reason string) (message, hint string) {
	switch {
	case len(code) != len("BF000") || !strings.HasPrefix(code, "BF") || strings.Trim(code[2:], "0123456789") != "":
		return fmt.Sprintf("%q is not the code of a lint", code), "as belfry validate shows it, for example BF004"
	case strings.TrimSpace(reason) == "":
		return "has no reason", "after the code, write why the warning can be ignored"
	}
	return "", ""
}

func (r *reader) checkIgnored(d *draft, field string, n *node) {
	for _, code := range job.SortedKeys(d.ignored) {
		at := field + "." + code
		if d.broken[at] || d.broken[field] {
			continue
		}
		if message, hint := checkIgnored(code, d.ignored[code]); message != "" {
			place, ok := d.places.of(at)
			if !ok {
				place = r.source.at(n)
			}
			r.fail(d, place, at, message, hint)
		}
	}
}
