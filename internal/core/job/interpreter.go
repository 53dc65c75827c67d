package job

import (
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/script"
)

// maxShell bounds the field shell. Linux allows as much for a line with #!.
const maxShell = 255

// isText reports whether the command has the form that a string in a job file gets.
func (a *Action) isText() bool {
	return len(a.Command) == 3 && a.Command[0] == "/bin/sh" && a.Command[1] == "-c"
}

// Interpreter returns the program, with its options, that a line with #! or the field shell chooses for the
// command. It is empty if the command runs as it is stored.
func (a *Action) Interpreter() []string {
	if !a.isText() {
		return nil
	}
	chosen := a.Shell
	if rest, found := strings.CutPrefix(a.Command[2], "#!"); found {
		chosen, _, _ = strings.Cut(rest, "\n")
	}
	return strings.Fields(chosen)
}

// IsScriptFile reports whether the command begins with #!. It then runs as a file, also in a shell.
func (a *Action) IsScriptFile() bool {
	return len(a.Interpreter()) > 0 && strings.HasPrefix(a.Command[2], "#!")
}

// Arguments returns the program and the arguments with which the command starts. If its interpreter is no shell,
// the caller must write file to disk and append the path, because interpreters differ in how they take text.
// A shell gets the text with -c, which the caller replaces if the command IsScriptFile.
func (a *Action) Arguments() (args []string, file string) {
	interpreter := a.Interpreter()
	switch {
	case len(interpreter) == 0:
		return a.Command, ""
	case !script.IsShell(interpreter):
		return interpreter, a.Command[2]
	}
	endsOptions := func(arg string) bool { return arg == "-" || arg == "--" } // as in "#!/bin/sh -"
	return append(slices.DeleteFunc(interpreter, endsOptions), "-c", a.Command[2]), ""
}

func (c *Checker) shell(j *Job) {
	switch {
	case j.Shell == "":
	case !j.isText():
		c.fail("shell", "only applies to a command that is a string", "write the command as one string, or remove shell")
	case strings.TrimSpace(j.Shell) == "", strings.ContainsAny(j.Shell, "\"'{\n\x00"):
		c.fail("shell", "must be a program and its options, without quotes or placeholders", "as in bash -e")
	}
}
