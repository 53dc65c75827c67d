package script_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// generator draws scripts whose output does not depend on timing. So every stage of a pipe reads all of its input,
// and only the first one has effects.
type generator struct {
	t         *rapid.T
	functions []string
	// logs numbers the files to which blocks write, because two blocks may run at the same time.
	logs int
}

func (g *generator) oneOf(choices ...string) string { return rapid.SampledFrom(choices).Draw(g.t, "") }

func (g *generator) simple() string {
	return g.oneOf(append([]string{
		"ok", "fail", "fail 2", "false", "true", "echo text", `echo "code $?"`, `echo "$v $# $1"`, "echo line >>file", ">empty",
		"echo error >&2", "v=changed", "grep -c x /dev/null", "test -e file", "mkdir -p folder", "missing-program", "set -e", "set +e",
		"set -- a b", "exit 3", `echo "$-"`, "cat /dev/null >copy 2>&1", "v=$(fail 4)", "v=`echo quoted`", "eval 'fail; v=eval'",
		". /dev/null", "{ fail 3 || [ $? = 2 ]; }", `ok "$?"`, "{ fail 3 & p=$!; ok & wait $p $!; }", "for w in $(fail 2); do ok; done",
	}, g.functions...)...)
}

func (g *generator) list(depth int) string {
	var text strings.Builder
	for range rapid.IntRange(1, 3).Draw(g.t, "statements") {
		text.WriteString(g.statement(depth) + g.oneOf("; ", "\n", " # comment\n"))
	}
	return text.String()
}

func (g *generator) statement(depth int) string {
	switch rapid.IntRange(0, 7).Draw(g.t, "kind") {
	case 0:
		return g.pipe(depth) + g.oneOf(" && ", " || ", " &&\n") + g.pipe(depth)
	case 1:
		return "! " + g.command(depth)
	case 2:
		return "cat <<END | cat\ndocument $v $?\nEND\n" + g.simple()
	}
	return g.pipe(depth)
}

func (g *generator) pipe(depth int) string {
	return g.command(depth) + g.oneOf("", "", "", " | cat", " | wc -l", " | { cat; fail 5; }", " | while read l; do echo \"<$l>\"; done")
}

func (g *generator) command(depth int) string {
	if depth == 0 {
		return g.simple()
	}
	g.logs++
	form := g.oneOf("", "", "", "{ %s}", "( %s)", "if "+g.simple()+"; then %sfi", "for i in 1 2; do %sdone", "case $v in *) %sesac", "v=$( %s)", "{ %s} >>log"+fmt.Sprint(g.logs))
	if form == "" {
		return g.simple()
	}
	return strings.Replace(form, "%s", g.list(depth-1), 1)
}

func (g *generator) script(shell string) string {
	options := []string{"", "", "set -e\n", "set -u; v=; set -- 1\n", "trap 'echo \"end $?\"' EXIT\n"}
	if shell == "bash" {
		options = append(options, "set -o pipefail\n", "set -euo pipefail; v=; set -- 1\n", "trap 'echo \"error $?\" >>trapped' ERR\n")
	}
	text := g.oneOf(options...)
	for i := range rapid.IntRange(0, 2).Draw(g.t, "functions") {
		name := fmt.Sprint("f", i)
		text += name + "() { " + g.list(1) + g.oneOf("", "return 6; ", "return; ") + "}\n"
		g.functions = append(g.functions, name, name+" argument")
	}
	return text + g.list(2)
}

var notFoundAt = regexp.MustCompile(`line (\d+): missing-program`)

// namesTrueLines reports whether each of bash's messages about missing-program names a line of text that calls it.
func namesTrueLines(stderr, text string) bool {
	calls := map[string]bool{}
	for i, line := range strings.Split(text, "\n") {
		calls[fmt.Sprint(i+1)] = strings.Contains(line, "missing-program")
	}
	for _, message := range notFoundAt.FindAllStringSubmatch(stderr, -1) {
		if !calls[message[1]] {
			return false
		}
	}
	return true
}

// TestMarksChangeNothing compares the output, the files and the exit code of generated scripts.
func TestMarksChangeNothing(t *testing.T) {
	for _, shell := range shells(t) {
		t.Run(shell, func(t *testing.T) {
			b := newBench(t, nil)
			rapid.Check(t, func(t *rapid.T) {
				text := (&generator{t: t}).script(shell)
				plain := b.run(t, []string{shell, "-c", text})
				marked, _ := b.runMarked(t, shell, text)
				// Bash 5.2 can lose count after a $( ) of several lines. Marks may then correct the number.
				if !namesTrueLines(plain.Stderr, text) && namesTrueLines(marked.Stderr, text) {
					plain.Stderr = notFoundAt.ReplaceAllString(plain.Stderr, "missing-program")
					marked.Stderr = notFoundAt.ReplaceAllString(marked.Stderr, "missing-program")
				}
				require.Equal(t, plain, marked, text)
			})
		})
	}
}
