package jsonlimit

import (
	"errors"
	"fmt"
	"io"
	"net"
)

// MaxDepth limits the nesting of arrays and objects in every text.
const MaxDepth = 64

// Limits bound a text.
type Limits struct {
	Bytes int
	// ItemBytes limits each part at the first two levels, such as a job in {"jobs":[…]}.
	ItemBytes int
	// Items limits the entries of each array or object, and Values those of all together.
	Items, Values int
}

// Error says which limit a text exceeds.
type Error struct {
	// TooLarge is true for a size, and false for a count or the nesting.
	TooLarge bool
	format   string
	limit    int
}

// Error implements error. The text continues a subject such as "the body".
func (e *Error) Error() string { return fmt.Sprintf(e.format, e.limit) }

// maxChunk is the size in bytes up to which the chunks of a text grow.
const maxChunk = 256 << 10

// Read reads r to its end. It returns chunks, so that a long text is never copied; their
// pointer is an io.Reader. The error is an *Error or that of r.
func Read(r io.Reader, l Limits) (net.Buffers, error) {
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

// Check returns an *Error if a text that is already in memory exceeds the limits.
func Check(text []byte, l Limits) error { return (&scanner{limits: l}).scan(text) }

// scanner counts brackets and commas outside of strings.
type scanner struct {
	limits          Limits
	quoted, escaped bool
	depth           int
	commas          [MaxDepth + 1]int // of the open array or object at each depth
	bytes, values   int
	item            int // the offset at which the current item began
}

// itemDepth is the deepest level at which a comma ends an item.
const itemDepth = 2

// scan takes the next piece of a JSON text, and returns an *Error as soon as the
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
		if s.depth++; s.depth > MaxDepth {
			return &Error{format: "is nested more than %d levels deep", limit: MaxDepth}
		}
		s.commas[s.depth] = 0
	}
	switch s.values++; {
	case s.commas[s.depth] >= s.limits.Items:
		return &Error{format: "has an array or object with more than %d entries", limit: s.limits.Items}
	case s.values > s.limits.Values:
		return &Error{format: "has more than %d values", limit: s.limits.Values}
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
		return &Error{TooLarge: true, format: "is longer than %d bytes", limit: s.limits.Bytes}
	case offset-s.item > s.limits.ItemBytes:
		return &Error{TooLarge: true, format: "has an entry that is longer than %d bytes", limit: s.limits.ItemBytes}
	}
	return nil
}
