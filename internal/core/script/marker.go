package script

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// marker finds the steps of a script.
type marker struct {
	*Script

	functions map[string]*function
	feedsPipe map[*syntax.Stmt]bool
	// stale has the functions whose handling has changed since their bodies were walked.
	stale []*function

	// These say what the script does anywhere in its text.
	pipefail, lastpipe, errtrace, exportsFunctions, collectsBackground bool

	steps []markedStep
}

// function is a function that the script declares, perhaps more than once.
type function struct {
	bodies []*syntax.Stmt
	// handling is that of the call that excuses the most, because all calls share the marks of the body.
	handling handling
	called   bool
	// mayAnswerNo is valid if examined is set.
	examined, mayAnswerNo bool
}

// markedStep is a step with its place in the text.
type markedStep struct {
	Step

	from, to int
	// alone says that the step has a process of its own, as a stage of a pipe has.
	alone bool
	// harmless has the exit codes that are no failure of this step.
	harmless []int
}

// findSteps returns the steps of s, each before those inside it.
func findSteps(s *Script) []markedStep {
	m := newMarker(s)
	m.list(s.file.Stmts, checked)
	for len(m.stale) > 0 {
		f := m.stale[0]
		m.stale = m.stale[1:]
		m.function(f)
	}
	// The handling of each function is now known, so this walk finds the right steps.
	m.steps = nil
	m.list(s.file.Stmts, checked)
	for _, name := range slices.Sorted(maps.Keys(m.functions)) {
		m.function(m.functions[name])
	}
	return m.steps
}

func newMarker(s *Script) *marker {
	m := &marker{Script: s, functions: map[string]*function{}, feedsPipe: map[*syntax.Stmt]bool{}}
	each(s.file, func(d *syntax.FuncDecl) {
		if d.Name == nil {
			return
		}
		if m.functions[d.Name.Value] == nil {
			m.functions[d.Name.Value] = &function{}
		}
		f := m.functions[d.Name.Value]
		f.bodies = append(f.bodies, d.Body)
	})
	options := program{args: slices.Clone(s.Options)}
	waits, signals := false, strings.Contains(s.Text, "$!")
	each(s.file, func(stmt *syntax.Stmt) {
		words := strings.Fields(m.head(stmt))
		if len(words) == 0 {
			return
		}
		switch words[0] {
		case "set", "shopt":
			options.args = append(options.args, words[1:]...)
		case "export", "declare", "typeset":
			m.exportsFunctions = m.exportsFunctions || program{args: words}.hasFlag("f")
		case "wait":
			waits = waits || len(words) == 1
		case "kill", "jobs", "disown":
			signals = true
		}
	})
	m.pipefail = options.has("pipefail")
	m.lastpipe = options.has("lastpipe")
	m.errtrace = options.has("errtrace") || options.hasFlag("E")
	m.collectsBackground = waits && !signals
	return m
}

// head returns the text of a simple command or a declaration, and "" for other statements.
func (m *marker) head(s *syntax.Stmt) string {
	switch s.Cmd.(type) {
	case *syntax.CallExpr, *syntax.DeclClause:
		return m.source(s.Cmd)
	}
	return ""
}

// function walks the bodies of f. An exported function may run in another shell, which lacks the code of the marks.
func (m *marker) function(f *function) {
	if !f.called || m.exportsFunctions {
		return
	}
	for _, body := range f.bodies {
		m.statement(body, f.handling)
	}
}

// called notes a use of the function with this name, if there is one.
func (m *marker) called(name string, h handling) {
	f := m.functions[name]
	if f == nil || f.called && f.handling >= h {
		return
	}
	f.called, f.handling = true, h
	m.stale = append(m.stale, f)
}

// skip passes over a part of the script in which no step counts. The functions that it calls are then handled.
func (m *marker) skip(n syntax.Node) {
	if len(m.functions) > 0 {
		each(n, func(s *syntax.Stmt) { m.called(commandName(s), handled) })
	}
}

// list walks statements that run one after the other. last is the handling of the last one.
func (m *marker) list(stmts []*syntax.Stmt, last handling) {
	for i, s := range stmts {
		h := last
		if i+1 < len(stmts) && last != handled {
			h = m.handlingBy(stmts[i+1])
		}
		m.statement(s, h)
	}
}

