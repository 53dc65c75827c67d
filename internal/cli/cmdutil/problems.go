package cmdutil

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/client"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/lint"
)

// ProblemsError prints all problems in job files, one per line.
type ProblemsError struct{ Problems job.Problems }

func (e *ProblemsError) Error() string {
	noun := "problems"
	if len(e.Problems) == 1 {
		noun = "problem"
	}
	return fmt.Sprintf("%d %s in the job files\n%v", len(e.Problems), noun, e.Problems)
}

func (e *ProblemsError) Unwrap() error { return e.Problems }

// AsProblems returns the problems of job files that err contains.
func AsProblems(err error) (job.Problems, bool) {
	var problems job.Problems
	ok := errors.As(err, &problems)
	return problems, ok
}

// PlaceProblems returns an error about the jobs of files with the positions of its problems. It returns
// err itself if they have none.
func PlaceProblems(err error, files []jobfile.File) error {
	var problems job.Problems
	if invalid, ok := errors.AsType[*change.InvalidError](err); ok {
		problems = slices.Clone(invalid.Problems)
	} else if refused, ok := errors.AsType[*client.ProblemError](err); ok {
		for _, e := range refused.Errors {
			field := strings.TrimPrefix(strings.TrimPrefix(e.Location, "body"), ".")
			problems = append(problems, job.Problem{Field: field, Message: e.Message})
		}
	}
	if len(problems) == 0 {
		return err
	}
	set, _ := jobfile.ParseAll(files) // they are valid
	for i := range problems {
		problems[i] = set.Place(problems[i])
	}
	if !slices.ContainsFunc(problems, func(p job.Problem) bool { return p.File != "" }) {
		return err
	}
	return &ProblemsError{problems}
}

// FindingAnswer is the answer of validate about a problem or a finding. Its
// fields have the names that editors use.
type FindingAnswer struct {
	File      string        `json:"file"`
	Line      int           `json:"line"`
	Column    int           `json:"column"`
	EndColumn int           `json:"endColumn"`
	Code      lint.Code     `json:"code"`
	Severity  lint.Severity `json:"severity"`
	Job       string        `json:"job,omitempty"`
	Field     string        `json:"field,omitempty"`
	Message   string        `json:"message"`
	Hint      string        `json:"hint"`
}

// AnswersOf returns the problems, followed by the findings of the lints. If the
// end of a position is not known, it is the same as the beginning.
func AnswersOf(problems job.Problems, findings []lint.Finding) []FindingAnswer {
	answers := make([]FindingAnswer, 0, len(problems)+len(findings))
	for _, p := range problems {
		answers = append(answers, FindingAnswer{
			File: p.File, Line: p.Line, Column: p.Column, EndColumn: max(p.EndColumn, p.Column),
			Code: lint.Invalid, Severity: lint.Error, Field: p.Field, Message: p.Message, Hint: p.Hint,
		})
	}
	for _, f := range findings {
		answers = append(answers, FindingAnswer{
			File: f.File, Line: f.Line, Column: f.Column, EndColumn: max(f.EndColumn, f.Column),
			Code: f.Code, Severity: f.Severity, Job: f.Job, Field: f.Field, Message: f.Message, Hint: f.Hint,
		})
	}
	return answers
}

// String returns a line in the format of compiler errors, which editors
// understand.
func (a FindingAnswer) String() string {
	var b strings.Builder
	b.WriteString(a.File)
	if a.Line > 0 {
		fmt.Fprintf(&b, ":%d:%d", a.Line, a.Column)
	}
	fmt.Fprintf(&b, ": %s", a.Severity)
	if a.Code != lint.Invalid {
		fmt.Fprintf(&b, " %s", a.Code)
	}
	b.WriteString(": ")
	if a.Code == lint.Invalid && a.Field != "" {
		b.WriteString(a.Field + ": ")
	}
	b.WriteString(a.Message)
	if a.Hint != "" {
		b.WriteString(" (" + a.Hint + ")")
	}
	return b.String()
}
