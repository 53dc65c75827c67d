package redact

import (
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// escaping says which escapes a text has. Encoders disagree about which characters to escape
// and about the case of hexadecimal digits, so the text is decoded instead of the value encoded.
type escaping struct{ json, url bool }

// match returns the length of the spelling of value that text begins with, or 0. It reports
// in cut whether text ends before that is decided.
func (e escaping) match(text []byte, value string) (length int, cut bool) {
	var buffer [utf8.UTFMax]byte
	colours := 0
	for value != "" {
		rest := text[length:]
		if len(rest) == 0 {
			return 0, true
		}
		decoded, n := rest[:1], 1
		var r rune
		switch {
		case length > 0 && rest[0] == esc && value[0] != esc && colours < maxColours:
			decoded, n = nil, colourLength(rest)
			colours++
		case e.json && rest[0] == '\\':
			r, n = jsonEscape(rest)
			decoded = utf8.AppendRune(buffer[:0], r)
		case e.url && rest[0] == '%':
			r, n = hexEscape(rest, "%", 2)
			decoded = append(buffer[:0], byte(r))
		case e.url && rest[0] == '+' && value[0] == ' ':
			decoded = append(buffer[:0], ' ')
		}
		if n > len(rest) {
			return 0, true
		}
		if n == 0 || len(decoded) > len(value) || value[:len(decoded)] != string(decoded) {
			return 0, false
		}
		length, value = length+n, value[len(decoded):]
	}
	return length, false
}

// jsonEscape is like hexEscape for any escape of a JSON string.
func jsonEscape(text []byte) (r rune, n int) {
	if len(text) > 1 {
		if i := strings.IndexByte(`"\/bfnrt`, text[1]); i >= 0 {
			return rune("\"\\/\b\f\n\r\t"[i]), 2
		}
	}
	r, n = hexEscape(text, `\u`, 4)
	if n > len(text) || !utf16.IsSurrogate(r) {
		return r, n
	}
	low, more := hexEscape(text[n:], `\u`, 4)
	return utf16.DecodeRune(r, low), n + more
}

// hexEscape reads a prefix and that many hexadecimal digits. Their length n is 0 if text
// begins otherwise, and exceeds that of text if text ends within them.
func hexEscape(text []byte, prefix string, digits int) (r rune, n int) {
	n = len(prefix) + digits
	for i, c := range text[:min(n, len(text))] {
		if i < len(prefix) {
			if c != prefix[i] {
				return 0, 0
			}
			continue
		}
		digit := strings.IndexByte("0123456789abcdef0123456789ABCDEF", c)
		if digit < 0 {
			return 0, 0
		}
		r = r<<4 | rune(digit%16)
	}
	return r, n
}
