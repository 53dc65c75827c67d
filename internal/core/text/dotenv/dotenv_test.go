package dotenv

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestValues(t *testing.T) {
	for text, want := range map[string]string{
		"A=b":       "b",
		"A=":        "",
		"A= # none": "",
		"\ufeff# note\r\n\r\nexport A = b c \r\n": "b c",
		"A=1\nexport A\n":                         "1",
		"A=pa#ss$word # note":                     "pa#ss$word",
		`A={"k": "ü=1"}`:                          `{"k": "ü=1"}`,
		`A='$PATH\n' # note`:                      `$PATH\n`,
		`A="\"1\"\n\$PATH \d"`:                    "\"1\"\n$PATH \\d",
		"A=\"1\n#2\"\nB=3":                        "1\n#2",
		"B=/opt\nA=${B}/bin:$PATH":                "/opt/bin:/bin",
		"A=1\nA=${NONE:-2}":                       "2",
	} {
		env := map[string]string{"PATH": "/bin"}
		require.NoError(t, Parse([]byte(text), env), text)
		require.Equal(t, want, env["A"], text)
	}
}

func TestErrorsNameTheLineAndNoValue(t *testing.T) {
	for _, line := range []string{"hush", "A: hush", "hush hush=1", `A="hush`, "A='x' hush", "A=${hush}", "A=${hush", "A=hush\x00"} {
		err := Parse([]byte("B='1\n2'\n"+line+"\n"), map[string]string{})
		require.ErrorContains(t, err, "line 3: ", line)
		require.NotContains(t, err.Error(), "hush")
	}
	doubling := "A=x\n" + strings.Repeat("A=$A$A\n", 20)
	require.ErrorContains(t, Parse([]byte(doubling), map[string]string{}), "expand to more than")
}
