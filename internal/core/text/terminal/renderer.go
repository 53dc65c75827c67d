package terminal

import (
	"fmt"
	"html"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxLine is the maximum number of bytes of output in one line of a page.
const MaxLine = 8 << 10

// Line is one line of a page.
type Line struct {
	// HTML contains escaped text and spans with classes.
	HTML string
	// Continues means that the previous line was too long and that this is its
	// rest.
	Continues bool
}

// Renderer renders one output stream of a command. The zero Renderer is ready
// for use.
type Renderer struct {
	style style // what the next character will look like
	open  style // what the span that is open looks like

	line      strings.Builder
	size      int // bytes of output in line
	continues bool

	parser parser
	rest   []byte // the beginning of a character
}

// Write receives the next bytes. It returns the lines that ended in them.
func (r *Renderer) Write(data []byte) []Line {
	if len(r.rest) > 0 {
		data = append(r.rest, data...)
		r.rest = nil
	}
	var lines []Line
	for len(data) > 0 {
		if !utf8.FullRune(data) {
			r.rest = append([]byte(nil), data...)
			break
		}
		c, size := utf8.DecodeRune(data)
		switch r.parser.next(c, size) {
		case newline:
			lines = append(lines, r.end())
			r.continues = false
		case overwrite:
			r.restart()
			lines = r.character(lines, c, data[:size])
		case show:
			lines = r.character(lines, c, data[:size])
		case erase:
			r.restart()
		case restyle:
			r.style.set(string(r.parser.sequence))
		case skip:
		}
		data = data[size:]
	}
	return lines
}

// Flush returns the last line if it has no end yet, and otherwise false. The
// next output begins a new line.
func (r *Renderer) Flush() (Line, bool) {
	for _, b := range r.rest {
		r.sign(fmt.Sprintf(`\x%02X`, b), 1)
	}
	r.rest, r.parser = nil, parser{}
	if r.size == 0 {
		return Line{}, false
	}
	l := r.end()
	r.continues = false
	return l, true
}

// Unfinished returns the line that has no line break yet, if there is one. Unlike Flush, it lets that line continue.
func (r *Renderer) Unfinished() (Line, bool) {
	l := Line{HTML: r.line.String(), Continues: r.continues}
	if r.open != (style{}) {
		l.HTML += "</span>"
	}
	return l, r.size > 0
}

// character handles a character outside of any sequence.
func (r *Renderer) character(lines []Line, c rune, raw []byte) []Line {
	switch {
	case needsNoEscape(c):
		r.plain(string(raw), 1)
	case c == utf8.RuneError && len(raw) == 1:
		r.sign(fmt.Sprintf(`\x%02X`, raw[0]), 1)
	case c < 0x20:
		r.sign(string(rune(0x2400)+c), 1)
	case c == 0x7f:
		r.sign("\u2421", 1)
	case hidden(c):
		r.sign(fmt.Sprintf("U+%04X", c), len(raw))
	default:
		r.plain(html.EscapeString(string(c)), len(raw))
	}
	if r.size >= MaxLine {
		lines = append(lines, r.end())
		r.continues = true
	}
	return lines
}

// needsNoEscape reports whether c is ASCII that HTML shows as it is. A search renders the whole
// log, and looking up each character of 64 MiB in Unicode's tables would take most of its time.
func needsNoEscape(c rune) bool {
	switch c {
	case '<', '>', '&', '\'', '"':
		return false
	case '\t':
		return true
	}
	return c >= ' ' && c <= '~'
}

// hidden reports whether a character is invisible or moves other characters:
// control characters, direction marks, zero-width characters, tags and private
// characters.
func hidden(c rune) bool {
	return unicode.Is(unicode.C, c) || unicode.Is(unicode.Zl, c) || unicode.Is(unicode.Zp, c) ||
		c == 0x115F || c == 0x1160 || c == 0x3164 || c == 0xFFA0 // fillers that have no width
}

// plain adds text that is already escaped, in the current style.
func (r *Renderer) plain(safe string, size int) {
	if r.style != r.open || r.size == 0 {
		r.shut()
		if r.style != (style{}) {
			fmt.Fprintf(&r.line, `<span class="%s">`, r.style.classes())
		}
		r.open = r.style
	}
	r.line.WriteString(safe)
	r.size += size
}

// sign adds the name of a hidden character.
func (r *Renderer) sign(name string, size int) {
	r.shut()
	fmt.Fprintf(&r.line, `<span class="ctl">%s</span>`, html.EscapeString(name))
	r.size += size
}

func (r *Renderer) shut() {
	if r.open != (style{}) {
		r.line.WriteString("</span>")
	}
	r.open = style{}
}

func (r *Renderer) end() Line {
	r.shut()
	l := Line{HTML: r.line.String(), Continues: r.continues}
	r.line.Reset()
	r.size = 0
	return l
}

func (r *Renderer) restart() {
	r.line.Reset()
	r.size, r.open = 0, style{}
}
