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
	pipefail, lastpipe, errtrace, errexit, exportsFunctions, collectsBackground, kills bool
	// lenient has the parts of the text between "set +e" and "set -e", and the functions that those call.
	lenient []span
	// silenced has the groups and loops whose stderr is discarded.
	silenced []span
	ending   ending

	// inLoopList is set while the list of a for loop is walked.
	inLoopList bool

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
	span

	kind markKind
	// operands is the text that the mark of a wait or a source expands again.
	operands string
	// alone says that the step has a process of its own, as a stage of a pipe has.
	alone bool
	// harmless has the exit codes that are no failure of this step.
	harmless []int
}

// findSteps returns the steps of s, each before those inside it.
func findSteps(s *Script) []markedStep {
	m := newMarker(s)
	m.findEnding()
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
	each(s.file, func(c *syntax.BinaryCmd) {
		if c.Op == syntax.Pipe || c.Op == syntax.PipeAll {
			m.noteFeeder(c)
		}
	})
	options := program{args: slices.Clone(s.Options)}
	waits, signals := false, strings.Contains(s.Text, "$!") || strings.Contains(s.Text, "${!}")
	each(s.file, func(stmt *syntax.Stmt) {
		if bodiesOf(stmt.Cmd) != nil && m.streamsOf(stmt).stderr == discarded {
			m.silenced = append(m.silenced, spanOf(stmt))
		}
		words := strings.Fields(m.head(stmt))
		if len(words) == 0 {
			return
		}
		m.kills = m.kills || m.runs(stmt, program.kills)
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
	m.errexit = options.has("errexit") || options.hasFlag("e")
	m.collectsBackground = waits && !signals
	m.lenient = lenientParts(s.file)
	return m
}

// noteFeeder notes the stage before the operator of a pipe. The parser puts the earlier stages into c.X.
func (m *marker) noteFeeder(c *syntax.BinaryCmd) {
	stage := c.X
	if earlier := binaryOf(stage, syntax.Pipe, syntax.PipeAll); earlier != nil {
		stage = earlier.Y
	}
	m.feedsPipe[stage] = true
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
		switch {
		case i+1 == len(stmts), last == handled:
		case m.isClosingExit(stmts[i+1]):
			h = ignored
		default:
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
	case syntax.AndStmt:
		m.and(c, h)
	case syntax.OrStmt:
		m.or(c, h)
	}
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
		case m.ending.filters[s]:
			m.skip(s)
			m.steps = append(m.steps, m.stepAt(s, "grep", filterMark))
		case isLast:
			m.command(s, h, !m.lastpipe)
		default:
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
			if m.givesUpIfItFails(branch) {
				m.tested(branch.Cond[0])
				continue
			}
			m.list(branch.Cond, handled)
		}
	case *syntax.WhileClause:
		m.list(c.Cond, handled)
		h = max(inLoop(h), handlingIn(firstPart(s).Cmd))
	case *syntax.ForClause:
		m.loopList(c)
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

// loopList walks the substitutions in "for x in $(list)". The shell drops their exit codes.
func (m *marker) loopList(c *syntax.ForClause) {
	words, ok := c.Loop.(*syntax.WordIter)
	if !ok {
		return
	}
	outer := m.inLoopList
	m.inLoopList = true
	for _, item := range words.Items {
		eachSubstitution(item, func(sub *syntax.CmdSubst) { m.substitution(sub, ignored) })
	}
	m.inLoopList = outer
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
	if isFunction {
		m.extendLenience(s, m.functions[name])
	}
	if isFunction || name == "trap" { // as in "retry upload"
		for _, argument := range literals(c)[1:] {
			m.called(argument, handled)
		}
	}
	printsOnly := (name == "echo" || name == "printf") && len(s.Redirs) == 0
	switch {
	case name == "wait" && !isFunction && !alone:
		m.wait(s, c, h)
	case h != ignored:
	case isFunction:
		keepsErrTrap := !alone || !m.errtrace
		if keepsErrTrap && !m.mayAnswerNo(s) {
			m.add(s, name, alone, nil)
		}
	case !isNoStep(name) && !printsOnly:
		if among(name, "source .") && !alone {
			m.sourcedFile(s, c)
		}
		p := m.redirectedProgram(s, c)
		m.add(s, p.label(), alone, p.answers())
	}
}

// redirectedProgram returns the program of c, the command of s, with what becomes of its output.
func (m *marker) redirectedProgram(s *syntax.Stmt, c *syntax.CallExpr) program {
	p := m.programOf(c)
	mayFindNothing := m.inLoopList && p.usualName() == "ls" // as in: for f in $(ls *.log)
	p.isSilenced = m.discardsErrors(s) || mayFindNothing
	p.onlyPrints = !m.feedsPipe[s] && m.streamsOf(s).stdout == ownStdout
	return p
}

// wait walks "wait $ids", which only returns the exit code of the last process. A script that kills expects those
// codes to be failures. 127 means that the shell no longer knows a process.
func (m *marker) wait(s *syntax.Stmt, c *syntax.CallExpr, h handling) {
	ids := c.Args[1:]
	if len(ids) == 0 || m.kills || h > checked || m.programOf(c).hasFlag("nfp") {
		return
	}
	operands, ok := m.repeatable(ids)
	if ok {
		step := m.stepAt(s, "wait", waitMark)
		step.operands = operands
		m.keep(s, step)
	}
	if h == ignored {
		m.add(s, "wait", false, []int{127})
	}
}

// sourcedFile marks a source whose file may be missing. Its exit code cannot tell, because 1 may also be the answer
// of the file's last command.
func (m *marker) sourcedFile(s *syntax.Stmt, c *syntax.CallExpr) {
	if len(c.Args) < 2 || m.discardsErrors(s) {
		return
	}
	file, ok := m.repeatable(c.Args[1:2])
	if ok && !strings.HasPrefix(file, "-") {
		step := m.stepAt(s, commandName(s), sourceMark)
		step.operands = file
		m.keep(s, step)
	}
}

// repeatable returns the text of words, and whether a mark may expand it a second time.
func (m *marker) repeatable(words []*syntax.Word) (text string, ok bool) {
	text = m.Text[spanOf(words[0]).from:spanOf(words[len(words)-1]).to]
	return text, !strings.ContainsAny(text, "(`<>\n")
}

// assignments walks the command substitutions in the values of variables.
func (m *marker) assignments(s *syntax.Stmt, h handling, alone bool) {
	eachSubstitution(s.Cmd, func(sub *syntax.CmdSubst) {
		m.substitution(sub, h)
		countsAsWhole := !m.canMarkInside(sub) && h == ignored && !m.mayAnswerNo(s)
		if countsAsWhole {
			m.add(s, cmp.Or(commandName(sub.Stmts[0]), "a command substitution"), alone, nil)
		}
	})
}

// eachSubstitution calls visit for the outermost command substitutions in root that are not empty.
func eachSubstitution(root syntax.Node, visit func(*syntax.CmdSubst)) {
	syntax.Walk(root, func(n syntax.Node) bool {
		sub, ok := n.(*syntax.CmdSubst)
		if ok && len(sub.Stmts) > 0 {
			visit(sub)
		}
		return !ok
	})
}

// substitution walks the commands of sub, whose exit code has the handling h.
func (m *marker) substitution(sub *syntax.CmdSubst, h handling) {
	first := sub.Stmts[0]
	listsProcesses := contains(sub, func(s *syntax.Stmt) bool { return m.runs(s, program.listsProcesses) })
	switch {
	case listsProcesses, !m.canMarkInside(sub):
		m.skip(sub)
	case len(sub.Stmts) == 1 && !first.Negated && !first.Background:
		m.command(first, h, true)
	default:
		m.list(sub.Stmts, h)
	}
}

// canMarkInside reports whether marks are safe in a substitution. Between backquotes, the parser's positions leave
// out backslashes. Bash 5.2 rewrites a substitution, and loses a semicolon if that has a here-document.
func (m *marker) canMarkInside(sub *syntax.CmdSubst) bool {
	hasEscapes := sub.Backquotes && strings.Contains(m.source(sub), `\`)
	return !hasEscapes && !contains(sub, func(r *syntax.Redirect) bool { return r.Op == syntax.Hdoc || r.Op == syntax.DashHdoc })
}

// add makes s a step with the usual mark.
func (m *marker) add(s *syntax.Stmt, name string, alone bool, harmless []int) {
	step := m.stepAt(s, name, usualMark)
	step.alone, step.harmless = alone, harmless
	m.keep(s, step)
}

// keep adds the step of s, unless the script expects that to fail. Even then, it cannot see the earlier stages of a pipe.
func (m *marker) keep(s *syntax.Stmt, step markedStep) {
	if m.feedsPipe[s] || !m.isLenient(s) {
		m.steps = append(m.steps, step)
	}
}

// stepAt returns s as a step. It ends with its last redirection, but before the text of a here-document.
func (m *marker) stepAt(s *syntax.Stmt, name string, kind markKind) markedStep {
	place := spanOf(s.Cmd)
	for _, r := range s.Redirs {
		place.from = min(place.from, spanOf(r).from)
		place.to = max(place.to, spanOf(r.Word).to)
	}
	step := Step{Line: int(s.Pos().Line()), Program: name, InLastPipe: m.ending.lastPipe[s], InLoopList: m.inLoopList, offset: place.from}
	return markedStep{Step: step, span: place, kind: kind}
}
