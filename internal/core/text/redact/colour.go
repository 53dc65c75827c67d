package redact

// Programs such as grep colour a part of a word. Logs and notices drop the colours, which would put
// the value together again. So they count as a part of it.
const (
	esc = 0x1b
	// maxColours bounds the sequences within one value, and maxColourLength each of them.
	maxColours, maxColourLength = 1000, 40
)

// colourLength returns the length of the terminal's control sequence that text begins with. It is 0 if
// there is none, and exceeds that of text if text ends within it.
func colourLength(text []byte) int {
	if len(text) > 1 && text[1] != '[' && text[1] != '(' {
		return 0
	}
	for i := 2; i < maxColourLength; i++ {
		if i >= len(text) || text[i] >= '@' {
			return i + 1
		}
	}
	return 0
}