// statement walks a statement that runs in the shell of the statements around it, unless it ends with &.
func (m *marker) statement(s *syntax.Stmt, h handling) {
	isUnknown := s.Coprocess || s.Background && !m.collectsBackground
	switch {
	case h == handled, s.Negated, isUnknown:
		m.skip(s)
	case s.Background: // a plain wait drops the exit codes
		m.command(s, ignored, true)
	default:
		m.command(s, h, false)
	}
}

// command walks the command of s. alone is as in markedStep.
func (m *marker) command(s *syntax.Stmt, h handling, alone bool) {
	switch c := s.Cmd.(type) {
	case nil, *syntax.FuncDecl, *syntax.TestClause, *syntax.ArithmCmd, *syntax.LetClause:
	case *syntax.CallExpr:
		m.call(s, c, h, alone)
	case *syntax.DeclClause:
		m.assignments(s, h, alone)
	case *syntax.BinaryCmd:
		m.binary(c, h)
	default:
		m.compound(s, h, alone)
	}
}

func (m *marker) binary(c *syntax.BinaryCmd, h handling) {
	switch c.Op {
	case syntax.Pipe, syntax.PipeAll:
		m.pipe(stagesOf(c), h)
		return
	case syntax.AndStmt:
		m.statement(c.X, checked)
	case syntax.OrStmt:
		// In "dump | gzip && echo ok || echo failed", neither branch learns of a failed dump.
		if and, ok := c.X.Cmd.(*syntax.BinaryCmd); ok && and.Op == syntax.AndStmt {
			m.statement(and.X, checked)
			m.skip(and.Y)
		} else if m.givesUp(c.Y) {
			m.tested(c.X)
		} else {
			m.skip(c.X)
		}
	}
	m.statement(c.Y, h)
}

