package run

import (
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

// ErrorLine returns the first line that reports an error in the stderr of a successful command, cut like LastLine,
// or "". It is stricter than CauseLine, because nothing else suggests that something went wrong.
func ErrorLine(stderr string) string {
	for line := range strings.Lines(stderr) {
		line = terminal.Plain(strings.TrimRight(line, "\r\n"))
		isTrace := strings.HasPrefix(line, "+") // of set -x
		if isTrace || isIndented(line) {
			continue
		}
		if saysError(line) && !isHint(line) && !isHarmless(line) {
			return LastLine(line)
		}
	}
	return ""
}

// isHarmless reports whether a line with a word for an error is a warning, has a low log level, or denies the error,
// as in "error=nil". Its first label decides.
func isHarmless(line string) bool {
	if strings.HasPrefix(line, "W: ") { // apt
		return true
	}
	words := wordsOf(strings.ToLower(line))
	for i, word := range words {
		word = strings.Trim(word, ".'")
		isWarning := strings.HasSuffix(word, "warning") || slices.Contains([]string{"warn", "wrn", "deprecated"}, word)
		switch {
		case isWarning, strings.HasSuffix(word, ".info"), slices.Contains([]string{"info", "inf", "debug", "dbg", "notice"}, word):
			return true
		case isErrorWord(word):
			return i+1 < len(words) && slices.Contains([]string{"0", "nil", "null", "none", "false", "count", "rate"}, words[i+1])
		}
	}
	return false
}
