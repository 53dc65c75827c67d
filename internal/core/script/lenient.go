package script

import (
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// lenientParts returns the parts between "set +e" and a later "set -e", in which the script expects failures.
// A "set +e" alone does not count, because many scripts begin with it.
func lenientParts(file *syntax.File) (parts []span) {
	from := -1
	each(file, func(s *syntax.Stmt) {
		switch {
		case from < 0 && setsErrexit(s, "+"):
			from = spanOf(s).from
		case from >= 0 && setsErrexit(s, "-"):
			parts = append(parts, span{from, spanOf(s).from})
			from = -1
		}
	})
	return parts
}

// setsErrexit reports whether s is "set -e" in any spelling, or "set +e" if that is the sign.
func setsErrexit(s *syntax.Stmt, sign string) bool {
	if commandName(s) != "set" {
		return false
	}
	words := wordsOf(s)
	for i, word := range words {
		if word == "--" {
			break
		}
		byLetter := strings.HasPrefix(word, sign) && strings.Contains(word, "e")
		byName := word == "errexit" && strings.HasPrefix(words[i-1], sign)
		if byLetter || byName {
			return true
		}
	}
	return false
}

func (m *marker) isLenient(s *syntax.Stmt) bool { return isInside(s, m.lenient) }

// extendLenience makes the bodies of a function lenient if its call s is.
func (m *marker) extendLenience(s *syntax.Stmt, f *function) {
	if !m.isLenient(s) || m.isLenient(f.bodies[0]) {
		return
	}
	for _, body := range f.bodies {
		m.lenient = append(m.lenient, spanOf(body))
	}
	m.stale = append(m.stale, f)
}
