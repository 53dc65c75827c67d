package script

import (
	"slices"

	"mvdan.cc/sh/v3/syntax"
)

// ending has the statements with which a script may end. There are several if it ends with a branch.
type ending struct {
	// lastPipe has the steps that are InLastPipe.
	lastPipe map[*syntax.Stmt]bool
	// filters has the stages that get a filterMark.
	filters map[*syntax.Stmt]bool
}

func (m *marker) findEnding() {
	m.ending = ending{lastPipe: map[*syntax.Stmt]bool{}, filters: map[*syntax.Stmt]bool{}}
	m.eachLast(m.file.Stmts, m.noteLastPipe)
	m.eachLast(m.file.Stmts, m.noteFilters)
}

// eachLast calls visit for the statements of list after which nothing more runs if they succeed. It does not look into
// loops and pipes. decides says that the statement's exit code is that of the list, and is not tested.
func (m *marker) eachLast(list []*syntax.Stmt, visit func(s *syntax.Stmt, decides bool)) {
	if len(list) == 0 {
		return
	}
	s := list[len(list)-1]
	whenTested := func(s *syntax.Stmt, _ bool) { visit(s, false) }
	if isExit(s) && m.handlingBy(s) == checked {
		m.eachLast(list[:len(list)-1], visit)
		return
	}
	if s.Background {
		return
	}
	if f := m.functions[commandName(s)]; f != nil && m.isUsedOnce(commandName(s)) {
		m.eachLast(f.bodies[:1], visit)
	}
	switch c := s.Cmd.(type) {
	case *syntax.ForClause, *syntax.WhileClause:
		return
	case *syntax.IfClause:
		endsAfterTest := c.Else == nil && m.givesUpIfItFails(c)
		if endsAfterTest {
			m.eachLast(c.Cond, whenTested)
		}
	case *syntax.BinaryCmd:
		if c.Op == syntax.OrStmt {
			m.eachLast([]*syntax.Stmt{c.X}, whenTested)
		}
		if pipeOf(s) == nil {
			m.eachLast([]*syntax.Stmt{c.Y}, visit)
		}
	}
	for _, body := range bodiesOf(s.Cmd) {
		m.eachLast(body, visit)
	}
	visit(s, !s.Negated)
}

// isUsedOnce reports whether only one word of the script, beside its declaration, names a function.
func (m *marker) isUsedOnce(name string) bool {
	uses := 0
	each(m.file, func(w *syntax.Word) {
		if literal(w.Parts) == name {
			uses++
		}
	})
	return uses == 1
}

// noteLastPipe is called for a statement with which the script may end. Of a stage that is a group, only the end
// counts: in "{ mkdir out; send; } | tee log", work has followed the mkdir.
func (m *marker) noteLastPipe(s *syntax.Stmt, _ bool) {
	for _, stage := range pipeOf(s) {
		m.eachLast([]*syntax.Stmt{stage}, func(last *syntax.Stmt, _ bool) {
			m.ending.lastPipe[last] = true
			m.noteLastPipe(last, true)
		})
	}
}

// noteFilters is called for a statement with which the script may end. In "index | grep -v 'known warning'", grep
// exits with 1 if all is well, so the earlier stages decide. That is not so if one of them asks a question.
func (m *marker) noteFilters(s *syntax.Stmt, decides bool) {
	stages := pipeOf(s)
	first := len(stages)
	for first > 1 && m.runs(stages[first-1], program.isFilter) {
		first--
	}
	asks := func(stage *syntax.Stmt) bool { return m.mayAnswerNo(stage) && !m.runs(stage, program.isFilter) }
	if !decides || first == len(stages) || slices.ContainsFunc(stages[:first], asks) {
		return
	}
	if !m.pipefail {
		first = len(stages) - 1
	}
	for _, filter := range stages[first:] {
		m.ending.filters[filter] = true
	}
}
