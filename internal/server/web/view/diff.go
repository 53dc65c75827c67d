package view

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// DiffLine is a line of a difference between two definitions.
type DiffLine struct {
	Class string // "add", "del" or empty
	Text  string
}

// maxDiffLines is the number of lines per text that Diff compares.
const maxDiffLines = 2000

// Diff compares two texts by the longest common subsequence of their lines.
func Diff(before, after string) []DiffLine {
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
	var out []DiffLine
	i, k := 0, 0
	for i < len(a) || k < len(b) {
		switch {
		case i < len(a) && k < len(b) && a[i] == b[k]:
			out = append(out, DiffLine{"", visible(a[i])})
			i, k = i+1, k+1
		case i < len(a) && (k == len(b) || common[i+1][k] >= common[i][k+1]):
			out = append(out, DiffLine{"del", visible(a[i])})
			i++
		default:
			out = append(out, DiffLine{"add", visible(b[k])})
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
		all = append(all[:maxDiffLines:maxDiffLines], fmt.Sprintf("… %s more", Counted(left, "line")))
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
