package behaviour

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const differencesFile = "differences.txt"

// edit replaces whole lines at one place in a file of the release.
type edit struct {
	line          int // in differencesFile
	before, after string
	kind          string // the first word of its entry
}

// parseDifferences returns the edits by the path of their file. differencesFile describes the format.
func parseDifferences(text string) (map[string][]*edit, error) {
	isReason := regexp.MustCompile(`^(corrected|addition|prose|race): \S`).MatchString
	edits := map[string][]*edit{}
	var hasReason bool
	var kind string
	var current *edit
	for i, line := range strings.Split(text, "\n") {
		path, isPath := strings.CutPrefix(line, "@ ")
		switch {
		case strings.HasPrefix(line, "#"):
		case line == "":
			hasReason, current = false, nil
		case isReason(line):
			hasReason, current = true, nil
			kind, _, _ = strings.Cut(line, ":")
		case !hasReason:
			return nil, errorAt(i+1, `start the entry with "corrected:", "addition:", "prose:" or "race:" and the reason`)
		case isPath:
			current = &edit{line: i + 1, kind: kind}
			edits[path] = append(edits[path], current)
		case current == nil:
			return nil, errorAt(i+1, `start the edit with "@" and the path of its file`)
		case line[0] == '-':
			current.before += line[1:] + "\n"
		case line[0] == '+':
			current.after += line[1:] + "\n"
		case line[0] == ' ':
			current.before += line[1:] + "\n"
			current.after += line[1:] + "\n"
		default:
			return nil, errorAt(i+1, `start the line with "-", "+" or a space`)
		}
	}
	return edits, nil
}

// applyEdits returns the edited text. Each edit must fit exactly one place.
func applyEdits(text string, edits []*edit) (string, error) {
	// With a newline before both, an edit can only match from the start of a line.
	text = "\n" + text
	for _, e := range edits {
		before, after := "\n"+e.before, "\n"+e.after
		first, last := strings.Index(text, before), strings.LastIndex(text, before)
		if first < 0 {
			return "", errorAt(e.line, "the release's file does not have these lines")
		}
		if first != last {
			return "", errorAt(e.line, "the edit fits several places; add unchanged lines")
		}
		text = strings.Replace(text, before, after, 1)
	}
	return text[1:], nil
}

// groupEdits returns the groups of edits that must each be needed. Checking a group takes one run of
// the file, so its many edits of prose are one group. Every other edit is a group of its own.
func groupEdits(edits []*edit) [][]*edit {
	var groups [][]*edit
	var prose []*edit
	for _, e := range edits {
		switch e.kind {
		case "race": // the file usually passes without it
		case "prose":
			prose = append(prose, e)
		default:
			groups = append(groups, []*edit{e})
		}
	}
	if len(prose) > 0 {
		groups = append(groups, prose)
	}
	return groups
}

func errorAt(line int, problem string) error {
	return fmt.Errorf("%s:%d: %s", differencesFile, line, problem)
}

func TestOnlyProseIsGrouped(t *testing.T) {
	edits, err := parseDifferences("prose: why\n@ file\n-a\n\ncorrected: why\n@ file\n-b\n@ file\n-c\n\nprose: why\n@ file\n-d")
	require.NoError(t, err)
	e := edits["file"]
	require.Equal(t, [][]*edit{{e[1]}, {e[2]}, {e[0], e[3]}}, groupEdits(e))
}

func TestEdits(t *testing.T) {
	const released = "run a\nok\nok\nrun b\nok\n"
	const entry = "prose: why\n@ file\n"
	edited := func(differences string) (string, error) {
		edits, err := parseDifferences(differences)
		if err != nil {
			return "", err
		}
		return applyEdits(released, edits["file"])
	}
	for differences, want := range map[string]string{
		"# nothing\n":                      released,
		entry + " run b\n-ok\n+done":       "run a\nok\nok\nrun b\ndone\n",
		entry + "-run a\n@ file\n-run b\n": "ok\nok\nok\n",
	} {
		got, err := edited(differences)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	for differences, want := range map[string]string{
		"@ file":                   ":1: start the entry",
		"prose: ":                  ":1: start the entry",
		"better: why":              ":1: start the entry",
		entry + "-run a\n\n@ file": ":5: start the entry",
		"prose: why\n-ok":          ":2: start the edit",
		entry + "ok":               ":3: start the line",
		entry + "-a":               ":2: the release's file does not have",
		entry + "-ok":              ":2: the edit fits several",
		entry + "+skip":            ":2: the edit fits several",
	} {
		_, err := edited(differences)
		require.ErrorContains(t, err, want, differences)
	}
}
