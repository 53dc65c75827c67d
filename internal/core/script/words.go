package script

import (
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Words returns the words and assignments of the script, without here-documents. Each quoted or computed part
// of a word becomes "_".
func (s *Script) Words() (words []string) {
	leftOut := map[*syntax.Word]bool{}
	syntax.Walk(s.file, func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.Redirect:
			leftOut[n.Hdoc] = true
		case *syntax.Assign:
			if n.Name != nil && n.Value != nil {
				words = append(words, n.Name.Value+"="+unquoted(n.Value))
				leftOut[n.Value] = true
			}
		case *syntax.ParamExp:
			return false
		case *syntax.Word:
			if !leftOut[n] {
				words = append(words, unquoted(n))
			}
		}
		return true
	})
	return words
}

func unquoted(w *syntax.Word) string {
	var text strings.Builder
	for _, part := range w.Parts {
		if plain, ok := part.(*syntax.Lit); ok {
			text.WriteString(plain.Value)
		} else {
			text.WriteByte('_')
		}
	}
	return text.String()
}

// SingleQuoted returns the parts of the script that are in single quotes, with spaces between them.
func (s *Script) SingleQuoted() string {
	var parts []string
	each(s.file, func(q *syntax.SglQuoted) { parts = append(parts, q.Value) })
	return strings.Join(parts, " ")
}

// LeavesBackground reports whether the script starts a command with &, and neither waits for it nor kills it
// afterwards. A command that setsid starts does not count, because it is a daemon.
func (s *Script) LeavesBackground() (left bool) {
	each(s.file, func(stmt *syntax.Stmt) {
		switch name := path.Base(commandName(stmt)); {
		case name == "wait", name == "kill":
			left = false
		case stmt.Background && !contains(stmt, isSetsid):
			left = true
		}
	})
	return left
}

func isSetsid(l *syntax.Lit) bool { return path.Base(l.Value) == "setsid" }

// SkipsExitTrap reports whether the script has a trap for EXIT, and none for a signal, such as "SIGTERM". When that
// signal ends dash or BusyBox's sh, they do not run the former.
func (s *Script) SkipsExitTrap(signal string) bool {
	name := strings.TrimPrefix(signal, "SIG")
	number := map[string]string{"HUP": "1", "INT": "2", "QUIT": "3", "TERM": "15"}[name]
	var onExit, onSignal bool
	each(s.file, func(stmt *syntax.Stmt) {
		words := slices.DeleteFunc(wordsOf(stmt), func(word string) bool { return word == "--" })
		setsTrap := len(words) > 2 && words[0] == "trap" && words[1] != "-"
		if !setsTrap {
			return
		}
		for _, condition := range words[2:] {
			condition = strings.TrimPrefix(strings.ToUpper(condition), "SIG")
			isComputed := condition == ""
			onExit = onExit || condition == "EXIT" || condition == "0"
			onSignal = onSignal || condition == name || condition == number || isComputed
		}
	})
	return onExit && !onSignal
}
