package executor

import (
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// DescribeCommand returns the command of a with its settings and variables, for people. It leaves
// out the variables that come from the host and from files.
func (a *Attempt) DescribeCommand() (string, error) {
	env, err := a.Environment(nil)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	line := func(name, value string) {
		if value != "" {
			fmt.Fprintf(&text, "%s: %s\n", name, strings.ReplaceAll(strings.TrimSuffix(value, "\n"), "\n", "\n  "))
		}
	}
	line("command", a.commandLine())
	line("shell", a.Shell)
	line("image", a.Image)
	line("user", a.User)
	line("working_dir", a.WorkingDir)
	if a.Timeout > 0 {
		line("timeout", job.FormatDuration(a.Timeout))
	}
	line("stdin", a.Stdin)
	line("env_file", strings.Join(a.EnvFilePaths(), ", "))
	text.WriteString("env:\n  " + strings.Join(env, "\n  ") + "\n")
	return text.String(), nil
}

// commandLine returns the script of a shell command as it is, and other commands with each argument in quotes.
func (a *Attempt) commandLine() string {
	if text := a.Summary(); text != strings.Join(a.Command, " ") {
		return text
	}
	return fmt.Sprintf("%q", a.Command)
}
