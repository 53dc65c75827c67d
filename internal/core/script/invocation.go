package script

import (
	"path"
	"slices"
	"strings"
)

// Invocation is a command that gives text to a shell with -c.
type Invocation struct {
	// Shell is the name of the program, such as "bash".
	Shell string
	// Options are the arguments between the program and the text.
	Options []string
	// Text is the argument with the number Index.
	Text  string
	Index int
}

// IsShell reports whether an interpreter with its options, such as "/usr/bin/env bash -e", is a shell that takes -c.
func IsShell(interpreter []string) bool { return shellIndex(interpreter) >= 0 }

// shellIndex returns the number of the argument that names a shell, or -1.
func shellIndex(args []string) int {
	i := 0
	if len(args) > 1 && path.Base(args[0]) == "env" {
		i = 1
		if args[1] == "-S" {
			i = 2
		}
	}
	shells := []string{"sh", "bash", "dash", "ash", "ksh", "zsh"}
	if i < len(args) && slices.Contains(shells, path.Base(args[i])) {
		return i
	}
	return -1
}

// Find returns the text that args give to a shell, as in "bash -eo pipefail -c TEXT".
func Find(args []string) (Invocation, bool) {
	shell := shellIndex(args)
	if shell < 0 {
		return Invocation{}, false
	}
	i, takesText := shell+1, false
	for i < len(args) && isOption(args[i]) {
		option := args[i]
		i++
		if option == "--" {
			break
		}
		if !strings.HasPrefix(option, "--") {
			takesText = takesText || strings.Contains(option, "c")
			i += strings.Count(strings.ToLower(option), "o") // -o and -O have a value
		}
	}
	if !takesText || i >= len(args) {
		return Invocation{}, false
	}
	return Invocation{Shell: path.Base(args[shell]), Options: args[shell+1 : i], Text: args[i], Index: i}, true
}

func isOption(arg string) bool { return strings.HasPrefix(arg, "-") || strings.HasPrefix(arg, "+") }

// IsPOSIX reports whether the shell may lack the syntax that bash has added.
func (i Invocation) IsPOSIX() bool { return i.Shell == "sh" || i.Shell == "dash" || i.Shell == "ash" }

// MayHideFailures reports whether the text is for sh or bash, and may be more than one program. If not, it is
// not worth parsing.
func (i Invocation) MayHideFailures() bool {
	canMark := i.IsPOSIX() || i.Shell == "bash"
	return canMark && strings.ContainsAny(strings.TrimSpace(i.Text), "\n;|&(`")
}
