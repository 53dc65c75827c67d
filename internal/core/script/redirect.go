package script

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Where a stream can go, beside a file.
const (
	ownStdout = "/dev/stdout"
	ownStderr = "/dev/stderr"
	discarded = "/dev/null"
	elsewhere = "/dev/fd"
)

// These bound the result of OutputFiles.
const (
	maxFiles    = 3
	maxFileName = 200
)

// streams says where the redirections of a statement send its output. A file is spelled as in the script, without quotes.
type streams struct{ stdout, stderr string }

func (s *Script) streamsOf(stmt *syntax.Stmt) streams {
	to := map[string]string{"1": ownStdout, "2": ownStderr, "-": discarded}
	for _, r := range stmt.Redirs {
		stream := "1"
		if r.N != nil {
			stream = r.N.Value
		}
		target := strings.NewReplacer(`"`, "", "'", "").Replace(s.source(r.Word))
		switch r.Op { //nolint:exhaustive // the others are for input
		case syntax.RdrOut, syntax.AppOut, syntax.RdrClob:
			to[stream] = followDevice(target, to)
		case syntax.RdrAll, syntax.AppAll:
			to["1"], to["2"] = target, target
		case syntax.DplOut:
			other, isKnown := to[target]
			namesFile := r.N == nil && strings.ContainsAny(target, "/.") // >&file is &>file
			switch {
			case isKnown:
				to[stream] = other
			case namesFile:
				to["1"], to["2"] = target, target
			default:
				to[stream] = elsewhere
			}
		}
	}
	return streams{to["1"], to["2"]}
}

// followDevice returns where output for target goes, given where the streams go so far.
func followDevice(target string, to map[string]string) string {
	switch target {
	case ownStdout:
		return to["1"]
	case ownStderr:
		return to["2"]
	}
	return target
}

// discardsErrors reports whether s, or a group around it, has 2>/dev/null in any spelling.
func (m *marker) discardsErrors(s *syntax.Stmt) bool {
	stderr := m.streamsOf(s).stderr
	if stderr == ownStderr {
		return isInside(s, m.silenced)
	}
	return stderr == discarded
}

// isFile reports whether a stream's target is a file that somebody could read later.
func isFile(target string) bool {
	isDevice := strings.HasPrefix(target, "/dev/") || strings.HasPrefix(target, "/proc/")
	isProcess := strings.HasPrefix(target, ">(")
	return !isDevice && !isProcess && len(target) <= maxFileName
}

// OutputFiles returns the first files to which a failed step has sent its output. If step is nil, it returns those
// of the commands from which the script can have its exit code.
func (s *Script) OutputFiles(step *Step) (files []string) {
	if len(s.file.Stmts) == 0 {
		return nil
	}
	m := newMarker(s)
	last := spanOf(s.file.Stmts[len(s.file.Stmts)-1])
	mayEndEarly := m.errexit || contains(s.file, func(stmt *syntax.Stmt) bool { return commandName(stmt) == "exit" })
	each(s.file, func(stmt *syntax.Stmt) {
		to := s.streamsOf(stmt)
		isForAll := slices.Equal(wordsOf(stmt), []string{"exec"})
		hasFailed := isForAll || last.has(spanOf(stmt).from)
		if step != nil {
			hasFailed = isForAll || m.leadsTo(stmt, step.offset)
		}
		mayHaveEnded := step == nil && mayEndEarly
		mayHaveFailed := hasFailed || mayHaveEnded
		writesText := among(commandName(stmt), "echo printf cat date :")
		switch {
		case mayHaveFailed && isFile(to.stderr):
			files = appendNew(files, to.stderr)
		case hasFailed && isFile(to.stdout) && !writesText:
			files = appendNew(files, to.stdout)
		}
	})
	return files[:min(len(files), maxFiles)]
}

// leadsTo reports whether the text at offset is in s, or in a function that s calls.
func (m *marker) leadsTo(s *syntax.Stmt, offset int) bool {
	has := func(s *syntax.Stmt) bool { return spanOf(s).has(offset) }
	f := m.functions[commandName(s)]
	if f != nil && slices.ContainsFunc(f.bodies, has) {
		return true
	}
	return has(s)
}

func appendNew(list []string, item string) []string {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}