// tested walks a statement after whose failure the script gives up, as in "dump | gzip || exit 1". That test only
// sees the last stage of a pipe, so the others count. They do not if the pipe asks a question, which they help to answer.
func (m *marker) tested(s *syntax.Stmt) {
	c, ok := s.Cmd.(*syntax.BinaryCmd)
	isPipe := ok && (c.Op == syntax.Pipe || c.Op == syntax.PipeAll)
	if isPipe && !m.mayAnswerNo(s) {
		m.statement(s, checked)
		return
	}
	m.skip(s)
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

// pipe walks the stages of a pipe, whose exit code has the handling h.
func (m *marker) pipe(stages []*syntax.Stmt, h handling) {
	earlier := ignored
	if m.pipefail || h == excused {
		earlier = h
	}
	listsProcesses := slices.ContainsFunc(stages, func(s *syntax.Stmt) bool { return m.runs(s, program.listsProcesses) })
	first := len(m.steps)
	for i, s := range stages {
		if m.runs(s, program.stopsReading) {
			for k := first; k < len(m.steps); k++ {
				m.steps[k].harmless = append(m.steps[k].harmless, brokenPipeCodes()...)
			}
			first = len(m.steps)
		}
		switch isLast := i == len(stages)-1; {
		case listsProcesses, s.Negated:
			m.skip(s)
		case isLast:
			m.command(s, h, !m.lastpipe)
		default:
			m.feedsPipe[s] = true
			m.command(s, earlier, true)
		}
	}
}

// runs reports whether s is a simple command whose program has a property.
func (m *marker) runs(s *syntax.Stmt, property func(program) bool) bool {
	c, ok := s.Cmd.(*syntax.CallExpr)
	return ok && len(c.Args) > 0 && property(m.programOf(c))
}

// compound walks a block, a loop or a branch. One with a process of its own is also a step, because an exit
// inside it, by -e or by the command of that name, does not end the script.
func (m *marker) compound(s *syntax.Stmt, h handling, alone bool) {
	_, isSubshell := s.Cmd.(*syntax.Subshell)
	isStep := isSubshell && !alone || alone && !m.errtrace
	if isStep && h == ignored && !m.mayAnswerNo(s) {
		m.add(s, "a group of commands", alone, nil)
	}
	switch c := s.Cmd.(type) {
	case *syntax.IfClause:
		for branch := c; branch != nil; branch = branch.Else {
			givesUpOtherwise := branch.Else != nil && len(branch.Else.Cond) == 0 && m.listGivesUp(branch.Else.Then)
			if givesUpOtherwise && len(branch.Cond) == 1 {
				m.tested(branch.Cond[0])
				continue
			}
			m.list(branch.Cond, handled)
		}
	case *syntax.WhileClause:
		m.list(c.Cond, handled)
		h = max(inLoop(h), handlingIn(firstPart(s).Cmd))
	case *syntax.ForClause:
		h = inLoop(h)
	case *syntax.TimeClause:
		if m.IsPOSIX() { // in dash, time is a program, which cannot run a group
			h = handled
		}
	}
	for _, body := range bodiesOf(s.Cmd) {
		m.list(body, h)
	}
}

// inLoop returns the handling of the last statement in a loop. The loop's exit code is only that of its last round.
func inLoop(h handling) handling {
	if h == checked {
		return ignored
	}
	return h
}

// call walks a simple command.
func (m *marker) call(s *syntax.Stmt, c *syntax.CallExpr, h handling, alone bool) {
	name := commandName(s)
	if len(c.Args) == 0 || isDeclaration(name) {
		m.assignments(s, h, alone)
		return
	}
	m.skip(c) // substitutions in the arguments
	isFunction := m.functions[name] != nil
	m.called(name, h)
	if isFunction || name == "trap" { // as in "retry upload"
		for _, argument := range literals(c)[1:] {
			m.called(argument, handled)
		}
	}
	printsOnly := (name == "echo" || name == "printf") && len(s.Redirs) == 0
	switch {
	case h != ignored:
	case isFunction:
		keepsErrTrap := !alone || !m.errtrace
		if keepsErrTrap && !m.mayAnswerNo(s) {
			m.add(s, name, alone, nil)
		}
	case !isNoStep(name) && !printsOnly:
		p := m.programOf(c)
		p.isSilenced = discardsErrors(s)
		p.onlyPrints = !m.feedsPipe[s] && len(s.Redirs) == 1
		m.add(s, p.label(), alone, p.answers())
	}
}

// assignments walks the command substitutions in the values of variables.
func (m *marker) assignments(s *syntax.Stmt, h handling, alone bool) {
	syntax.Walk(s.Cmd, func(n syntax.Node) bool {
		sub, ok := n.(*syntax.CmdSubst)
		if !ok || len(sub.Stmts) == 0 {
			return true
		}
		first := sub.Stmts[0]
		switch {
		case !m.canMarkInside(sub):
			m.skip(sub)
			if h == ignored && !m.mayAnswerNo(s) {
				m.add(s, cmp.Or(commandName(first), "a command substitution"), alone, nil)
			}
		case len(sub.Stmts) == 1 && !first.Negated && !first.Background:
			m.command(first, h, true)
		default:
			m.list(sub.Stmts, h)
		}
		return false
	})
}

// canMarkInside reports whether marks are safe in a substitution. Between backquotes, the parser's positions leave
// out backslashes. Bash 5.2 rewrites a substitution, and loses a semicolon if that has a here-document.
func (m *marker) canMarkInside(sub *syntax.CmdSubst) bool {
	hasEscapes := sub.Backquotes && strings.Contains(m.source(sub), `\`)
	return !hasEscapes && !contains(sub, func(r *syntax.Redirect) bool { return r.Op == syntax.Hdoc || r.Op == syntax.DashHdoc })
}

// add makes s a step. It ends with its last redirection, but before the text of a here-document.
func (m *marker) add(s *syntax.Stmt, name string, alone bool, harmless []int) {
	from, to := s.Cmd.Pos().Offset(), s.Cmd.End().Offset()
	for _, r := range s.Redirs {
		from = min(from, r.Pos().Offset())
		to = max(to, r.Word.End().Offset())
	}
	step := Step{Line: int(s.Pos().Line()), Program: name}
	m.steps = append(m.steps, markedStep{Step: step, from: int(from), to: int(to), alone: alone, harmless: harmless})
}
