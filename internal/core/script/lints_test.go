package script_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/script"
)

func parse(t *testing.T, text string) *script.Script {
	t.Helper()
	s, err := script.Parse(script.Invocation{Shell: "sh", Text: text})
	require.NoError(t, err, text)
	return s
}

func TestFind(t *testing.T) {
	for want, args := range map[int][]string{
		2: {"/bin/sh", "-c", "text", "name", "argument"},
		3: {"bash", "--norc", "-ec", "text"},
		4: {"bash", "-eo", "pipefail", "-c", "text"},
		5: {"/usr/bin/env", "-S", "bash", "-c", "--", "text"},
	} {
		in, ok := script.Find(args)
		require.True(t, ok, args)
		require.Equal(t, want, in.Index)
		require.Equal(t, "text", in.Text)
	}
	for _, args := range [][]string{nil, {"sh"}, {"sh", "-c"}, {"sh", "file", "-c", "x"}, {"python3", "-c", "x"}, {"env", "-S"}, {"sh", "-co"}} {
		_, ok := script.Find(args)
		require.False(t, ok, args)
	}
}

func TestLeavesBackground(t *testing.T) {
	for text, want := range map[string]bool{
		"work &":                   true,
		"work >/dev/null 2>&1 &\n": true,
		"cd /srv && nohup work &":  true,
		"work & echo $! >pid":      true,
		"(work &)":                 true,
		"work >x 2>&1 & disown":    true,
		"nohup work":               false,
		"nohup setsid work &":      false,
		"a & b & wait":             false,
		"a & b; kill $!":           false,
		"work &> x":                false,
		"a && b 2>&1":              false,
		`echo "a &" 'x &' \&`:      false,
		"":                         false,
	} {
		require.Equal(t, want, parse(t, text).LeavesBackground(), text)
	}
}

func TestBashOnly(t *testing.T) {
	for text, want := range map[string]string{
		"backup &> /dev/null":                "&>",
		"backup &>> log":                     "&>>",
		"source venv/bin/activate; run":      "source",
		"if [[ -e x ]]; then a; fi":          "[[",
		"set -eo pipefail":                   "pipefail",
		"diff <(a) <(b)":                     "<(",
		"cat <<< $x":                         "<<<",
		"function f { a; }":                  "function",
		"a=(1 2)":                            "an array",
		"echo ${x:0:8}":                      "${name:offset}",
		"sleep $((RANDOM % 60)) $RANDOM":     "$RANDOM",
		"sleep $((RANDOM % 60))":             "$RANDOM",
		"cp a{,.old}":                        "{a,b}",
		"for i in {1..3}; do a; done":        "{a,b}",
		"[ a == b ]":                         "== in a test",
		". ./env; a >log 2>&1 & wait":        "",
		"find . -exec rm {} +; echo '[[ &>'": "",
		"echo ${x:-a} ${x%.*} $((1 + 2))":    "",
		"grep '^[[:space:]]' x":              "",
	} {
		require.Equal(t, want, parse(t, text).BashOnly(), text)
	}
}

func TestWords(t *testing.T) {
	s := parse(t, "A=b'c' run --x=\"$(date -u)\" <<END\nnot words\nEND\necho 'one' 'two'")
	require.Equal(t, []string{"A=b_", "run", "--x=_", "date", "-u", "END", "echo", "_", "_"}, s.Words())
	require.Equal(t, "c one two", s.SingleQuoted())
}

func FuzzMark(f *testing.F) {
	for _, seed := range []string{"a | b; c", "f() { x=`a`; }; f <<E\nE\nb", "if [[ a ]]; then (b) & wait; fi; c \\"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		s, err := script.Parse(script.Invocation{Shell: "sh", Text: text})
		if err != nil {
			return
		}
		s.Words()
		s.BashOnly()
		marked, err := s.Mark(nil)
		if err == nil {
			require.Equal(t, len(marked.Steps) == 0, marked.Text == text)
		}
	})
}
