package redact

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
)

const (
	placeholder = "***"
	// MinLength is the length of the shortest value, or line of a value, that is recognised.
	// Shorter ones occur everywhere by chance.
	MinLength = 4
)

// Secrets recognises some values. It is safe for concurrent use.
type Secrets struct {
	forms []string
	// begins holds the bytes with which a value may begin, in any spelling.
	begins [256]bool
}

// New returns the Secrets with these values.
func New(values ...string) *Secrets {
	s := &Secrets{}
	for _, value := range values {
		s.forms = append(s.forms, forms(value)...)
	}
	slices.Sort(s.forms)
	s.forms = slices.Compact(s.forms)
	s.begins['\\'], s.begins['%'] = true, true
	for _, form := range s.forms {
		s.begins[form[0]] = true
	}
	return s
}

// forms returns how a secret may appear in output: whole, with other line ends, with its
// words joined as by an unquoted $VALUE, and line by line without the blanks around them.
func forms(value string) []string {
	joined := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	lines := strings.FieldsFunc(value, func(r rune) bool { return r == '\r' || r == '\n' })
	all := []string{value, strings.Join(lines, "\n"), strings.Join(lines, "\r\n"), strings.ReplaceAll(value, "\n", " "), joined(value)}
	for _, line := range lines {
		all = append(all, strings.TrimSpace(line), joined(line))
	}
	if len(value) >= MinLength {
		all = append(all, escaped(value)...)
	}
	return slices.DeleteFunc(all, func(form string) bool { return len(form) < MinLength })
}

// escaped returns value as the usual encoders write it. match decodes one layer more, so it finds JSON
// within JSON, and a URL within a URL.
func escaped(value string) []string {
	inner := func(quoted string) string { return quoted[1 : len(quoted)-1] }
	ascii, query := inner(strconv.QuoteToASCII(value)), url.QueryEscape(value)
	component := strings.ReplaceAll(query, "+", "%20")
	return []string{inner(strconv.Quote(value)), ascii, strings.ReplaceAll(ascii, "/", `\/`), query, component, strings.ReplaceAll(component, "%2F", "/")}
}

// Mask returns text with *** in place of the values.
func (s *Secrets) Mask(text string) string {
	masked, _ := s.MaskPart([]byte(text), false)
	return string(masked)
}

// In reports whether text holds one of the values.
func (s *Secrets) In(text string) bool { return s.Mask(text) != text }

// MaskPart is like Mask for a part of a stream. If more may follow, it stops before an end
// that could become a value, or a longer one, and returns that end in rest.
func (s *Secrets) MaskPart(text []byte, more bool) (masked, rest []byte) {
	masked = make([]byte, 0, len(text))
	for len(text) > 0 {
		length, open := 0, false
		if s.begins[text[0]] {
			length, open = s.match(text)
		}
		switch {
		case open && more:
			return masked, text
		case length > 0:
			masked, text = append(masked, placeholder...), text[length:]
		default:
			masked, text = append(masked, text[0]), text[1:]
		}
	}
	return masked, nil
}

// match returns the length of the longest value that text begins with, or 0. It reports
// in open whether text ends within one.
func (s *Secrets) match(text []byte) (length int, open bool) {
	for _, form := range s.forms {
		if c := text[0]; c != form[0] && c != '\\' && c != '%' {
			continue
		}
		// A value may itself contain \ or %, so each is read both as an escape and as itself.
		for _, e := range [...]escaping{{}, {json: true}, {url: true}, {json: true, url: true}} {
			n, cut := e.match(text, form)
			length, open = max(length, n), open || cut
		}
	}
	return length, open
}
