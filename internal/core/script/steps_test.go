package script_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/script"
)

// result is all that a user can see of a script.
type result struct {
	Stdout, Stderr string
	ExitCode       int
	Files          map[string]string
}

// shells returns the installed ones of dash and bash.
func shells(t *testing.T) (found []string) {
	t.Helper()
	for _, name := range []string{"dash", "bash"} {
		if _, err := exec.LookPath(name); err != nil {
			t.Logf("SCRIPTS ARE NOT TESTED IN %s: %v", name, err)
			continue
		}
		found = append(found, name)
	}
	return found
}

// bench has stand-in programs, and runs scripts in an empty folder.
type bench struct{ root string }

// newBench writes each program as a script with the given body. "fail N" and "ok" are always there.
func newBench(t *testing.T, programs map[string]string) bench {
	t.Helper()
	b := bench{t.TempDir()}
	require.NoError(t, os.Mkdir(filepath.Join(b.root, "bin"), 0o700))
	write := func(name, body string) {
		require.NoError(t, os.WriteFile(filepath.Join(b.root, "bin", name), []byte("#!/bin/sh\n"+body+"\n"), 0o700))
	}
	write("fail", `exit "${1:-1}"`)
	write("ok", "")
	for name, body := range programs {
		write(name, body)
	}
	return b
}

func (b bench) run(t require.TestingT, args []string, env ...string) result {
	dir := filepath.Join(b.root, "work")
	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, os.Mkdir(dir, 0o700))
	var stdout, stderr strings.Builder
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &stdout, &stderr
	cmd.Env = append([]string{"PATH=" + filepath.Join(b.root, "bin") + ":" + os.Getenv("PATH"), "HOME=" + dir}, env...)
	if err := cmd.Run(); err != nil {
		require.ErrorAs(t, err, new(*exec.ExitError))
	}
	r := result{Stdout: stdout.String(), Stderr: stderr.String(), ExitCode: cmd.ProcessState.ExitCode(), Files: map[string]string{}}
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	for _, e := range entries {
		content, _ := os.ReadFile(filepath.Join(dir, e.Name())) // a folder counts as empty
		r.Files[e.Name()] = string(content)
	}
	return r
}

// runMarked runs text with its marks, and returns the failure that it has reported, or "".
func (b bench) runMarked(t require.TestingT, shell, text string, succeed ...int) (r result, failure string) {
	in, ok := script.Find([]string{shell, "-c", text})
	require.True(t, ok)
	parsed, err := script.Parse(in)
	require.NoError(t, err, text)
	marked, err := parsed.Mark(succeed)
	require.NoError(t, err, text)
	require.True(t, in.MayHideFailures() || len(marked.Steps) == 0, text)
	if len(marked.Steps) == 0 {
		return b.run(t, []string{shell, "-c", marked.Text}), ""
	}
	path := filepath.Join(b.root, "report")
	require.NoError(t, os.RemoveAll(path))
	r = b.run(t, []string{shell, "-c", marked.Text}, script.ReportVariable+"="+path)
	report, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return r, ""
	}
	require.NoError(t, err)
	step, code, ok := marked.Failure(report)
	require.True(t, ok, "report %q", report)
	return r, fmt.Sprintf("%d %s %d", step.Line, step.Program, code)
}

// requireFailures runs each script with and without marks. A failure is the line, the program and the exit code.
func requireFailures(t *testing.T, shell string, failures map[string]string) {
	t.Helper()
	programs := standIns()
	programs["sudo"] = `shift 2; exec "$@"`
	b := newBench(t, programs)
	for text, want := range failures {
		plain := b.run(t, []string{shell, "-c", text})
		marked, failure := b.runMarked(t, shell, text)
		require.Equal(t, plain, marked, "%s: %s", shell, text)
		require.Equal(t, want, failure, "%s: %s", shell, text)
	}
}

