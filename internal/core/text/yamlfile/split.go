package yamlfile

import (
	"encoding/json/jsontext"
	"iter"
	"strings"
	"unicode/utf8"
)

// Documents returns the documents of a decoded file, without those that have
// only comments. The parser cannot do this: it drops all that follows an empty
// document, such as Helm writes for a template that is switched off.
func Documents(text string) ([]Part, *Error) {
	text = strings.ReplaceAll(text, "\r", "\n")
	if strings.Contains(text, "\t") && jsontext.Value(text).IsValid(jsontext.AllowDuplicateNames(true)) {
		text = strings.ReplaceAll(text, "\t", " ") // JSON may be indented with tabs
	}
	var docs []Part
	begin, above, at, number, filled := 0, 0, 0, 0, false
	end := func() {
		if filled {
			docs = append(docs, Part{text: text[begin:at], above: above})
		}
		begin, above, filled = at, number, false
	}
	for line := range strings.Lines(text) {
		rest, starts := cutMarker(line, "---")
		after, ends := cutMarker(line, "...")
		ends = ends && isBlank(after)
		if starts || ends {
			end()
		}
		if at, number = at+len(line), number+1; ends {
			end()
		} else if !filled {
			filled = !isBlank(rest) && !strings.HasPrefix(line, "%YAML 1.")
		}
		if len(docs) == maxDocuments && filled {
			return nil, Part{above: above}.beyond(nil, "the file has more than %d documents", maxDocuments)
		}
	}
	end()
	return docs, nil
}

// cutMarker removes a document marker from the beginning of a line.
func cutMarker(line, marker string) (rest string, found bool) {
	rest, found = strings.CutPrefix(line, marker)
	if !found || rest != "" && !strings.ContainsAny(rest[:1], " \t\n") {
		return line, false
	}
	return rest, true
}

// isBlank reports whether a line is empty or a comment.
func isBlank(line string) bool {
	line = strings.TrimLeft(line, " \t\n")
	return line == "" || line[0] == '#'
}

// short is the length up to which a document is split only if its list is
// indented and comes last, the form in which a split cannot change the meaning.
const short = 64 << 10

// Split cuts the items of the list under a top-level key out of a document, so
// that they can be parsed one at a time. A tree of all of them would take fifty
// times the memory of their text. In head, the key has no value or an empty list.
//
// items is nil if the document has another structure. More than limit are an error.
//
// Split only looks at indentation and brackets, which can mislead inside quotes.
// Then an item is invalid YAML, and the caller must parse the whole document.
func (p Part) Split(key string, limit int) (head Part, items []Part, wrong *Error) {
	// Counting first saves the memory of a list that grows, or is refused.
	count := 0
	counted := func(item Part) bool {
		if count++; count > limit {
			wrong = item.beyond(nil, "the list has more than %d "+key, limit)
		}
		return wrong == nil
	}
	split := p.splitBlock
	from, to, ok := split(key, counted)
	if !ok && wrong == nil && len(p.text) > short {
		split, count = p.splitFlow, 0
		from, to, ok = split(key, counted)
	}
	tail := p.text[to:]
	// An anchor after the list must not apply to its items.
	if !ok || count == 0 || tail != "" && len(p.text) <= short || strings.Contains(tail, " &") {
		return Part{}, nil, wrong
	}
	items = make([]Part, 0, count)
	split(key, func(item Part) bool {
		item.item = true
		items = append(items, item)
		return true
	})
	head = Part{text: p.text[:from] + tail, above: p.above}
	if tail != "" {
		head.gapAt, head.gap = strings.Count(p.text[:from], "\n"), strings.Count(p.text[from:to], "\n")
	}
	return head, items, nil
}

// afterKey returns the offset after the colon of a key that begins a line, or -1.
func afterKey(text, key string) int {
	if strings.HasPrefix(text, key+":") {
		return len(key) + 1
	}
	if at := strings.Index(text, "\n"+key+":"); at >= 0 {
		return at + len(key) + 2
	}
	return -1
}

