package script

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// MaxText is the longest text, in bytes, that Linux passes to a program as one argument.
const MaxText = 128<<10 - 1

// Script is text that the parser has understood.
type Script struct {
	Invocation

	file *syntax.File
}

// SyntaxError says where the parser has stopped. It quotes nothing of the text, which may contain a secret.
type SyntaxError struct {
	Line, Column int
	// OpenQuote is the quote that is not closed at the end of the text, or 0.
	OpenQuote byte
}

func (e *SyntaxError) Error() string {
	return fmt.Sprintf("Belfry does not understand line %d, column %d of the script", e.Line, e.Column)
}

var (
	errTooLong        = errors.New("the script is too long")
	errCarriageReturn = errors.New("the script has a carriage return, which the shell reads as part of a word")
)

// Parse reads the text of in.
//
// /bin/sh is dash on some systems and bash on others, and a mark must be harmless in both. So text for sh is read
// as bash if it has "[[" or "((". A POSIX parser would find several commands inside those.
func Parse(in Invocation) (*Script, error) {
	if len(in.Text) > MaxText {
		return nil, errTooLong
	}
	withoutArithmetic := strings.ReplaceAll(in.Text, "$((", "")
	isAmbiguous := strings.Contains(in.Text, "[[") || strings.Contains(withoutArithmetic, "((")
	if in.IsPOSIX() && !isAmbiguous {
		file, err := parseAs(syntax.LangPOSIX, in.Text)
		if err == nil {
			return &Script{in, file}, nil
		}
	}
	file, err := parseAs(syntax.LangBash, in.Text)
	if err != nil {
		return nil, syntaxError(err, in.Text)
	}
	return &Script{in, file}, nil
}

func parseAs(language syntax.LangVariant, text string) (*syntax.File, error) {
	return syntax.NewParser(syntax.Variant(language)).Parse(strings.NewReader(text), "")
}

func syntaxError(err error, text string) *SyntaxError {
	var parseErr syntax.ParseError
	var langErr syntax.LangError
	at := syntax.NewPos(0, 1, 1)
	switch {
	case errors.As(err, &parseErr):
		at = parseErr.Pos
	case errors.As(err, &langErr):
		at = langErr.Pos
	}
	e := &SyntaxError{Line: int(at.Line()), Column: int(at.Col())}
	rest := text[min(int(at.Offset()), len(text)):]
	if parseErr.Incomplete && strings.IndexAny(rest, "'\"`") == 0 {
		e.OpenQuote = rest[0]
	}
	return e
}

// source returns the text of a node.
func (s *Script) source(n syntax.Node) string {
	end := min(int(n.End().Offset()), len(s.Text))
	return s.Text[min(int(n.Pos().Offset()), end):end]
}

// each calls visit for every node of type T in root, in the order of the text.
func each[T syntax.Node](root syntax.Node, visit func(T)) {
	syntax.Walk(root, func(n syntax.Node) bool {
		if found, ok := n.(T); ok {
			visit(found)
		}
		return true
	})
}

// contains reports whether root has a node of type T that matches.
func contains[T syntax.Node](root syntax.Node, matches func(T) bool) (found bool) {
	each(root, func(n T) { found = found || matches(n) })
	return found
}

// literals returns the words of a simple command, without their quotes. A word with a variable is empty.
func literals(c *syntax.CallExpr) []string {
	words := make([]string, len(c.Args))
	for i, word := range c.Args {
		words[i] = literal(word.Parts)
	}
	return words
}

func literal(parts []syntax.WordPart) string {
	var text strings.Builder
	for _, part := range parts {
		switch part := part.(type) {
		case *syntax.Lit:
			text.WriteString(part.Value)
		case *syntax.SglQuoted:
			text.WriteString(part.Value)
		case *syntax.DblQuoted:
			inner := literal(part.Parts)
			if inner == "" && len(part.Parts) > 0 {
				return ""
			}
			text.WriteString(inner)
		default:
			return ""
		}
	}
	return text.String()
}

// wordsOf returns the literals of a statement that is a simple command, or nil.
func wordsOf(s *syntax.Stmt) []string {
	c, ok := s.Cmd.(*syntax.CallExpr)
	if !ok {
		return nil
	}
	return literals(c)
}

// commandName returns the first word of a statement that is a simple command, or "".
func commandName(s *syntax.Stmt) string {
	if c, ok := s.Cmd.(*syntax.CallExpr); ok && len(c.Args) > 0 {
		return literal(c.Args[0].Parts)
	}
	return ""
}

// binaryOf returns the command of s if that joins two others with one of the operators, or nil.
func binaryOf(s *syntax.Stmt, operators ...syntax.BinCmdOperator) *syntax.BinaryCmd {
	c, ok := s.Cmd.(*syntax.BinaryCmd)
	if !ok || !slices.Contains(operators, c.Op) {
		return nil
	}
	return c
}

// pipeOf returns the stages of s, or nil if it is no pipe.
func pipeOf(s *syntax.Stmt) []*syntax.Stmt {
	c := binaryOf(s, syntax.Pipe, syntax.PipeAll)
	if c == nil {
		return nil
	}
	return stagesOf(c)
}

func stagesOf(c *syntax.BinaryCmd) (stages []*syntax.Stmt) {
	for _, side := range []*syntax.Stmt{c.X, c.Y} {
		inner, ok := side.Cmd.(*syntax.BinaryCmd)
		if ok {
			stages = append(stages, stagesOf(inner)...)
		} else {
			stages = append(stages, side)
		}
	}
	return stages
}

// groupOf returns the statements of s if it is { } or ( ), or nil.
func groupOf(s *syntax.Stmt) []*syntax.Stmt {
	switch c := s.Cmd.(type) {
	case *syntax.Block:
		return c.Stmts
	case *syntax.Subshell:
		return c.Stmts
	}
	return nil
}

// span is a part of the text, in bytes.
type span struct{ from, to int }

func spanOf(n syntax.Node) span { return span{int(n.Pos().Offset()), int(n.End().Offset())} }

func (s span) has(offset int) bool { return s.from <= offset && offset < s.to }

func isInside(s *syntax.Stmt, parts []span) bool {
	return slices.ContainsFunc(parts, func(part span) bool { return part.has(spanOf(s).from) })
}