func TestHiddenFailures(t *testing.T) {
	for _, shell := range shells(t) {
		requireFailures(t, shell, map[string]string{
			"fail 3 | gzip >dump":                                      "1 fail 3",
			"ok\nfail 2\necho cleanup":                                 "2 fail 2",
			"fail 2; fail 3; ok":                                       "1 fail 2",
			"ok | fail 4\nok":                                          "1 fail 4",
			"fail | cat && ok":                                         "1 fail 1",
			"cd . && fail | cat && echo good || echo bad":              "1 fail 1",
			"fail | cat\nif [ $? -ne 0 ]; then echo bad; fi":           "1 fail 1",
			"fail && ok; ok":                                           "1 fail 1",
			"fail & wait $!; ok":                                       "1 wait 1",
			"ok && fail; ok":                                           "1 fail 1",
			"fail || fail 2; ok":                                       "1 fail 2",
			"for n in 5 0; do\nfail $n\ndone":                          "2 fail 5",
			"echo 6 | while read n; do fail $n; ok; done":              "1 fail 6",
			"if ok; then fail; fi; ok":                                 "1 fail 1",
			"case a in a) fail;; esac; ok":                             "1 fail 1",
			"f() {\nfail 7\nok\n}\nf":                                  "2 fail 7",
			"g() { fail | cat; }; f() { g; }; f && ok":                 "1 fail 1",
			"f() { return 4; }; f; ok":                                 "1 f 4",
			"f() { \"$@\"; }; f fail 5; if f ok; then ok; fi":          "1 f 5",
			"x=$(fail 8); echo $x":                                     "1 fail 8",
			"x=`fail 8 | cat`":                                         "1 fail 8",
			"set -e; export x=\"a$(fail 9)\"; ok":                      "1 fail 9",
			"set -e; fail 3 | cat; echo next":                          "1 fail 3",
			"set -e; f() { fail; echo no; }; f | cat":                  "1 f 1",
			"(set -e; fail 2; echo no); ok":                            "1 a group of commands 2",
			"{ ok; exit 3; } | cat":                                    "1 a group of commands 3",
			"{ fail; ok; } && ok":                                      "1 fail 1",
			"x=$(fail 2 <<END\ntext\nEND\n); ok":                       "1 fail 2",
			"fail 2 & ok & wait":                                       "1 fail 2",
			"fail\nok\nexit 0":                                         "1 fail 1",
			"fail; for i in 1; do ok; echo $?; done":                   "1 fail 1",
			"fail 2 <<END | cat\ntext\nEND\nok":                        "1 fail 2",
			"exec >log 2>&1 3>a 9>b; fail; ok":                         "1 fail 1",
			"sudo -u postgres nice -n 1 fail 3 | cat":                  "1 fail 3",
			"P=fail; \"$P\" 2; ok":                                     "1 $P 2",
			"grep x missing | wc -l":                                   "1 grep 2",
			"fail 2 | cat || exit 1":                                   "1 fail 2",
			"die() { echo no; exit 1; }; fail 2 | cat || die":          "1 fail 2",
			"if fail 2 | cat; then ok; else echo no; exit 1; fi":       "1 fail 2",
			"cat missing 2>/dev/null | wc -l":                          "1 cat 1",
			"fail 22 | head -n 1":                                      "1 fail 22",
			"cd missing; ok 2>/dev/null":                               map[string]string{"dash": "1 cd 2", "bash": "1 cd 1"}[shell],
			"no-such-program; ok":                                      "1 no-such-program 127",
			"set -x; fail 2; x=$(ok); echo \"$?\"":                     "1 fail 2",
			"set -a; fail 2; env | grep -i belfry; ok":                 "1 fail 2",
			"echo 'f() { fail; echo no; }' >l; . ./l; set -e; f | cat": "1 f 1",
		})
	}
}

