package phrase

import (
	"slices"
	"strings"
)

// maxSearchWords is how many words of a search count. Each is a condition of a query.
const maxSearchWords = 20

// SearchWords splits what a user has typed into a search box into words in lower case, of which
// it keeps the first 20. A text matches if it contains all of them.
func SearchWords(search string) []string {
	words := strings.Fields(strings.ToLower(search))
	return words[:min(len(words), maxSearchWords)]
}

// HasWords reports whether a text contains all words of a search, in any case and order. An empty search matches everything.
func HasWords(text, search string) bool {
	lacks := func(word string) bool { return !strings.Contains(strings.ToLower(text), word) }
	return !slices.ContainsFunc(SearchWords(search), lacks)
}
