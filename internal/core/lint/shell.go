package lint

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/script"
)

// commandLine is a job's command as far as lints need it.
type commandLine struct {
	// shell is zero unless isShell is set.
	shell   script.Invocation
	isShell bool
	// args has the program and its arguments. isFile says that the text goes to another interpreter than a shell.
	args   []string
	isFile bool
	words  []string
	// parsed is nil if the text is only words, or if the parser has returned err.
	parsed *script.Script
	err    error
}

// readCommand parses the command of s. Most commands are only words, and skipping the parser for those keeps
// large files fast.
func readCommand(s *subject) commandLine {
	args, file := s.Arguments()
	line := commandLine{args: args, words: args, isFile: file != ""}
	line.shell, line.isShell = script.Find(args)
	if !line.isShell {
		return line
	}
	text := line.shell.Text
	line.words = strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || r == '\t' || r == '\n' })
	hasSyntax := strings.ContainsAny(text, "\n;|&()<>[{$`'\"#=") || strings.HasPrefix(text, "source ")
	if !hasSyntax {
		return line
	}
	line.parsed, line.err = script.Parse(line.shell)
	if line.err == nil {
		line.words = line.parsed.Words()
	}
	return line
}

// openQuote returns the quote that is not closed at the end of the text, or 0.
func (l *commandLine) openQuote() byte {
	syntaxErr, ok := errors.AsType[*script.SyntaxError](l.err)
	if !ok {
		return 0
	}
	return syntaxErr.OpenQuote
}

// background finds commands that leave a process in the background, which fails the run.
func (c *checker) background(s *subject, line *commandLine) {
	hasChosen := s.Linger || s.NoLinger || s.RunsAsUnderCron()
	if line.parsed != nil && !hasChosen && line.parsed.LeavesBackground() {
		c.found(s, Backgrounds, "command", `"&" leaves a process in the background, which is stopped when the command exits`,
			"let the command wait for it, or let it survive with linger: true")
	}
}

// bashOnly finds the syntax of bash in text for /bin/sh, which is dash on Debian and Ubuntu.
func (c *checker) bashOnly(s *subject, line *commandLine) {
	if line.parsed == nil || !line.shell.IsPOSIX() {
		return
	}
	construct := line.parsed.BashOnly()
	if construct == "" {
		return
	}
	hint := "set shell: bash"
	switch {
	case jobfile.IsCrontab(s.Source):
		hint = "write SHELL=/bin/bash above this line"
	case strings.HasPrefix(line.shell.Text, "#!"):
		hint = "begin the script with #!/bin/bash, or remove that line and set shell: bash"
	case line.args[0] != "/bin/sh" && s.Shell == "":
		hint = "write the command as one string, and set shell: bash"
	}
	c.found(s, BashOnly, "command", fmt.Sprintf("%s needs bash, but the command runs in %s", construct, line.shell.Shell), hint)
}

// skippedTrap finds a cleanup that does not run when a timeout stops the script. Bash runs it, but dash does not.
func (c *checker) skippedTrap(s *subject, line *commandLine) {
	if line.parsed == nil || !line.shell.IsPOSIX() || s.Timeout == 0 {
		return
	}
	signal := cmp.Or(string(s.StopSignal), "SIGTERM")
	if line.parsed.SkipsExitTrap(signal) {
		c.found(s, SkippedTrap, "command", line.shell.Shell+" does not run the EXIT trap when the timeout stops the script",
			fmt.Sprintf("add the line: trap 'exit 1' %s", strings.TrimPrefix(signal, "SIG")))
	}
}

// uncheckedSteps finds scripts that run without the check of their steps.
func (c *checker) uncheckedSteps(s *subject, line *commandLine) {
	if s.LastExitCodeOnly || !line.shell.MayHideFailures() {
		return
	}
	err := line.err
	if err == nil {
		_, err = line.parsed.Mark(s.ExitCodes.Succeed)
	}
	if err != nil {
		c.found(s, UncheckedSteps, "command", err.Error()+", so only its last exit code counts",
			"correct the script, or set last_exit_code_only: true to accept that")
	}
}
