package routes

import (
	"errors"
	"fmt"
	"io"
	"net"
)

// MaxJSONDepth limits the nesting of arrays and objects in every text.
const MaxJSONDepth = 64

// JSONLimits bound a text.
type JSONLimits struct {
	Bytes int
	// ItemBytes limits each part at the first two levels, such as a job in {"jobs":[…]}.
	ItemBytes int
	// Items limits the entries of each array or object, and Values those of all together.
	Items, Values int
}

// JSONLimitError says which limit a text exceeds.
type JSONLimitError struct {
	// TooLarge is true for a size, and false for a count or the nesting.
	TooLarge bool
	format   string
	limit    int
}

// Error implements error. The text continues a subject such as "the body".
func (e *JSONLimitError) Error() string { return fmt.Sprintf(e.format, e.limit) }

// maxChunk is the size in bytes up to which the chunks of a text grow.
const maxChunk = 256 << 10

// ReadJSON reads a JSON text from a peer, and refuses it as soon as it exceeds a limit. It comes before the decoder, because
// decoded values take many times the memory of their text. It does not check the syntax.
//
// It reads r to its end. It returns chunks, so that a long text is never copied; their
// pointer is an io.Reader. The error is an *JSONLimitError or that of r.
func ReadJSON(r io.Reader, l JSONLimits) (net.Buffers, error) {
	var chunks net.Buffers
	s := scanner{limits: l}
	chunk := make([]byte, 0, 1<<10)
	for {
		room := chunk[len(chunk):cap(chunk)]
		n, err := r.Read(room)
		if exceeded := s.scan(room[:n]); exceeded != nil {
			return nil, exceeded
		}
		switch chunk = chunk[:len(chunk)+n]; {
		case errors.Is(err, io.EOF):
			return append(chunks, chunk), nil
		case err != nil:
			return nil, err
		case len(chunk) == cap(chunk):
			chunks, chunk = append(chunks, chunk), make([]byte, 0, min(2*len(chunk), maxChunk))
		}
	}
}

// CheckJSON returns an *JSONLimitError if a text that is already in memory exceeds the limits.
func CheckJSON(text []byte, l JSONLimits) error { return (&scanner{limits: l}).scan(text) }

// scanner counts brackets and commas outside of strings.
type scanner struct {
	limits          JSONLimits
	quoted, escaped bool
	depth           int
	commas          [MaxJSONDepth + 1]int // of the open array or object at each depth
	bytes, values   int
	item            int // the offset at which the current item began
}

// itemDepth is the deepest level at which a comma ends an item.
const itemDepth = 2

// scan takes the next piece of a JSON text, and returns an *JSONLimitError as soon as the
// text so far exceeds a limit. It does not check the syntax.
func (s *scanner) scan(text []byte) error {
	for i, c := range text {
		switch {
		case s.escaped:
			s.escaped = false
		case s.quoted:
			s.quoted, s.escaped = c != '"', c == '\\'
		case c == '"':
			s.quoted = true
		case c == ']' || c == '}':
			s.depth = max(0, s.depth-1)
		case c == ',' || c == '[' || c == '{':
			if err := s.value(c, s.bytes+i); err != nil {
				return err
			}
		}
	}
	s.bytes += len(text)
	return s.size(s.bytes)
}

// value counts the entry that follows a comma or an opening bracket at an offset.
func (s *scanner) value(c byte, offset int) error {
	if c == ',' {
		s.commas[s.depth]++
	} else {
		if s.depth++; s.depth > MaxJSONDepth {
			return &JSONLimitError{format: "is nested more than %d levels deep", limit: MaxJSONDepth}
		}
		s.commas[s.depth] = 0
	}
	switch s.values++; {
	case s.commas[s.depth] >= s.limits.Items:
		return &JSONLimitError{format: "has an array or object with more than %d entries", limit: s.limits.Items}
	case s.values > s.limits.Values:
		return &JSONLimitError{format: "has more than %d values", limit: s.limits.Values}
	case s.depth > itemDepth:
		return nil
	}
	err := s.size(offset)
	s.item = offset + 1
	return err
}

// size checks the text and its current item up to an offset.
func (s *scanner) size(offset int) error {
	switch {
	case offset > s.limits.Bytes:
		return &JSONLimitError{TooLarge: true, format: "is longer than %d bytes", limit: s.limits.Bytes}
	case offset-s.item > s.limits.ItemBytes:
		return &JSONLimitError{TooLarge: true, format: "has an entry that is longer than %d bytes", limit: s.limits.ItemBytes}
	}
	return nil
}
