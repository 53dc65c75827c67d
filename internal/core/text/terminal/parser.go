package terminal

// MaxSequence is the maximum length of a control sequence. A longer one ends there.
const MaxSequence = 4 << 10

const esc = 0x1b

// state is the position of the parser in a control sequence.
type state int

const (
	ground state = iota
	escape
	csi
	text   // of a sequence that holds text: nothing of it is shown
	closed // text, and an escape that may close it
)

// action is what a character does to the line.
type action int

const (
	skip      action = iota // nothing: it is part of a control sequence
	show                    // it is appended
	overwrite               // it replaces the line, as a progress bar does
	erase                   // it empties the line
	newline                 // it ends the line
	restyle                 // it ends an SGR sequence, whose parameters are in parser.sequence
)

// parser tells text from control sequences, for Renderer and Plain.
type parser struct {
	state    state
	sequence []byte // parameters of a csi
	length   int    // of the sequence up to now
	home     bool   // the cursor went back to the first column
}

// next takes a character of size bytes.
func (p *parser) next(c rune, size int) action {
	switch {
	case c == '\n': // no sequence hides what is in other lines
		p.state, p.home = ground, false
		return newline
	case c == esc && p.state != text && p.state != closed:
		p.state, p.length, p.sequence = escape, 0, p.sequence[:0]
		return skip
	case p.state != ground:
		return p.control(c, size)
	case c == '\r':
		p.home = true
		return skip
	case p.home:
		p.home = false
		return overwrite
	}
	return show
}

// control handles a character of a sequence.
func (p *parser) control(c rune, size int) action {
	if p.length += size; p.length > MaxSequence {
		p.state = ground
		return skip
	}
	switch p.state {
	case escape:
		switch {
		case c >= 0x20 && c <= 0x2f: // the next character ends the sequence
		case c == '[':
			p.state = csi
		case c == ']', c == 'P', c == 'X', c == '^', c == '_':
			p.state = text
		default:
			p.state = ground
		}
	case csi:
		return p.parameter(c)
	case text:
		switch c {
		case 0x07, 0x9c:
			p.state = ground
		case esc:
			p.state = closed
		}
	case closed:
		p.state = text
		if c == '\\' {
			p.state = ground
		}
	case ground:
	}
	return skip
}

// parameter handles a character of a CSI sequence.
func (p *parser) parameter(c rune) action {
	if c >= 0x20 && c <= 0x3f {
		p.sequence = append(p.sequence, byte(c))
		return skip
	}
	p.state = ground // c is a final byte, or belongs to no sequence
	switch parameters := string(p.sequence); {
	case c == 'm' && parameters < "<": // the others are private
		return restyle
	case c == 'G' && (parameters == "" || parameters == "0" || parameters == "1"):
		p.home = true
	case c == 'K' && p.home:
		return erase
	}
	return skip
}
