package secret_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/secret"
)

// TestMaskedHoweverItIsCut: no value is passed on, whatever pieces the command
// writes it in, and all else is.
func TestMaskedHoweverItIsCut(t *testing.T) {
	const key = "-----BEGIN KEY-----\nabcdefgh\n"
	values := map[string]string{"A": "hunter2", "B": "hunter2hunter3", "C": key, "SHORT": "x"}
	rapid.Check(t, func(t *rapid.T) {
		parts := rapid.SliceOf(rapid.SampledFrom([]string{"hunter2", "hunter2hunter3", "hunt", "hunter", "x", " ", key, "abcdefgh", "-----"})).Draw(t, "parts")
		text := strings.Join(parts, "")
		var out [2]strings.Builder
		m := secret.NewMask(values, func(stream string, p []byte) {
			if stream == executor.Stdout {
				out[0].Write(p)
			} else {
				out[1].Write(p)
			}
		})
		for rest := text; rest != ""; {
			n := rapid.IntRange(1, len(rest)).Draw(t, "n")
			m.Output(executor.Stdout, []byte(rest[:n]))
			m.Output(executor.Stderr, []byte("."))
			rest = rest[n:]
		}
		m.Close()
		got := out[0].String()
		require.NotContains(t, got, "hunter2")
		require.NotContains(t, got, "hunter3", "the end of a value that begins with another")
		require.NotContains(t, got, "abcdefgh")
		require.Equal(t, strings.Count(text, "x"), strings.Count(got, "x"))
		require.Empty(t, strings.Trim(out[1].String(), "."))
	})
}

// TestMaskLinesOfValue writes the output byte by byte.
func TestMaskLinesOfValue(t *testing.T) {
	for name, c := range map[string]struct{ value, output, want string }{
		"a short line":         {"username-alice\npin1234", "pin is pin1234.", "pin is ***."},
		"four characters":      {"alice\n1234", "1234\n", "***\n"},
		"CRLF in the value":    {"alice\r\n1234", "1234 alice\n", "*** ***\n"},
		"CR in the value":      {"alice\r1234", "1234\n", "***\n"},
		"CRLF in the output":   {"al\n123", "al\r\n123\r\n", "***\r\n"},
		"LF in the output":     {"al\r\n123", "al\n123\n", "***\n"},
		"unquoted":             {"al\n  123", "al 123\n", "***\n"},
		"unquoted with CRLF":   {"al\r\n123", "al\r 123\n", "***\n"},
		"an indented line":     {"db:\n    hunter2 \n", "[hunter2]", "[***]"},
		"blanks around a word": {" hunter2 ", "[hunter2]", "[***]"},
		"JSON of PHP":          {"ab/cd+e=", `"ab\/cd+e="`, `"***"`},
		"JSON of .NET":         {"+ab/cd", `"\u002Bab/cd"`, `"***"`},
		"JSON of Python":       {"grün🔑", `"gr\u00fcn\ud83d\udd11"`, `"***"`},
		"a query":              {"ab/ cü=", "?t=ab%2f+c%C3%BC%3D&", "?t=***&"},
		"a URL in JSON":        {"ab/cd+e", `ab\/cd%2Be`, "***"},
		"escapes in the value": {`a\n%41`, `a\n%41 a\\n%41 a%5Cn%2541`, "*** *** ***"},
		"broken escapes":       {"ab/cd", `ab%2 ab\u00 ab\ud83d 5%`, `ab%2 ab\u00 ab\ud83d 5%`},
		"not a secret":         {"{\n    \n  hunter2\n}", "{    }\n", "{    }\n"},
	} {
		var out strings.Builder
		m := secret.NewMask(map[string]string{"A": c.value}, func(_ string, p []byte) { out.Write(p) })
		for _, b := range []byte(c.output) {
			m.Output(executor.Stdout, []byte{b})
		}
		m.Close()
		require.Equal(t, c.want, out.String(), name)
	}
}
