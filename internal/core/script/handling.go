package script

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// handling says what a script does with the exit code of a statement. Each value excuses more than the one before.
type handling int

const (
	// ignored means that nothing looks at the code, so every step counts.
	ignored handling = iota
	// checked means that the script sees the code, or exits with it. The steps count whose failure that code hides,
	// such as the earlier stages of a pipe.
	checked
	// excused means that the last command may fail, with its whole pipe. Earlier lines of a block still count.
	excused
	// handled means that no step counts, as in a condition.
	handled
)

// handlingBy returns what next, the following statement, does with the exit code of the one before it.
func (m *marker) handlingBy(next *syntax.Stmt) handling {
	if c, ok := next.Cmd.(*syntax.CallExpr); ok {
		switch strings.Join(literals(c), " ") {
		case "true", ":", "exit 0", "return 0":
			return excused
		case "exit", "return":
			return checked
		}
	}
	start := firstPart(next)
	if f := m.functions[commandName(start)]; f != nil {
		return max(handlingIn(start.Cmd), handlingIn(firstPart(f.bodies[0]).Cmd))
	}
	if m.passesCodeToProgram(start) {
		return ignored
	}
	return handlingIn(start.Cmd)
}

// passesCodeToProgram recognises "curl $MONITOR/$?", which does nothing about a failure.
func (m *marker) passesCodeToProgram(s *syntax.Stmt) bool {
	if list := binaryOf(s, syntax.AndStmt, syntax.OrStmt); list != nil {
		return m.passesCodeToProgram(list.X)
	}
	isProgram := m.functions[commandName(s)] == nil && m.runs(s, func(p program) bool { return !p.usesCode() })
	return isProgram && handlingIn(s.Cmd) == checked
}

// isClosingExit reports whether next is an "exit 0" that has the script's last line to itself.
// Many scripts end so by habit, which says nothing about the statement before.
func (m *marker) isClosingExit(next *syntax.Stmt) bool {
	isLast := next == m.file.Stmts[len(m.file.Stmts)-1]
	if !isLast || !slices.Equal(wordsOf(next), []string{"exit", "0"}) {
		return false
	}
	before := m.Text[:next.Pos().Offset()]
	return strings.HasSuffix(strings.TrimRight(before, " \t"), "\n")
}

// testsCode recognises "[ $? -eq 24 ]".
func (m *marker) testsCode(s *syntax.Stmt) bool {
	isTest := among(commandName(s), "[ test")
	switch s.Cmd.(type) {
	case *syntax.TestClause, *syntax.ArithmCmd:
		isTest = true
	}
	return isTest && !s.Negated && handlingIn(s.Cmd) == checked
}

// handlingIn looks for the variables that hold the last exit code. c may be nil.
func handlingIn(c syntax.Command) handling {
	reads := func(name string) bool {
		return contains(c, func(p *syntax.ParamExp) bool { return p.Param != nil && p.Param.Value == name })
	}
	switch {
	case c == nil:
		return ignored
	case reads("PIPESTATUS"):
		return excused
	case reads("?"):
		return checked
	}
	return ignored
}

// firstPart returns the part of s that runs first, and so still sees the exit code of the statement before s.
func firstPart(s *syntax.Stmt) *syntax.Stmt {
	var list []*syntax.Stmt
	switch c := s.Cmd.(type) {
	case *syntax.IfClause:
		list = c.Cond
	case *syntax.WhileClause:
		list = c.Cond
	case *syntax.Block:
		list = c.Stmts
	case *syntax.Subshell:
		list = c.Stmts
	case *syntax.CaseClause:
		return &syntax.Stmt{Cmd: &syntax.TestClause{X: c.Word}}
	case *syntax.ForClause, *syntax.FuncDecl:
		return &syntax.Stmt{}
	}
	if len(list) == 0 {
		return s
	}
	return firstPart(list[0])
}

// lastOf returns the statement with which s ends, if s is a block or calls a function such as die. Otherwise it returns s.
func (m *marker) lastOf(s *syntax.Stmt) *syntax.Stmt {
	if block, ok := s.Cmd.(*syntax.Block); ok && len(block.Stmts) > 0 {
		s = block.Stmts[len(block.Stmts)-1]
	}
	if f := m.functions[commandName(s)]; f != nil {
		s = f.bodies[0]
	}
	if block, ok := s.Cmd.(*syntax.Block); ok && len(block.Stmts) > 0 {
		s = block.Stmts[len(block.Stmts)-1]
	}
	return s
}

