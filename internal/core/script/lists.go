package script

import (
	"slices"

	"mvdan.cc/sh/v3/syntax"
)

// and walks "x && y", whose exit code has the handling h.
func (m *marker) and(c *syntax.BinaryCmd, h handling) {
	switch {
	case c.X.Negated && m.givesUpAfterNegation(c.Y):
		m.tested(c.X)
	case h == ignored && !m.onlyDecides(c.Y):
		m.beforeAnd(c.X)
	default:
		m.statement(c.X, checked)
	}
	m.statement(c.Y, h)
}

// beforeAnd walks x in "x && y" if nothing looks at the code of that list. A failure of x then skips y unnoticed.
func (m *marker) beforeAnd(x *syntax.Stmt) {
	if list := binaryOf(x, syntax.AndStmt); list != nil {
		m.beforeAnd(list.X)
		x = list.Y
	}
	if m.mayAnswerNo(x) || m.isCondition(x, map[*function]bool{}) {
		m.statement(x, checked)
		return
	}
	m.statement(x, ignored)
}

// onlyDecides reports whether the end of a list with && does no work, as in "upload && break". The commands before
// it are then its condition.
func (m *marker) onlyDecides(y *syntax.Stmt) bool {
	if m.functions[commandName(y)] != nil {
		return commandName(m.lastOf(y)) == "exit"
	}
	last := m.lastOf(y)
	switch c := last.Cmd.(type) {
	case *syntax.DeclClause, *syntax.ArithmCmd, *syntax.LetClause:
		return true
	case *syntax.CallExpr:
		name := commandName(last)
		controlsShell := isNoStep(name) && name != "exec"
		return len(c.Args) == 0 || controlsShell || isDeclaration(name) || name == "let"
	}
	return false
}

// isCondition reports whether s, which stands before &&, is expected to fail at times. seen ends a recursion.
func (m *marker) isCondition(s *syntax.Stmt, seen map[*function]bool) bool {
	isCondition := func(s *syntax.Stmt) bool { return m.isCondition(s, seen) }
	endsWithCondition := func(list []*syntax.Stmt) bool { return len(list) > 0 && isCondition(list[len(list)-1]) }
	if m.discardsErrors(s) {
		return true
	}
	if f := m.functions[commandName(s)]; f != nil {
		if seen[f] {
			return false
		}
		seen[f] = true
		return slices.ContainsFunc(f.bodies, choosesItsCode) || slices.ContainsFunc(f.bodies, isCondition)
	}
	switch c := s.Cmd.(type) {
	case *syntax.BinaryCmd:
		return isCondition(c.X) || isCondition(c.Y)
	case *syntax.CallExpr:
		if len(c.Args) > 0 {
			return m.programOf(c).probes()
		}
		return contains(c, func(sub *syntax.CmdSubst) bool { return endsWithCondition(sub.Stmts) })
	}
	return slices.ContainsFunc(bodiesOf(s.Cmd), endsWithCondition)
}

// choosesItsCode reports whether the body of a function has a return, as one that answers a question does.
func choosesItsCode(body *syntax.Stmt) bool {
	return contains(body, func(s *syntax.Stmt) bool { return commandName(s) == "return" })
}

// or walks "x || y", whose exit code has the handling h.
func (m *marker) or(c *syntax.BinaryCmd, h handling) {
	x := c.X
	if list := binaryOf(x, syntax.AndStmt); list != nil {
		// In "dump | gzip && echo ok || echo failed", neither branch learns of a failed dump.
		m.statement(list.X, checked)
		x = list.Y
	}
	if m.givesUp(c.Y) && !x.Negated {
		m.tested(x)
	} else {
		m.skip(x)
	}
	if h != ignored || !m.testsCode(c.Y) {
		m.statement(c.Y, h)
		return
	}
	m.skip(c.Y)
	step := m.stepAt(c.Y, m.labelOf(x), codeTestMark)
	step.Line, step.offset = int(x.Pos().Line()), spanOf(x).from
	m.keep(c.Y, step)
}

// labelOf names the program from which s has its exit code.
func (m *marker) labelOf(s *syntax.Stmt) string {
	switch c := s.Cmd.(type) {
	case *syntax.BinaryCmd:
		return m.labelOf(c.Y)
	case *syntax.CallExpr:
		if len(c.Args) > 0 {
			return m.programOf(c).label()
		}
	}
	return "a command"
}

// tested walks a statement after whose failure the script gives up, as in "dump | gzip || exit 1". That test only
// sees the last stage of a pipe and the last line of a function, so the others count. They do not if the statement
// asks a question, which they help to answer. The caller has taken a ! before s into account.
func (m *marker) tested(s *syntax.Stmt) {
	if list := binaryOf(s, syntax.AndStmt); list != nil {
		m.testedUnlessNegated(list.X)
		m.testedUnlessNegated(list.Y)
		return
	}
	if group := groupOf(s); len(group) == 1 {
		m.testedUnlessNegated(group[0])
		return
	}
	plain := *s
	plain.Negated = false
	hidesFailures := pipeOf(s) != nil || m.functions[commandName(s)] != nil || assignsPipe(s)
	if hidesFailures && !m.mayAnswerNo(&plain) {
		m.statement(&plain, checked)
		return
	}
	m.skip(s)
}

func (m *marker) testedUnlessNegated(s *syntax.Stmt) {
	if s.Negated || s.Background {
		m.skip(s)
		return
	}
	m.tested(s)
}

// assignsPipe recognises "size=$(dump | wc -c)".
func assignsPipe(s *syntax.Stmt) bool {
	c, ok := s.Cmd.(*syntax.CallExpr)
	if !ok || len(c.Args) > 0 || len(c.Assigns) != 1 {
		return false
	}
	return contains(c, func(sub *syntax.CmdSubst) bool { return len(sub.Stmts) == 1 && pipeOf(sub.Stmts[0]) != nil })
}
