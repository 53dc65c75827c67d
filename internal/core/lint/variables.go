package lint

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/placeholder"
)

// maxReferences limits how many different variables of one text are examined.
const maxReferences = 100

const variableChars = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

// references returns the variables with Belfry's prefix that text names as $NAME, ${NAME} or $(NAME).
func references(text string) (names []string) {
	for len(names) < maxReferences {
		before, rest, found := strings.Cut(text, job.VariablePrefix)
		if !found {
			break
		}
		text = strings.TrimLeft(rest, variableChars)
		name := job.VariablePrefix + rest[:len(rest)-len(text)]
		if strings.HasSuffix(strings.TrimRight(before, "{("), "$") && len(name) < 2*job.MaxName && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// variables finds Belfry's variables where they stay text, and those that it does not set.
func (c *checker) variables(s *subject) {
	for _, t := range s.Templates() {
		c.unfilled(s, t)
	}
	c.shellVariablesInEnv(s)
	c.unexpandedValues(s, "env.", s.Env, "use the variable in the command")
	c.unexpanded(s, "working_dir", s.WorkingDir, "use cd in the command")
	c.unexpanded(s, "image", s.Image, "write a job for each image")
	for name, p := range s.Params {
		c.unexpanded(s, "params."+name+".default", p.Default, "apply the default in the command when the parameter is empty")
	}
	if mentions := func(text string) bool { return strings.Contains(text, job.VariablePrefix) }; mentions(s.Stdin) || slices.ContainsFunc(s.Command, mentions) {
		c.commandVariables(s)
	}
}

// unfilled finds the variables and placeholders that a call or a message sends as text.
func (c *checker) unfilled(s *subject, t job.Template) {
	setting := "placeholders: true in " + string(s.Kind())
	if variables := references(t.Text); len(variables) > 0 {
		c.unexpanded(s, t.Field, t.Text, placeholderHint(s.Job, variables[0], setting))
	}
	if s.FillsPlaceholders() {
		return
	}
	for _, name := range placeholder.All(t.Text) {
		if job.PlaceholderVariable(name) != "" {
			c.found(s, Unexpanded, t.Field, "{"+name+"} is not filled in here, so it is passed on as literal text", "set "+setting)
			return
		}
	}
}

// placeholderHint says what a call or a message has in place of a variable.
func placeholderHint(j *job.Job, variable, setting string) string {
	for _, name := range j.OwnPlaceholders() {
		if job.PlaceholderVariable(name) == variable {
			return "write {" + name + "}, with " + setting
		}
	}
	return setting + " fills in {params.NAME}, {needs.JOB.OUTPUT} and {timer_key}; headers such as Belfry-Attempt have the rest"
}

// shellVariablesInEnv finds values such as /opt/bin:$PATH. It looks only for variables that the
// command has, because another $ may be part of a password.
func (c *checker) shellVariablesInEnv(s *subject) {
	for name, value := range s.Env {
		for _, rest := range strings.Split(value, "$")[1:] {
			rest = strings.TrimPrefix(rest, "{")
			used := strings.TrimSuffix(rest, strings.TrimLeft(rest, variableChars))
			_, inEnv := s.Env[used]
			_, isSecret := s.Secrets[used]
			if inEnv || isSecret || slices.Contains([]string{"PATH", "HOME", "USER", "LOGNAME", "LANG", "PWD"}, used) {
				c.found(s, Unexpanded, "env."+name, "$"+used+" is not expanded here, so it is passed on as literal text",
					"write the whole value, or export "+name+" in the command")
				break
			}
		}
	}
}

// commandVariables is variables for a command and its input.
func (c *checker) commandVariables(s *subject) {
	whole, line := strings.Join(s.Command, " "), readCommand(s)
	c.unknownVariables(s, "command", whole)
	if slices.ContainsFunc(line.words, expands) {
		c.unknownVariables(s, "stdin", s.Stdin)
		return
	}
	c.unexpanded(s, "stdin", s.Stdin, "pipe the text in from the command")
	switch {
	case line.isFile:
	case !line.isShell:
		c.unexpanded(s, "command", whole, "a list runs without a shell; write the command as one string")
	default:
		if line.parsed != nil {
			c.unexpanded(s, "command", line.parsed.SingleQuoted(), "a shell expands it in double quotes, but not in single ones")
		}
		c.unexpanded(s, "command", strings.Join(line.args[line.shell.Index+1:], " "), "use it in the shell's text, not in its arguments")
	}
}

// expands reports whether a word is a program that may expand variables in its arguments or its input.
func expands(word string) bool {
	return slices.Contains([]string{
		"sh", "bash", "dash", "ash", "ksh", "zsh", "fish", "csh", "tcsh", "eval", "trap", "envsubst", "su", "runuser", "flock", "parallel", "make",
	}, path.Base(word))
}

func (c *checker) unexpanded(s *subject, field, text, hint string) {
	if names := references(text); len(names) > 0 {
		c.found(s, Unexpanded, field, "$"+names[0]+" is not expanded here, so it is passed on as literal text", hint)
	}
}

func (c *checker) unexpandedValues(s *subject, prefix string, values map[string]string, hint string) {
	for name, value := range values {
		c.unexpanded(s, prefix+name, value, hint)
	}
}

// unknownVariables finds undeclared parameters, and near misses of other variables. A name that is
// like none may come from a file that the command reads. The checks of needs cover outputs.
func (c *checker) unknownVariables(s *subject, field, text string) {
	known, params := s.OwnVariables(), job.ParamVariable("")
	for _, name := range references(text) {
		if slices.Contains(known, name) || name == params || strings.HasPrefix(name, job.InputPrefix) || strings.Contains(text, name+"=") {
			continue
		}
		var near, hint string
		if strings.HasPrefix(name, params) {
			near, hint = job.NearestVariable(params, name, known), "declare it in params"
		} else {
			near = cmp.Or(job.NearestVariable(job.VariablePrefix, name, known), job.NearestVariable(params, name[len(job.VariablePrefix):], known))
		}
		for _, k := range known {
			if near == "" && strings.HasPrefix(name, k+"_") {
				hint = "write ${" + k + "} if the name ends there"
			}
		}
		if near != "" {
			hint = "did you mean $" + near + "?"
		}
		if hint != "" {
			c.found(s, UnknownVariable, field, "Belfry does not set $"+name+", so it is empty", hint)
		}
	}
}
