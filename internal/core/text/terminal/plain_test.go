package terminal_test

import (
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

func TestPlain(t *testing.T) {
	for name, c := range map[string]struct{ in, want string }{
		"text":                      {"<b>\tзима 冬 👩\u200d🔧\n", "<b>\tзима 冬 👩\u200d🔧\n"},
		"colours":                   {"\x1b[1;31mERROR\x1b(B\x1b[m\x1b[K disk full\n", "ERROR disk full\n"},
		"a link":                    {"see \x1b]8;;http://example.org\x1b\\here\x1b]8;;\x07", "see here"},
		"a sequence that is cut":    {"a\x1b[3\x1b[31mb\x1b[", "ab"},
		"CRLF":                      {"a\r\nb\r\n", "a\nb\n"},
		"CRLF around a reset":       {"\x1b[31mERROR\r\x1b[0m\n", "ERROR\n"},
		"a progress bar":            {"get\n 1 %\r50 %\rfailed\n", "get\nfailed\n"},
		"a progress bar at its end": {"50 %\r60 %\r", "60 %"},
		"a progress bar of npm":     {"50 %\x1b[2K\x1b[1Gfailed", "failed"},
		"an erased progress bar":    {"failed\n50 %\r\x1b[K", "failed\n"},
		"backspaces":                {"a\n\b|\b/\bé\bdone", "a\ndone"},
		"control characters":        {"a\x00\x07\x7f\u0085\u202eb\r\x07", "ab"},
		"invalid UTF-8":             {"caf\xe9", "caf\ufffd"},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.want, terminal.Plain(c.in)) })
	}
}

// TestPlainHasNoControls checks any output, and that no line is lost.
func TestPlainHasNoControls(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		output := strings.Join(rapid.SliceOfN(pieces(), 0, 40).Draw(t, "pieces"), "")
		plain := terminal.Plain(output)
		require.True(t, utf8.ValidString(plain))
		require.False(t, strings.ContainsFunc(plain, func(c rune) bool { return unicode.IsControl(c) && c != '\n' && c != '\t' }), "%q", plain)
		require.Equal(t, strings.Count(output, "\n"), strings.Count(plain, "\n"))
		require.Equal(t, plain, terminal.Plain(plain))
	})
}
