package script

import (
	"cmp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// BashOnly returns the first construct of the script that bash has and dash lacks, such as "[[", or "".
func (s *Script) BashOnly() (construct string) {
	file, err := parseAs(syntax.LangBash, s.Text)
	if err != nil {
		return ""
	}
	syntax.Walk(file, func(n syntax.Node) bool {
		construct = cmp.Or(construct, bashOnly(n))
		return construct == ""
	})
	return construct
}

// bashOnly examines a node without its children.
func bashOnly(n syntax.Node) string {
	switch n := n.(type) {
	case *syntax.TestClause:
		return "[["
	case *syntax.ArithmCmd, *syntax.CStyleLoop:
		return "(("
	case *syntax.LetClause:
		return "let"
	case *syntax.ArrayExpr:
		return "an array"
	case *syntax.ProcSubst:
		return n.Op.String()
	case *syntax.Redirect:
		return when(n.Op == syntax.RdrAll || n.Op == syntax.AppAll || n.Op == syntax.WordHdoc, n.Op.String())
	case *syntax.BinaryCmd:
		return when(n.Op == syntax.PipeAll, "|&")
	case *syntax.FuncDecl:
		return when(n.RsrvWord, "function")
	case *syntax.DeclClause:
		return when(n.Variant.Value == "declare" || n.Variant.Value == "typeset", n.Variant.Value)
	case *syntax.Assign:
		return when(n.Append, "+=")
	case *syntax.SglQuoted:
		return when(n.Dollar, "$'...'")
	case *syntax.ParamExp:
		return bashOnlyExpansion(n)
	case *syntax.ArithmExp:
		return when(contains(n, func(l *syntax.Lit) bool { return l.Value == "RANDOM" }), "$RANDOM")
	case *syntax.WordIter:
		return when(slices.ContainsFunc(n.Items, hasBraceExpansion), "{a,b}")
	case *syntax.CallExpr:
		return bashOnlyCommand(n)
	}
	return ""
}

func when(condition bool, construct string) string {
	if condition {
		return construct
	}
	return ""
}

func bashOnlyExpansion(p *syntax.ParamExp) string {
	caseChanges := []syntax.ParExpOperator{syntax.UpperFirst, syntax.UpperAll, syntax.LowerFirst, syntax.LowerAll}
	switch {
	case p.Index != nil:
		return "an array"
	case p.Slice != nil:
		return "${name:offset}"
	case p.Repl != nil:
		return "${name/old/new}"
	case p.Excl:
		return "${!name}"
	case p.Exp != nil && slices.Contains(caseChanges, p.Exp.Op):
		return "${name" + p.Exp.Op.String() + "}"
	case p.Param != nil && slices.Contains([]string{"RANDOM", "PIPESTATUS", "BASH_SOURCE", "EUID"}, p.Param.Value):
		return "$" + p.Param.Value
	}
	return ""
}

func bashOnlyCommand(c *syntax.CallExpr) string {
	if len(c.Args) == 0 {
		return ""
	}
	words := literals(c)
	switch name := words[0]; name {
	case "source", "pushd", "popd", "shopt", "mapfile", "readarray", "disown":
		return name
	case "set":
		return when(slices.Contains(words, "pipefail"), "pipefail")
	case "trap":
		return when(slices.Contains(words, "ERR"), "a trap on ERR")
	case "[", "test":
		return when(slices.Contains(words, "=="), "== in a test")
	}
	if len(words) > 1 && words[0] == "echo" && words[1] == "-e" {
		return "echo -e"
	}
	return when(slices.ContainsFunc(c.Args, hasBraceExpansion), "{a,b}")
}

func hasBraceExpansion(w *syntax.Word) bool {
	word := unquoted(w)
	_, rest, _ := strings.Cut(word, "{")
	inside, _, closed := strings.Cut(rest, "}")
	isList := strings.Contains(inside, ",") || strings.Contains(inside, "..")
	return closed && isList && !strings.Contains(word, `\`)
}
