package terminal

import (
	"strings"
	"unicode/utf8"
)

// Plain returns the text that a terminal would show for output, without styles. It
// leaves out control sequences, what a carriage return or a backspace has overwritten,
// and all hidden characters except tabs, line feeds and the joiners that scripts and
// emoji need. Invalid UTF-8 becomes U+FFFD.
func Plain(output string) string {
	if !strings.ContainsFunc(output, func(c rune) bool { return c == utf8.RuneError || !printable(c) }) {
		return output
	}
	var p parser
	shown := make([]byte, 0, len(output))
	line := 0 // where the last line of shown begins
	for _, c := range output {
		switch p.next(c, utf8.RuneLen(c)) {
		case newline:
			shown = append(shown, '\n')
			line = len(shown)
		case erase:
			shown = shown[:line]
		case overwrite:
			if !printable(c) {
				p.home = true
				continue
			}
			shown = utf8.AppendRune(shown[:line], c)
		case show:
			if c == '\b' {
				_, size := utf8.DecodeLastRune(shown[line:])
				shown = shown[:len(shown)-size]
			} else if printable(c) {
				shown = utf8.AppendRune(shown, c)
			}
		case skip, restyle:
		}
	}
	return string(shown)
}

func printable(c rune) bool {
	const nonJoiner, joiner = 0x200c, 0x200d
	return c >= ' ' && c <= '~' || c == '\n' || c == '\t' || c == nonJoiner || c == joiner || !hidden(c)
}
