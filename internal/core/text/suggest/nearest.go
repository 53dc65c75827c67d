package suggest

import (
	"slices"
	"strings"
)

// Nearest returns the element of words that is most similar to word, or "" if
// more than a third of the letters differ.
func Nearest(word string, words []string) string {
	const longest = 64
	best, least := "", len(word)/3+1
	if len(word) > longest {
		return ""
	}
	for _, w := range words {
		if d := distance(strings.ToLower(word), strings.ToLower(w)); d < least {
			best, least = w, d
		}
	}
	return best
}

// distance returns how many letters must be inserted, deleted, replaced or
// swapped with their neighbour to turn a into b.
func distance(a, b string) int {
	before, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for k := range last {
		last[k] = k
	}
	for i := range len(a) {
		row[0] = i + 1
		for k := range len(b) {
			cost := 1
			if a[i] == b[k] {
				cost = 0
			}
			row[k+1] = min(last[k+1]+1, row[k]+1, last[k]+cost)
			if i > 0 && k > 0 && a[i] == b[k-1] && a[i-1] == b[k] {
				row[k+1] = min(row[k+1], before[k-1]+1)
			}
		}
		before, last, row = last, row, before
	}
	return last[len(b)]
}

// minStem is how many letters two words must begin with to have the same stem.
const minStem = 4

// DidYouMean returns a hint for an unknown word: the most similar of words, or
// those with its stem, or else all of them.
func DidYouMean(word string, words []string) string {
	return DidYouMeanOr(word, words, "expected one of "+strings.Join(words, ", "))
}

// DidYouMeanOr is like DidYouMean for words that are too many to list. If none is similar, it returns otherwise.
func DidYouMeanOr(word string, words []string, otherwise string) string {
	if w := Nearest(word, words); w != "" {
		return "did you mean " + w + "?"
	}
	if len(word) > minStem {
		stem := word[:len(word)-1]
		if like := slices.DeleteFunc(slices.Clone(words), func(w string) bool { return !strings.HasPrefix(w, stem) }); len(like) > 0 {
			return "did you mean " + strings.Join(like, " or ") + "?"
		}
	}
	return otherwise
}
