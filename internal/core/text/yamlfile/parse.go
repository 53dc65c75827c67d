package yamlfile

import (
	"errors"
	"fmt"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/scanner"
	"github.com/goccy/go-yaml/token"

	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// Error is a mistake at a position. Line and Column count from 1. Limit says
// that the text may be valid YAML, but is beyond a limit.
type Error struct {
	Line, Column int
	Message      string
	Hint         string
	Limit        bool
}

func (e *Error) Error() string { return fmt.Sprintf("[%d:%d] %s", e.Line, e.Column, e.Text()) }

// Text returns the message with its hint.
func (e *Error) Text() string {
	if e.Hint == "" {
		return e.Message
	}
	return e.Message + " (" + e.Hint + ")"
}

// Part is a piece of a file that can be parsed alone: a document, an item of a
// list, or a document without those items.
type Part struct {
	text  string
	above int  // lines before the part
	left  int  // characters before it on its first line
	item  bool // it is an item of a list
	flow  bool // of a list in brackets

	// gap lines were cut out after line gapAt of text.
	gapAt, gap int
}

// Line returns the line of the file on which the part begins.
func (p Part) Line() int { return p.above + 1 }

// Position returns where a token of the part is in the file.
func (p Part) Position(tk *token.Token) (line, column int) {
	if tk == nil || tk.Position == nil {
		return p.Line(), 1
	}
	line, column = tk.Position.Line, tk.Position.Column
	if line == 1 && p.flow {
		column = max(column+p.left-len("["), 1)
	}
	if line > p.gapAt {
		line += p.gap
	}
	return p.above + line, column
}

func (p Part) fail(tk *token.Token, message string) *Error {
	line, column := p.Position(tk)
	return &Error{Line: line, Column: column, Message: message}
}

// parse returns the syntax tree of the part, or nil if it is empty. The tree of
// an item is a list that contains it. Keys may be repeated.
func (p Part) parse() (body ast.Node, wrong *Error) {
	if wrong = p.checkSize(); wrong != nil {
		return nil, wrong
	}
	defer func() {
		// The parser indexes past its tokens in some broken files. A program that
		// watches files must survive that.
		if recover() != nil {
			body, wrong = nil, p.fail(nil, "not YAML: the parser failed")
		}
	}()
	tokens := p.tokenize()
	if wrong = p.checkShape(tokens); wrong != nil {
		return nil, wrong
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey())
	if err != nil {
		wrong = p.concealed(err)
		wrong.Message, wrong.Hint = "not YAML: "+withoutJargon(wrong.Message), p.hint(wrong)
		return nil, wrong
	}
	for _, doc := range file.Docs {
		if doc.Body != nil && body != nil {
			return nil, p.fail(doc.Body.GetToken(), "not YAML: text after the end of the document")
		}
		if doc.Body != nil {
			body = doc.Body
		}
	}
	return body, nil
}

// withoutJargon rewords the parser's messages that describe its own state instead of the file.
func withoutJargon(message string) string {
	return strings.NewReplacer(
		"value is not allowed in this context. map key-value is pre-defined", "unexpected text after a value",
		"found an invalid key for this map", "cannot read a key here; check the colons and braces",
		"sequence end token ']' not found", "a list has no closing ]",
	).Replace(message)
}

// hint returns the usual cause of a syntax error, or "".
func (p Part) hint(wrong *Error) string {
	number := wrong.Line - p.above
	if number > p.gapAt {
		number -= p.gap
	}
	var line string
	for line = range strings.Lines(p.text) {
		if number--; number <= 0 {
			break
		}
	}
	text := strings.TrimLeft(line, " ")
	_, value, _ := strings.Cut(text, ": ")
	switch value = strings.TrimSpace(value); {
	case strings.HasPrefix(text, "\t"):
		return "indent with spaces, not with tabs"
	case strings.HasPrefix(text, "```"):
		return "remove the lines with ```, which belong to Markdown"
	case strings.HasPrefix(text, "//") || strings.HasPrefix(text, "/*"):
		return "a comment begins with #"
	case value != "" && strings.ContainsAny(value[:1], "*@&!%`|>"):
		return "a value that begins with " + value[:1] + " needs quotes"
	case strings.Contains(value, ": ") && strings.Contains(wrong.Message, "mapping value is not allowed"):
		return `a value that contains ": " needs quotes`
	}
	return textfile.PastedHint(line)
}

// tokenize returns the tokens up to the first invalid one, which the parser reports.
func (p Part) tokenize() token.Tokens {
	text := p.text
	if p.flow {
		text = "[" + text + "]"
	}
	var s scanner.Scanner
	var tokens token.Tokens
	for s.Init(text); ; {
		more, err := s.Scan()
		if tokens.Add(more...); err != nil {
			return tokens
		}
	}
}

// concealed returns an error of the library without the lines around it, and
// without the text that it quotes, unless that is the name of a field.
func (p Part) concealed(err error) *Error {
	found, ok := errors.AsType[yaml.Error](err)
	if !ok {
		return p.fail(nil, "a value cannot be read")
	}
	message := strings.ReplaceAll(found.GetMessage(), "\t", `\t`)
	before, quoted, _ := strings.Cut(message, `"`)
	_, unknown := errors.AsType[*yaml.UnknownFieldError](err)
	if !unknown || !IsName(strings.TrimSuffix(quoted, `"`)) {
		message = strings.TrimSpace(before + quoted[strings.LastIndexByte(quoted, '"')+1:])
	}
	for _, lead := range []string{"invalid header option", "found unknown escape character"} {
		if strings.HasPrefix(message, lead) {
			message = lead
		}
	}
	return p.fail(found.GetToken(), message)
}

// IsName reports whether an error may quote an unknown key: whether it looks
// like a misspelt name, and not like a value that has slipped into a key's place.
func IsName(key string) bool {
	const longest = 40
	return len(key) <= longest && !strings.ContainsFunc(key, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && r != '_' && r != '-'
	})
}

// withTabs returns the value of a token without quotes. The parser drops the
// tabs inside such a value; withTabs keeps them if the value has one line.
func withTabs(tk *token.Token) string {
	if strings.IndexByte(tk.Origin, '\t') < 0 {
		return tk.Value
	}
	if written := strings.Trim(tk.Origin, " \t\n"); strings.ReplaceAll(written, "\t", "") == tk.Value {
		return written
	}
	return tk.Value
}

// withBlanks returns the value of a block. The parser drops the blanks at the end
// of a block that has no final line break (|-); withBlanks keeps them.
func withBlanks(block *ast.LiteralNode) string {
	text, written := block.Value.Value, block.Value.Token.Origin
	if text == "" || !strings.Contains(block.Start.Value, "-") {
		return text
	}
	blanks, _, _ := strings.Cut(written[len(strings.TrimRight(written, " \n")):], "\n")
	return text + blanks
}
