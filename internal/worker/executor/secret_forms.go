package executor

import (
	"maps"
	"slices"
	"strings"
)

// minSecretForm is the length of the shortest value, or line of a value, that is recognised.
// Shorter ones occur everywhere by chance.
const minSecretForm = 4

// SecretForms returns how a secret may appear in output: whole, with other line ends, with its
// words joined as by an unquoted $VALUE, and line by line without the blanks around them.
func SecretForms(value string) []string {
	joined := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	lines := strings.FieldsFunc(value, func(r rune) bool { return r == '\r' || r == '\n' })
	all := []string{value, strings.Join(lines, "\n"), strings.Join(lines, "\r\n"), strings.ReplaceAll(value, "\n", " "), joined(value)}
	for _, line := range lines {
		all = append(all, strings.TrimSpace(line), joined(line))
	}
	return slices.DeleteFunc(all, func(form string) bool { return len(form) < minSecretForm })
}

// secretIn returns the first key of SecretValues whose value is in text, or "".
func (a *Attempt) secretIn(text string) string {
	for _, key := range slices.Sorted(maps.Keys(a.SecretValues)) {
		if slices.ContainsFunc(SecretForms(a.SecretValues[key]), func(form string) bool { return strings.Contains(text, form) }) {
			return key
		}
	}
	return ""
}