func TestHandledFailures(t *testing.T) {
	for _, shell := range shells(t) {
		scripts := map[string]string{}
		for _, text := range []string{
			"fail", "cd . && fail", "ok; fail", "ok | fail",
			"if fail | cat; then ok; fi; ok", "while fail; do ok; done; ok", "! fail; ok",
			"fail || ok; ok", "fail | cat || true", "{ fail; ok; } || true",
			"fail; echo $?", "fail; rc=$?; ok", "fail; case $? in *) ok;; esac", "fail; exit", "fail; true", "fail | cat; exit 0",
			"if ok; then fail; fi; rc=$?", "x=$(fail) || x=none; ok", "x=$(fail); echo $?", "echo \"$(fail)\"; ok",
			"check() { [ $? = 0 ] || echo bad; }; fail; check; ok",
			"fail; while [ $? -ne 0 ]; do n=x$n; fail $((2-${#n})); done; ok",
			"f() { fail; ok; }; if f; then ok; fi", "f() { fail; ok; }; f || true", "f() { fail; ok; }; trap f EXIT; ok",
			"f() { test -e x && rm x; }; f; ok", "f() { test -d x || return; ok; }; f; ok", "f() { grep -q x /dev/null; }; f; ok",
			"for f in a; do test -e $f && echo $f; done | cat", "(test -e x && rm x); ok",
			"retry() { for i in 1 2; do \"$@\" && return; done; return 0; }; retry fail; ok",
			"yes | head -n 1; ok", "fail 120 | head -n 1", "fail 23 | grep -q x; ok",
			"grep x /dev/null | wc -l", "test -e x; [ a = b ]; ok", "echo a >a; diff a /dev/null; cmp a /dev/null; ok",
			"GREP=grep; $GREP x /dev/null; ok", "echo /dev/null | xargs grep x | wc -l", "command -v missing; ok",
			"ls -t *.none 2>/dev/null | tail -n +6", "ls missing >/dev/null 2>&1; ok",
			"rm missing 2>/dev/null; mkdir . 2>/dev/null; x=$(cat missing 2>/dev/null); ok",
			"fail | cat || exit 0", "fail | cat || echo no", "{ fail; ok; } | grep -q '' || exit 1", "(fail | cat || exit 1) || true",
			"fail & ok",
		} {
			scripts[text] = ""
		}
		requireFailures(t, shell, scripts)
	}
}

func TestBashFeatures(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("BASH IS NOT TESTED:", err)
	}
	requireFailures(t, "bash", map[string]string{
		"fail 2 | cat; echo ${PIPESTATUS[0]}":                                  "",
		"set -o pipefail; grep x /dev/null | wc -l; ok":                        "",
		"set -o pipefail; fail | cat && ok; ok":                                "1 fail 1",
		"set -o pipefail; fail 2 | cat; ok":                                    "1 fail 2",
		"mkdir d; cd $_; pwd; fail; ok":                                        "1 fail 1",
		"[[ a = b ]]; ((0)); let 0; ok":                                        "",
		"trap 'echo \"$LINENO $BASH_COMMAND\"' ERR\nfail 2\nok":                "2 fail 2",
		"set -E; trap 'echo trap' ERR; fail 2 | cat; f() { fail; ok; }; f|cat": "1 fail 2",
		"f() { ok; ok; }; export -f f; f; bash -c f; echo $?":                  "",
		"shopt -s lastpipe; echo a | read x; echo $x":                          "",
		"f() { local x=$(fail 3); ok; }; f":                                    "1 fail 3",
		"fail 2 |& cat":                                                        "1 fail 2",
		"TIMEFORMAT=; time fail 2 | cat; ok":                                   "1 fail 2",
	})
}

func TestListedExitCodesSucceed(t *testing.T) {
	_, failure := newBench(t, nil).runMarked(t, "sh", "fail 24; fail 2; ok", 24)
	require.Equal(t, "1 fail 2", failure)
}

func TestSingleProgramStaysAsItIs(t *testing.T) {
	for _, text := range []string{"backup --all", "cd /srv && exec backup >log 2>&1", "test -x a || b", "echo start; backup"} {
		parsed, err := script.Parse(script.Invocation{Shell: "sh", Text: text})
		require.NoError(t, err)
		marked, err := parsed.Mark(nil)
		require.NoError(t, err)
		require.Equal(t, script.Marked{Text: text}, marked)
	}
}

func TestTextThatCannotBeMarked(t *testing.T) {
	for _, text := range []string{"a\r\nb\r\n", strings.Repeat("a|b\n", 10_000)} {
		parsed, err := script.Parse(script.Invocation{Shell: "sh", Text: text})
		require.NoError(t, err)
		_, err = parsed.Mark(nil)
		require.Error(t, err)
	}
	_, err := script.Parse(script.Invocation{Shell: "sh", Text: "a\necho 'secret"})
	require.Equal(t, &script.SyntaxError{Line: 2, Column: 6, OpenQuote: '\''}, err)
}

func TestDamagedReport(t *testing.T) {
	marked := script.Marked{Steps: []script.Step{{Line: 1, Program: "a"}}}
	for _, report := range []string{"", "0", "1 1\n", "-1 1\n", "0 0\n", "text\n"} {
		_, _, ok := marked.Failure([]byte(report))
		require.False(t, ok, report)
	}
}
