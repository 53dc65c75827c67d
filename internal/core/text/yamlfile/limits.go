package yamlfile

import (
	"fmt"

	"github.com/goccy/go-yaml/token"
)

// The limits of a part. They are checked before the parser runs.
const (
	// MaxTokens limits the values and punctuation marks, of which each takes up to
	// 600 bytes in the parser. 100,000 dates fit. maxBytes limits the text, which
	// the scanner holds several times, with four bytes for a character.
	MaxTokens = 300_000
	maxBytes  = 4 << 20
	// maxItemTokens limits an item of a list, without its comments. The largest job has half.
	maxItemTokens = 50_000
	// MaxDepth limits nesting, because the parser is recursive. A job needs five
	// levels and a CronJob fifteen.
	MaxDepth = 64
	// maxKeys limits the keys of a mapping, and maxEmpty the keys and items without
	// a value. The parser's time grows with the square of each.
	maxKeys  = 5000
	maxEmpty = 5000
	// maxPaths limits the length of the keys above a token, summed over all tokens.
	// The parser stores that path in every node.
	maxPaths = 16 << 20
)

// The limits of a file.
const (
	maxDocuments = 20_000
	// maxAliased limits the values that aliases stand for, since a short file can
	// expand to a very long one.
	maxAliased = 1_000_000
)

func (p Part) beyond(tk *token.Token, format string, limit int) *Error {
	wrong := p.fail(tk, fmt.Sprintf(format, limit))
	wrong.Limit = true
	return wrong
}

func (p Part) checkSize() *Error {
	switch {
	case len(p.text) > maxBytes:
		return p.beyond(nil, "the entry or document that begins here is longer than %d MiB", maxBytes>>20)
	case 2*len(p.text) > MaxTokens && estimateTokens(p.text) > MaxTokens:
		return p.beyond(nil, "the entry or document that begins here has more than %d values and punctuation marks", MaxTokens)
	}
	return nil
}

// estimateTokens returns an upper bound of the tokens in text. The scanner
// cannot be asked, because it returns all tokens at once.
func estimateTokens(text string) (n int) {
	inValue, inName := false, false
	for i := range len(text) {
		switch text[i] {
		case ' ', '\t':
			inValue, inName = inValue && !inName, false
		case '\n':
			inValue, inName = false, false
		case ',', '[', ']', '{', '}', ':', '"', '\'', '#', '|', '>', '%':
			n, inValue = n+1, false
		case '&', '*', '!': // a blank ends the name that follows
			n, inValue, inName = n+1, false, true
		case '-', '?':
			if !inValue {
				n++
			}
		default:
			if !inValue {
				n++
			}
			inValue = true
		}
	}
	return n
}

// level is a list or a mapping around a token.
type level struct {
	// indent is twice the column, plus one for a list, which may stand in the
	// column of its key. It is 0 for brackets.
	indent  int
	mapping bool
	keys    int
	path    int // the length of the keys down to here
}

// shape follows the nesting of tokens.
type shape struct {
	levels                             [MaxDepth + 2]level // the first stands for the document
	depth                              int
	tokens, paths, empty, anchorsInRow int
}

func (p Part) checkShape(tokens token.Tokens) *Error {
	var s shape
	for _, tk := range tokens {
		s.add(tk)
		switch {
		case s.depth > MaxDepth || s.anchorsInRow > MaxDepth:
			return p.beyond(tk, "nested more than %d levels deep", MaxDepth)
		case s.levels[s.depth].keys > maxKeys:
			return p.beyond(tk, "a mapping has more than %d keys", maxKeys)
		case p.item && s.tokens > maxItemTokens:
			return p.beyond(nil, "the entry that begins here has more than %d values and punctuation marks", maxItemTokens)
		case s.empty > maxEmpty:
			return p.beyond(tk, "more than %d keys and items have no value", maxEmpty)
		case s.paths > maxPaths:
			return p.beyond(tk, "the YAML is too large: its values and their full key paths exceed %d MiB", maxPaths>>20)
		}
	}
	return nil
}

func (s *shape) add(tk *token.Token) {
	if tk.Type == token.CommentType {
		return
	}
	s.tokens++
	top := &s.levels[s.depth]
	inBrackets := s.depth > 0 && top.indent == 0
	s.paths += top.path
	switch tk.Type {
	case token.AnchorType, token.TagType:
		s.anchorsInRow++
		return
	case token.MappingStartType, token.SequenceStartType:
		s.push(level{mapping: tk.Type == token.MappingStartType})
	case token.MappingEndType, token.SequenceEndType:
		for s.depth > 0 && s.levels[s.depth].indent > 0 {
			s.depth--
		}
		s.depth = max(s.depth-1, 0)
	case token.CollectEntryType:
		if top.mapping {
			top.keys++
		}
	case token.SequenceEntryType, token.MappingKeyType:
		s.enter(tk, 2*tk.Position.Column+1)
	case token.MappingValueType:
		if tk.Prev == nil {
			break
		}
		if !inBrackets {
			s.enter(tk, 2*tk.Prev.Position.Column)
			s.levels[s.depth].keys++
		}
		s.levels[s.depth].path = s.levels[s.depth-1].path + len(tk.Prev.Value)
	default:
		return
	}
	s.anchorsInRow = 0
}

func (s *shape) push(l level) {
	l.path = s.levels[s.depth].path + len("[100]")
	s.depth++
	s.levels[s.depth] = l
}

// enter continues or begins the indented list or mapping of which tk is a dash or a colon.
func (s *shape) enter(tk *token.Token, indent int) {
	indent = max(indent, 1)
	for s.levels[s.depth].indent > indent {
		s.depth--
	}
	if s.levels[s.depth].indent < indent {
		s.push(level{indent: indent})
	}
	next := tk.Next
	for next != nil && next.Type == token.CommentType {
		next = next.Next
	}
	if next == nil || next.Position.Line == tk.Position.Line {
		return
	}
	below := 2 * next.Position.Column
	if next.Type == token.SequenceEntryType {
		below++
	}
	if below <= indent {
		s.empty++
	}
}
