package terminal

import (
	"slices"
	"strings"
)

// ShellWords returns a command line from which a shell gets these words.
func ShellWords(words ...string) string {
	special := func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && !strings.ContainsRune("0123456789_-+=/.,:@%", r)
	}
	quoted := slices.Clone(words)
	for i, w := range words {
		if w == "" || strings.ContainsFunc(w, special) {
			quoted[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
	}
	return strings.Join(quoted, " ")
}
