package lint

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

// The findings of this file quote nothing of a command, which may contain a secret.

// command examines what a job runs.
func (c *checker) command(s *subject) {
	line := readCommand(s)
	text, open := line.shell.Text, line.openQuote()
	c.background(s, &line)
	c.bashOnly(s, &line)
	c.skippedTrap(s, &line)
	explained := c.doubts(s, text, open != 0)
	switch {
	case explained:
	case open != 0:
		c.found(s, OpenQuote, "command", fmt.Sprintf("a %c is not closed, so the shell refuses the command", open),
			"close it, or put a backslash before it")
	default:
		c.uncheckedSteps(s, &line)
	}
	c.typography(s, line.words, line.isShell)
	c.docker(s, line.words)
	c.suggestAction(s, line.words, text)
	if jobfile.IsCrontab(s.Source) {
		if user := jobfile.UserColumn(text); user != "" {
			c.found(s, UserColumn, "command", fmt.Sprintf("%q looks like a user name, but is run as the program", user),
				`only /etc/crontab and /etc/cron.d have that column; "belfry import --as system" converts such a file`)
		}
	}
}

// doubts reports the texts that the file's format has changed. It returns whether it
// has said why the command is cut off.
func (c *checker) doubts(s *subject, text string, hasOpenQuote bool) (explained bool) {
	for _, d := range c.set.Doubts(s.Job) {
		inQuotes := d.Field == "command" && hasOpenQuote
		isText := slices.Contains([]string{"stdin", "description", "http.body", "kafka.value"}, d.Field) ||
			strings.HasPrefix(d.Field, "command") || strings.HasPrefix(d.Field, "env.")
		switch d.Cause {
		case jobfile.CutAtComment, jobfile.CutAtHash:
			if inQuotes || isText && d.Cause == jobfile.CutAtHash {
				explained = explained || inQuotes
				c.found(s, CutAtHash, d.Field, `YAML ends the value at " #", and takes the rest of the line for a comment`,
					"if that is part of the value, put the value in quotes. If it is a comment, add a space after the #")
			}
		case jobfile.CutAtPercent:
			if inQuotes || s.Stdin == "" || !readsInput(text) {
				explained = true
				c.found(s, BarePercent, d.Field, "the command ends at the first %, and the rest of the line is its input", `write \% for a percent sign`)
			}
		case jobfile.EmptyLimit:
			c.found(s, EmptyLimit, d.Field, d.Field+" is empty or zero, so it is ignored and does not restrict the job", `give it a value, or remove it. To keep the job from running, set "paused: true"`)
		case jobfile.LostTab:
			c.found(s, LostTab, d.Field, "the tab in this value is dropped", `write a space, or \t in double quotes`)
		}
	}
	return explained
}

// readsInput reports whether a command is one that is usually given input after a %.
func readsInput(command string) bool {
	words := strings.Fields(command)
	if len(words) == 0 || strings.HasSuffix(command, "+") || strings.Contains(command, "date ") {
		return false
	}
	return slices.Contains([]string{
		"mail", "mailx", "mutt", "sendmail", "wall", "write", "logger", "cat", "tee", "sort", "sh", "bash", "psql", "mysql", "sqlite3", "ftp", "sftp", "nc",
	}, path.Base(words[0]))
}

// typography finds the characters that word processors and wikis put in place of
// quotes, dashes and blanks. Inside quotes and inside words they are text.
func (c *checker) typography(s *subject, words []string, isShell bool) {
	for _, word := range words {
		previous := rune(0)
		for i, r := range word {
			if r <= unicode.MaxASCII {
				previous = r
				continue
			}
			next, _ := utf8.DecodeRuneInString(strings.TrimPrefix(word[i:], string(r)))
			what := ""
			switch {
			case strings.ContainsRune("“”„‘’", r) && isShell && (previous == 0 || previous == '='):
				what = fmt.Sprintf("the typographic quote %c is not treated as a quote", r)
			case strings.ContainsRune("‐‑–—−", r) && (previous == 0 || previous == '-') && (unicode.IsLetter(next) || next == '-'):
				what = fmt.Sprintf("the typographic dash %c (U+%04X) is not the hyphen that begins an option", r, r)
			case isShell && (unicode.IsSpace(r) || r == '\u200B'):
				what = fmt.Sprintf("the no-break or invisible space U+%04X does not separate words", r)
			}
			if previous = r; what != "" {
				c.found(s, Typography, "command", what, "it was probably pasted from a document; replace it with the plain ASCII character")
				return
			}
		}
	}
}

// docker finds commands whose work Docker's daemon does. Belfry can only end the client.
func (c *checker) docker(s *subject, words []string) {
	for i, word := range words {
		if name := word[strings.LastIndexByte(word, '/')+1:]; name != "docker" && name != "docker-compose" || i > 0 && words[i-1] == "echo" {
			continue
		}
		for k, next := range words[i+1:] {
			if next == "run" || next == "exec" {
				c.found(s, DockerRun, "command", `a timeout or a cancellation stops only the docker command, not its container. The limits in "resources" do not apply to the container either`,
					"use isolation: container with an image, or limit the time inside the container")
				return
			}
			// The word before an option's value is the option.
			if !strings.HasPrefix(next, "-") && next != "container" && next != "compose" && !strings.HasPrefix(words[i+k], "-") {
				break
			}
		}
	}
}
