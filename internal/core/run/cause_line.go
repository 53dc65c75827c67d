package run

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

// maxAfterError is how many ordinary lines may follow an error that still counts as the cause. A program
// that has printed more has probably got over the error.
const maxAfterError = 10

// CauseLine returns the line that says what went wrong in the output of a failed command, cut like LastLine.
// That is the last error near the end, or else the last line that is no stack frame, hint or summary.
func CauseLine(output string) string {
	lines := strings.Split(output, "\n")
	var indentedError, lastOrdinary, below string
	ordinary := 0
	for i, line := range slices.Backward(lines) {
		line = terminal.Plain(line)
		text := strings.TrimSpace(line)
		isGoFrame := strings.HasPrefix(below, "\t") && strings.Contains(below, ".go:") && !strings.Contains(text, ": ")
		below = line
		switch {
		case isGoFrame || isTrailer(text):
		case isIndented(line): // source code, or a detail of the line above. But Laravel indents all its lines.
			if indentedError == "" && saysError(text) {
				indentedError = text
			}
		case saysError(text) || endsTraceback(lines[:i]):
			return LastLine(text)
		default:
			lastOrdinary = cmp.Or(lastOrdinary, text)
			ordinary++
		}
		if ordinary > maxAfterError {
			break
		}
	}
	return LastLine(cmp.Or(indentedError, lastOrdinary, output))
}

func isIndented(line string) bool {
	return strings.HasPrefix(line, " ") || strings.HasPrefix(line, "\t")
}

// endsTraceback reports whether the lines end in the frames of a Python traceback. The exception
// follows them, and may have any name.
func endsTraceback(lines []string) bool {
	for _, line := range slices.Backward(lines) {
		line = terminal.Plain(line)
		if !isIndented(line) {
			return false
		}
		if strings.HasPrefix(line, `  File "`) {
			return true
		}
	}
	return false
}

// isTrailer reports whether a line is one of those that programs print after their error: a stack frame, a
// hint, or a summary that only says that something has failed.
func isTrailer(text string) bool {
	if isBlank := strings.Trim(strings.TrimPrefix(text, "npm error"), "{}[]()^~,; ") == ""; isBlank {
		return true
	}
	beginnings := [...]string{
		"at ", "... ", "Suppressed: ", // Java
		"Node.js v", "(Use `node ", "throw ", "npm error A complete log", "npm error   ", "npm error To see ", "npm ERR! A complete log", // Node.js
		"#", "Stack trace:", "thrown in ", "PHP Stack trace:", // PHP
		"goroutine ", "[signal ", "exit status ", // Go
		"from ", "Did you mean?", // Ruby
		"(Background on this error",                                                            // SQLAlchemy
		"password retrieved from file", "LINE ", "DETAIL:", "CONTEXT:", "QUERY:", "STATEMENT:", // PostgreSQL
		"rsync error: ", "curl failed to verify", "fatal: Could not read from remote repository", "Please make sure you have", "and the repository exists",
	}
	if slices.ContainsFunc(beginnings[:], func(b string) bool { return strings.HasPrefix(text, b) }) {
		return true
	}
	isSummaryOfMake := strings.HasPrefix(text, "make") && strings.Contains(text, ": *** [")
	isSourceOfLaravel := strings.Contains(text, "▕")
	return isSummaryOfMake || isSourceOfLaravel || isHint(text)
}

// isHint reports whether a line is labelled as in "hint: …" or "pg_dump: detail: …".
func isHint(text string) bool {
	parts := strings.SplitN(strings.ToLower(text), ": ", 3)
	labels := parts[:len(parts)-1]
	isLabel := func(label string) bool { return slices.Contains([]string{"hint", "detail", "note", "notice"}, label) }
	return len(labels) > 0 && !saysError(labels[0]) && slices.ContainsFunc(labels, isLabel)
}

// saysError reports whether a line has a word with which programs report an error. A path such as error.log
// is no such word, nor is a count such as "0 failed", nor anything after the word "warning".
func saysError(text string) bool {
	if strings.HasPrefix(text, "curl: (") {
		return true
	}
	text = strings.TrimPrefix(text, "npm error") // npm begins each line of its advice so
	words := wordsOf(text)
	var before string
	for i, written := range words {
		written = strings.Trim(written, ".'")
		word := strings.ToLower(written)
		isClass := strings.HasSuffix(written, "Error") || strings.HasSuffix(written, "Exception") || strings.HasSuffix(written, ".ERROR")
		switch {
		case word == "warning" || word == "warn":
			return false
		case isErrorPhrase(before + " " + word):
			return true
		case before == "0" || before == "no" || before == "without":
		case isClass || isErrorWord(word):
			return true
		case word == "failed" && strings.Contains(text, ": "): // a bare "Backup failed" says less than the error above it
			isZeroCount := i+1 < len(words) && words[i+1] == "0"
			return !isZeroCount
		}
		before = word
	}
	return false
}

// wordsOf splits a line into words. A path is one word.
func wordsOf(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("/._-'", r)
	})
}

func isErrorWord(word string) bool {
	return slices.Contains([]string{
		"error", "fatal", "exception", "panic", "critical", "emerg", "errno", "sqlstate", "killed", "aborted",
		"cannot", "can't", "couldn't", "unable", "denied", "refused", "invalid", "illegal", "unreachable",
	}, word)
}

func isErrorPhrase(phrase string) bool {
	return slices.Contains([]string{
		"could not", "not found", "no such", "no space", "timed out", "not permitted", "not exist", "of memory", "segmentation fault",
	}, phrase)
}
