package phrase

import (
	"slices"
	"strings"
)

// maxSearchWords is how many words of a search count. Each is a condition of a query.
const maxSearchWords = 20

// SearchWords returns the words of a search in lower case. A text matches if it contains all of them.
func SearchWords(search string) []string {
	words := strings.Fields(strings.ToLower(search))
	return words[:min(len(words), maxSearchWords)]
}

// HasWords reports whether a text matches a search.
func HasWords(text, search string) bool {
	lacks := func(word string) bool { return !strings.Contains(strings.ToLower(text), word) }
	return !slices.ContainsFunc(SearchWords(search), lacks)
}
