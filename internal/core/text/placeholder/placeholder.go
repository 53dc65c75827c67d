package placeholder

import (
	"iter"
	"strings"
)

const (
	initials  = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_"
	nameChars = initials + "0123456789.-/"
)

// Lookup returns the value of a name, and whether it knows the name.
type Lookup func(name string) (value string, known bool)

// All yields the offset and the name of each {name} in text.
func All(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for at := range len(text) {
			if text[at] != '{' {
				continue
			}
			rest := strings.TrimLeft(text[at+1:], nameChars)
			name := text[at+1 : len(text)-len(rest)]
			if strings.IndexAny(name, initials) != 0 || !strings.HasPrefix(rest, "}") {
				continue
			}
			if !yield(at, name) {
				return
			}
		}
	}
}

// Count returns the number of placeholders in text.
func Count(text string) (n int) {
	for range All(text) {
		n++
	}
	return n
}

// Fill replaces each placeholder whose name is known by its encoded value.
func Fill(text string, lookup Lookup, encode Encoding) string {
	var filled strings.Builder
	done := 0
	for at, name := range All(text) {
		value, known := lookup(name)
		if !known {
			continue
		}
		filled.WriteString(text[done:at])
		filled.WriteString(encode(value))
		done = at + len(name) + len("{}")
	}
	return filled.String() + text[done:]
}