// givesUp reports whether s ends with an exit that is not "exit 0".
func (m *marker) givesUp(s *syntax.Stmt) bool {
	last := m.lastOf(s)
	return commandName(last) == "exit" && m.handlingBy(last) != excused
}

// givesUpAfterNegation is givesUp for what follows "! command". There, a plain exit returns 0.
func (m *marker) givesUpAfterNegation(s *syntax.Stmt) bool {
	return m.givesUp(s) && m.handlingBy(m.lastOf(s)) == ignored
}

// givesUpIfItFails reports whether the script gives up if the command in the condition of branch fails.
func (m *marker) givesUpIfItFails(branch *syntax.IfClause) bool {
	if len(branch.Cond) != 1 {
		return false
	}
	if branch.Cond[0].Negated {
		return len(branch.Then) > 0 && m.givesUpAfterNegation(branch.Then[len(branch.Then)-1])
	}
	otherwise := branch.Else
	hasElse := otherwise != nil && len(otherwise.Cond) == 0 && len(otherwise.Then) > 0
	return hasElse && m.givesUp(otherwise.Then[len(otherwise.Then)-1])
}

// mayAnswerNo reports whether s can end with an exit code that is no failure, because its last command is a
// question or is handled. A function that ends with "test -e x && rm x" is an example.
func (m *marker) mayAnswerNo(s *syntax.Stmt) bool {
	if s.Negated {
		return true
	}
	switch c := s.Cmd.(type) {
	case *syntax.CallExpr:
		return m.callMayAnswerNo(s, c)
	case *syntax.BinaryCmd:
		hidesEarlierStages := c.Op == syntax.OrStmt || !m.pipefail
		return c.Op == syntax.AndStmt || m.mayAnswerNo(c.Y) || !hidesEarlierStages && m.mayAnswerNo(c.X)
	case *syntax.TestClause, *syntax.ArithmCmd, *syntax.LetClause:
		return true
	}
	return slices.ContainsFunc(bodiesOf(s.Cmd), m.listMayAnswerNo) || contains(s, passesHandledCodeOn)
}

func (m *marker) listMayAnswerNo(list []*syntax.Stmt) bool {
	if len(list) == 0 {
		return false
	}
	last := list[len(list)-1]
	if isExit(last) && m.handlingBy(last) == checked {
		return m.listMayAnswerNo(list[:len(list)-1])
	}
	return m.mayAnswerNo(last)
}

func (m *marker) callMayAnswerNo(s *syntax.Stmt, c *syntax.CallExpr) bool {
	if len(c.Args) == 0 {
		return contains(c, func(sub *syntax.CmdSubst) bool { return m.listMayAnswerNo(sub.Stmts) })
	}
	f := m.functions[literal(c.Args[0].Parts)]
	if f == nil {
		return m.redirectedProgram(s, c).answers() != nil
	}
	if !f.examined { // this also ends a recursion
		f.examined = true
		f.mayAnswerNo = slices.ContainsFunc(f.bodies, m.mayAnswerNo)
	}
	return f.mayAnswerNo
}

// passesHandledCodeOn recognises "test -d x || return", which leaves early with the code of the test.
func passesHandledCodeOn(c *syntax.BinaryCmd) bool {
	call, isCall := c.Y.Cmd.(*syntax.CallExpr)
	return c.Op == syntax.OrStmt && isCall && isExit(c.Y) && len(call.Args) == 1
}

func isExit(s *syntax.Stmt) bool { return commandName(s) == "exit" || commandName(s) == "return" }

// bodiesOf returns the lists of a compound command from which its exit code can come. It leaves out conditions.
func bodiesOf(c syntax.Command) (bodies [][]*syntax.Stmt) {
	switch c := c.(type) {
	case *syntax.Block:
		bodies = append(bodies, c.Stmts)
	case *syntax.Subshell:
		bodies = append(bodies, c.Stmts)
	case *syntax.ForClause:
		bodies = append(bodies, c.Do)
	case *syntax.WhileClause:
		bodies = append(bodies, c.Do)
	case *syntax.IfClause:
		for branch := c; branch != nil; branch = branch.Else {
			bodies = append(bodies, branch.Then)
		}
	case *syntax.CaseClause:
		for _, item := range c.Items {
			bodies = append(bodies, item.Stmts)
		}
	case *syntax.TimeClause:
		if c.Stmt != nil {
			bodies = append(bodies, []*syntax.Stmt{c.Stmt})
		}
	}
	return bodies
}