// splitBlock yields the items of a list that begin with a dash. They are p.text[from:to].
func (p Part) splitBlock(key string, yield func(Part) bool) (from, to int, ok bool) {
	if from = afterKey(p.text, key); from < 0 {
		return 0, 0, false
	}
	rest, _, found := strings.Cut(p.text[from:], "\n")
	if !found || !isBlank(rest) || rest != "" && rest[0] != ' ' {
		return 0, 0, false
	}
	from += len(rest) + 1
	number := p.above + strings.Count(p.text[:from], "\n")
	begin, above, indent := from, number, -1
	to = from
	for line := range strings.Lines(p.text[from:]) {
		text := strings.TrimLeft(line, " ")
		width := len(line) - len(text)
		dash := text == "-" || text == "-\n" || strings.HasPrefix(text, "- ")
		switch {
		case text == "" || text[0] == '\n' || text[0] == '#' || indent >= 0 && width > indent:
		case dash && indent < 0:
			indent = width
		case dash && width == indent:
			if !yield(Part{text: p.text[begin:to], above: above}) {
				return 0, 0, false
			}
			begin, above = to, number
		case indent >= 0 && width == 0 && !dash:
			return from, to, yield(Part{text: p.text[begin:to], above: above})
		default:
			return 0, 0, false
		}
		to, number = to+len(line), number+1
	}
	if indent < 0 {
		return 0, 0, false
	}
	return from, to, yield(Part{text: p.text[begin:], above: above})
}

// splitFlow yields the items of a list in brackets, as JSON has them. They are p.text[from:to].
func (p Part) splitFlow(key string, yield func(Part) bool) (from, to int, ok bool) {
	open := flowList(p.text, key)
	if open < 0 {
		return 0, 0, false
	}
	from = open + 1
	next := Part{above: p.above, flow: true}.after(p.text[:from])
	begin := from
	for at, depth := range punctuation(p.text, open) {
		if depth > 1 || depth == 1 && p.text[at] != ',' {
			continue
		}
		next.text = p.text[begin:at]
		filled := depth == 1 || contentAt(next.text, 0) < len(next.text) // a comma may follow the last item
		if filled && !yield(next) {
			break
		}
		if depth == 0 {
			return from, at, true
		}
		next, begin = next.after(p.text[begin:at+1]), at+1
	}
	return 0, 0, false
}

// after returns p moved behind text.
func (p Part) after(text string) Part {
	if last := strings.LastIndexByte(text, '\n'); last >= 0 {
		p.above, p.left, text = p.above+strings.Count(text, "\n"), 0, text[last+1:]
	}
	p.left += utf8.RuneCountInString(text)
	return p
}

// flowList returns the offset of the [ that is the value of a top-level key, or -1.
func flowList(text, key string) int {
	listAt := func(at int) int {
		if at = contentAt(text, at); strings.HasPrefix(text[at:], "[") {
			return at
		}
		return -1
	}
	root := contentAt(text, 0)
	if strings.HasPrefix(text[root:], "---") {
		root = contentAt(text, root+len("---"))
	}
	if !strings.HasPrefix(text[root:], "{") {
		if at := afterKey(text, key); at >= 0 {
			return listAt(at)
		}
		return -1
	}
	begin := root
	for at, depth := range punctuation(text, root) {
		if depth == 1 && text[at] == ':' && strings.Trim(text[begin:at], "{, \n\"'") == key {
			return listAt(at + 1)
		}
		begin = at
	}
	return -1
}

// contentAt returns the first offset from at on that is not a blank or in a comment.
func contentAt(text string, at int) int {
	for line := range strings.Lines(text[at:]) {
		if !isBlank(line) {
			return at + len(line) - len(strings.TrimLeft(line, " \t"))
		}
		at += len(line)
	}
	return at
}

// punctuation yields the offsets of the brackets, commas and colons outside of
// quotes and comments, each with the depth behind it. text[open] is a bracket,
// and the last offset is that of its match.
func punctuation(text string, open int) iter.Seq2[int, int] {
	return func(yield func(at, depth int) bool) {
		depth, inValue := 0, false
		for i := open; i < len(text); i++ {
			switch c := text[i]; {
			case c == ' ' || c == '\t' || c == '\n':
			case c == '#' && (!inValue || text[i-1] <= ' '):
				for i < len(text) && text[i] != '\n' {
					i++
				}
			case (c == '"' || c == '\'') && !inValue:
				i = closingQuote(text, i)
			case strings.IndexByte("[]{},:", c) >= 0:
				switch c {
				case '[', '{':
					depth++
				case ']', '}':
					depth--
				}
				if inValue = false; !yield(i, depth) || depth == 0 {
					return
				}
			default:
				inValue = true
			}
		}
	}
}

// closingQuote returns the offset of the quote that closes text[open], or the end of the text.
func closingQuote(text string, open int) int {
	i := open + 1
	for ; i < len(text) && text[i] != text[open]; i++ {
		if text[i] == '\\' && text[open] == '"' {
			i++
		}
	}
	return i
}
