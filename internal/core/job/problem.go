package job

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
)

// Problem is an error in a job or a file. Line and Column count from 1, in
// characters. EndColumn is the column after the last wrong character, or 0 if
// it is not known. File and the positions are empty if the job does not come
// from a file. Field is the path inside the job ("catch_up.policy",
// "command[2]"), or empty if the problem is not in one field.
type Problem struct {
	File      string
	Line      int
	Column    int
	EndColumn int
	Field     string
	Message   string
	Hint      string
}

// String returns "file:line:column: field: message (hint)", without empty
// parts.
func (p Problem) String() string {
	var b strings.Builder
	if p.File != "" {
		b.WriteString(p.File)
		if p.Line > 0 {
			fmt.Fprintf(&b, ":%d:%d", p.Line, p.Column)
		}
		b.WriteString(": ")
	}
	if p.Field != "" {
		b.WriteString(p.Field + ": ")
	}
	b.WriteString(p.Message)
	if p.Hint != "" {
		b.WriteString(" (" + p.Hint + ")")
	}
	return b.String()
}

// Problems is a list of problems, sorted by file and position.
type Problems []Problem

// Error returns the problems, one per line.
func (ps Problems) Error() string {
	lines := make([]string, len(ps))
	for i, p := range ps {
		lines[i] = p.String()
	}
	return strings.Join(lines, "\n")
}

// Sort sorts the problems by file and position.
func (ps Problems) Sort() {
	slices.SortFunc(ps, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line),
			cmp.Compare(a.Column, b.Column), cmp.Compare(a.Field, b.Field),
			cmp.Compare(a.Message, b.Message), cmp.Compare(a.Hint, b.Hint))
	})
}

// Quote returns a wrong value for a message: in quotes if it is a short word or
// begins like a number, and otherwise only its kind.
func Quote(text string) string {
	const longest = 32
	numeric := strings.IndexAny(strings.TrimLeft(text, "+-."), "0123456789") == 0
	if len(text) <= longest && (numeric || yamlfile.IsName(text)) {
		return strconv.Quote(text)
	}
	return "other text"
}
