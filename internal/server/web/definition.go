package web

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// fieldHelp is a row of the editor's list of fields, from which editor.js completes.
type fieldHelp struct {
	Name, Help, Values, Default string

	Kind  string // "mapping" or "list" if the value usually begins on the next line
	Words string // the values to offer, with blanks between them
}

// Path returns the keys that lead to the field, with * for those that users choose.
func (f fieldHelp) Path() string { return strings.NewReplacer("[]", "", "NAME", "*").Replace(f.Name) }

// Fields returns the editor's list of fields.
func (b editBody) Fields() []fieldHelp {
	var rows []fieldHelp
	for _, f := range jobfile.FileFields() {
		rows = append(rows, b.helpOf(&f))
		if rows[len(rows)-1].Kind != "list" {
			continue
		}
		for part := range f.Parts().Fields {
			part.Name = f.Name + "[]." + part.Name
			rows = append(rows, b.helpOf(&part))
		}
	}
	return rows
}

func (b editBody) helpOf(f *job.Field) fieldHelp {
	plain := strings.NewReplacer("`", "").Replace
	row := fieldHelp{Name: f.Name, Help: plain(f.Help), Values: plain(f.ValuesText()), Default: plain(f.DefaultText()), Words: strings.Join(f.Words(), " ")}
	_, byName := f.Value.(*[]job.Calendar)
	switch kind := f.Elem().Kind(); {
	case byName:
	case f.Name == "cluster":
		row.Words = strings.Join(b.Clusters, " ")
	case f.Name == "notify[].to":
		row.Words = strings.Join(b.targets, " ")
	case kind == reflect.Bool:
		row.Words = "true false"
	case kind == reflect.Slice && f.Parts() != nil:
		row.Kind = "list"
	case kind == reflect.Map || f.Parts() != nil:
		row.Kind = "mapping"
	}
	return row
}

// diffLine is a line of a difference between two definitions.
type diffLine struct {
	Class string // "add", "del" or empty
	Text  string
}

// diffOf compares a version with the one before it.
func diffOf(definitions []history.Definition, version string) []diffLine {
	for i, d := range definitions {
		if d.Version != version || d.Removed {
			continue
		}
		before := ""
		if older := lastDefinition(definitions[i+1:]); older.Version != "" {
			before = jobfile.YAML(older.Job.Job)
		}
		return diffLines(before, jobfile.YAML(d.Job.Job))
	}
	return nil
}

// maxDiffLines is the number of lines per text that diffLines compares.
const maxDiffLines = 2000

// diffLines compares two texts by the longest common subsequence of their lines.
func diffLines(before, after string) []diffLine {
	a, b := lines(before), lines(after)
	common := make([][]int32, len(a)+1)
	for i := range common {
		common[i] = make([]int32, len(b)+1)
	}
	for i, line := range slices.Backward(a) {
		for k, other := range slices.Backward(b) {
			if line == other {
				common[i][k] = common[i+1][k+1] + 1
			} else {
				common[i][k] = max(common[i+1][k], common[i][k+1])
			}
		}
	}
	var out []diffLine
	i, k := 0, 0
	for i < len(a) || k < len(b) {
		switch {
		case i < len(a) && k < len(b) && a[i] == b[k]:
			out = append(out, diffLine{"", visible(a[i])})
			i, k = i+1, k+1
		case i < len(a) && (k == len(b) || common[i+1][k] >= common[i][k+1]):
			out = append(out, diffLine{"del", visible(a[i])})
			i++
		default:
			out = append(out, diffLine{"add", visible(b[k])})
			k++
		}
	}
	return out
}

func lines(text string) []string {
	if text == "" {
		return nil
	}
	all := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	if len(all) > maxDiffLines {
		left := len(all) - maxDiffLines
		all = append(all[:maxDiffLines:maxDiffLines], fmt.Sprintf("… %s more", counted(left, "line")))
	}
	return all
}

// visible replaces characters that are invisible or reorder text with their
// numbers.
func visible(text string) string {
	var b strings.Builder
	for _, r := range text {
		if r != '\t' && r != '\n' && unicode.Is(unicode.C, r) {
			fmt.Fprintf(&b, "\\u{%X}", r)
			continue
		}
		b.WriteRune(r)
	}
	return b.String()
}
