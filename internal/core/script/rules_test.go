package script_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/script"
)

// standIns fail as the real programs do when something is missing.
func standIns() map[string]string {
	return map[string]string{"git": "exit 1", "ping": "exit 1", "nc": "exit 1", "flock": "exit 1", "pgrep": "exit 2", "curl": "exit 7", "openssl": "exit 1", "ssh-add": "exit 2"}
}

// TestRules has, for each rule, scripts that it must fail, with their failures, and scripts that it must leave green.
// Each script is followed by another line.
func TestRules(t *testing.T) {
	for name, rule := range map[string]struct {
		onlyBash bool
		broken   map[string]string
		healthy  []string
	}{
		"a test that leads to a failing exit": {
			broken: map[string]string{
				"if ! fail 2 | cat; then exit 1; fi":                "1 fail 2",
				"cd . && fail 2 | cat || exit 1":                    "1 fail 2",
				"f() { fail 2 | cat; }; f || exit 1":                "1 fail 2",
				"f() { fail 2; ok; }; if ! f; then exit 1; fi":      "1 fail 2",
				"die() { exit 1; }; fail 2 | cat || { ok; die; }":   "1 fail 2",
				"x=$(fail 2 | cat) || exit 1":                       "1 fail 2",
				"if cd . && fail 2 | cat; then ok; else exit 1; fi": "1 fail 2",
			},
			healthy: []string{
				"if ! fail | cat; then echo later; fi", "if ! fail | cat; then exit 0; fi", "if ! fail | cat; then exit; fi",
				"fail | cat || ok", "until fail | cat; do ok; done", "if ! { fail; ok; echo a; } | grep -q a; then exit 1; fi",
				"if ! fail | cat; then ok; else exit 0; fi", "f() { fail; test -d .; }; f || exit 1",
				"retry() { for n in 1 0; do fail $n && return; done; return 1; }; retry || exit 1",
			},
		},
		"a program before &&": {
			broken: map[string]string{
				"fail 2 >dump && gzip dump":   "1 fail 2",
				"test -d . && fail 2 && ok":   "1 fail 2",
				"ok | fail 2 && ok":           "1 fail 2",
				"x=$(fail 2) && ok":           "1 fail 2",
				"f() { fail 2; }; f && ok":    "1 fail 2",
				": >a; mkdir -p a/b && ok":    "1 mkdir 1",
				"missing-program && exec cat": "1 missing-program 127",
				"git pull && ok":              "1 git pull 1",
				"curl -sf -o list a && ok":    "1 curl 7",
				"openssl enc -in a && ok":     "1 openssl 1",
			},
			healthy: []string{
				"fail 2>/dev/null && ok", "(fail && ok) 2>/dev/null", "x=$(fail 2>/dev/null) && ok", "flag=false; $flag && ok", `"${flag:-false}" && ok`,
				"ping -p 0 db && ok", "echo | nc db 80 && ok", "flock -n 9 && ok", "ls *.csv && ok", "stat x && ok", "false && ok", "mkdir . && ok",
				"git rev-parse -q --verify a && ok", "curl -sf -o /dev/null a && ok", "curl -sfI a && ok", "echo | awk '{ exit 1 }' && ok",
				"openssl x509 -checkend 9 && ok", "md5sum -c --status a && ok", "ssh-add -l && ok",
				"for i in 1; do fail && ok && break; done", "for i in 1; do fail && { ok; continue; }; done", "fail && exit 0",
				"fail && found=1", "fail && export found=1", "die() { exit 1; }; fail && die", "grep -q x /dev/null && ok",
				"up() { ping db; }; up && ok", "leads() { if fail; then return 0; fi; return 1; }; leads && ok", "fail && ok || ok",
			},
		},
		"the list of a for": {
			broken: map[string]string{"for x in $(fail 2); do ok; done": "1 fail 2", "for x in a `fail 2 | sort`; do ok; done": "1 fail 2"},
			healthy: []string{
				"for f in $(ls *.log | sort); do ok; done", "for x in $(grep x /dev/null); do ok; done", "for x in $(fail || true); do ok; done",
				"for x in `fail \\\\2`; do ok; done", "for p in $(pgrep x); do ok; done",
			},
		},
		"wait with IDs": {
			broken: map[string]string{
				"fail 2 & wait $!": "1 wait 2",
				"fail 2 & a=$!; ok & b=$!; ids=\"$a $b\"; wait $ids":       "1 wait 2",
				"fail 2 & a=$!; ok & wait $a $!; echo $?":                  "1 wait 2",
				"set -u; fail 2 & a=$!; for p in $a; do wait \"$p\"; done": "1 wait 2",
			},
			healthy: []string{
				"fail & p=$!; kill -0 $$; wait $p", "fail & wait $! || ok", "fail & wait $!; echo $?", "ids=; wait $ids",
				"ok & a=$!; wait $a; ok & wait $a $!", "set -a; ok & a=$!; ok & wait $a $!; env | grep -i belfry",
			},
		},
		"source of a missing file": {
			onlyBash: true,
			broken:   map[string]string{"source venv/bin/activate": "1 source 1", `f=.env; . "$f"`: "1 . 1"},
			healthy: []string{
				"source ./missing 2>/dev/null", "source ./missing || true", "echo 'cd /; test -e x' >env; source ./env",
				"mkdir lib; echo false >lib/tools; PATH=$PATH:lib; source tools", "set -u; source $unset", "source <(echo false)",
			},
		},
		"$? for a program": {
			broken:  map[string]string{`fail 2; ok "url/$?"`: "1 fail 2", "fail 2; ok $? || true": "1 fail 2"},
			healthy: []string{"fail; echo $?", "fail; code=$?; ok $code", "fail; case $? in *) ok;; esac", "f() { ok; }; fail; f $?"},
		},
		"a test of $? after ||": {
			broken:  map[string]string{"fail 11 || [ $? -eq 24 ]": "1 fail 11", "cd . &&\nfail 11 ||\ntest $? = 24": "2 fail 11"},
			healthy: []string{"fail 24 || [ $? -eq 24 ]", "ok || [ $? -eq 24 ]", "fail || [ -e x ]", "fail || [ $? = 24 ] || ok"},
		},
		"set +e": {
			broken: map[string]string{
				"set +e; fail 2":                  "1 fail 2",
				"set +e; fail 2 | cat; set -e":    "1 fail 2",
				"set +e; ok; set -e; fail 2 | ok": "1 fail 2",
				"fail 2; set +e; ok; set -e":      "1 fail 2",
			},
			healthy: []string{"set +e; fail; ok | fail; for i in 1; do fail; done; set -e", "f() { fail; ok; }; set +o errexit; f; set -eu"},
		},
		"discarded complaints": {
			onlyBash: true,
			broken:   map[string]string{"fail 2 &>/dev/null": "1 fail 2", "rm missing &>log": "1 rm 1", "rm missing 2>&1 >/dev/null": "1 rm 1"},
			healthy:  []string{"rm missing &>/dev/null", "{ rm missing; } &>/dev/null"},
		},
		"git commit": {
			broken:  map[string]string{"git push origin commit": "1 git push 1", "git -C notes --no-pager pull": "1 git pull 1", "git --token secret": "1 git 1"},
			healthy: []string{"git commit -m nightly", "git -C notes commit -m nightly && git push"},
		},
		"pgrep in an assignment": {
			broken:  map[string]string{"pgrep x": "1 pgrep 2"},
			healthy: []string{"n=$(pgrep -cf x)"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			failures := map[string]string{}
			for text, failure := range rule.broken {
				failures[text+"\necho end"] = failure
			}
			for _, text := range rule.healthy {
				failures[text+"\necho end"] = ""
			}
			for _, shell := range shells(t) {
				if shell == "bash" || !rule.onlyBash {
					requireFailures(t, shell, failures)
				}
			}
		})
	}
}

// TestRulesForTheLastLine continues TestRules with the rules about a script's end.
func TestRulesForTheLastLine(t *testing.T) {
	type verdict struct {
		exitCode int
		failure  string
	}
	b := newBench(t, standIns())
	for text, want := range map[string]verdict{
		"fail 2 | cat\nexit 0":              {0, "1 fail 2"},
		"fail 2\n  exit 0 # done\n":         {0, "1 fail 2"},
		"fail 2; exit 0":                    {},
		"test -e x && rm x\nexit 0":         {},
		"if ok; then\nfail\nexit 0\nfi\nok": {},

		"echo known | grep -v known":                       {},
		"set -e; cd . && ok 2>&1 | grep -v a | grep -Ev b": {},
		"fail 2 | grep -v known":                           {0, "1 fail 2"},
		"ok | grep -v '['":                                 {exitCode: 2},
		"ok | grep known":                                  {exitCode: 1},
		"ok | grep -qv known":                              {exitCode: 1},
		"ok | grep error | grep -v known":                  {exitCode: 1},
		"ok | grep -v known || exit 3":                     {exitCode: 3},
	} {
		for _, shell := range shells(t) {
			r, failure := b.runMarked(t, shell, text)
			require.Equal(t, want, verdict{r.ExitCode, failure}, "%s: %s", shell, text)
		}
	}
}

// TestEqualSpellings fills the same form twice, with spellings that mean the same in bash.
func TestEqualSpellings(t *testing.T) {
	if !slices.Contains(shells(t), "bash") {
		t.Skip("BASH IS NOT TESTED")
	}
	commands := [][]string{
		{"ok"},
		{"fail 2", `"fail" 2`, "command fail 2", "env fail 2"},
		{"rm missing", `\rm missing`, "/bin/rm missing"},
		{"cat missing"},
		{"test -e x", "[ -e x ]", "[[ -e x ]]"},
		{"source ./missing", ". ./missing", `source "./missing"`},
		{"git commit", "git -C . commit"},
		{"mkdir -p /dev/null/x", "mkdir --parents /dev/null/x"},
	}
	redirections := [][]string{
		{""},
		{"&>/dev/null", ">/dev/null 2>&1", "&>>/dev/null", ">&/dev/null", "2>/dev/null 1>&2", "1>/dev/null 2>/dev/null"},
		{"2>/dev/null", `2> "/dev/null"`, "2>>/dev/null", "2>|/dev/null"},
		{"&>log", ">log 2>&1", ">&./log"},
	}
	forms := [][]string{
		{"@; ok", "@\nok", "{ @; }; ok", "f() { @; }; f; ok", "function f { @; }; f; ok"},
		{"@ && ok; ok", "@ &&\nok\nok", "{ @; } && ok; ok"},
		{"@ && n=1; ok", "@ && export n=1; ok", "@ && ((n = 1)); ok"},
		{"@ || true; ok", "@ || :; ok", "if ! @; then :; fi; ok"},
		{
			"@ | cat || exit 1; ok", "if ! @ | cat; then exit 1; fi; ok", "if @ | cat; then :; else exit 1; fi; ok", "! @ | cat && exit 1; ok",
			"{ @ | cat; } || exit 1; ok", "(@ | cat) || { echo no; exit 1; }; ok", "f() { @ | cat; }; f || exit 1; ok",
		},
		{"@ || [ $? -eq 2 ]; ok", "@ || test ${?} = 2; ok", "@ || [[ $? == 2 ]]; ok", "@ || (($? == 2)); ok"},
		{"x=$(@); ok", "x=\"$(@)\"; ok", "export x=$(@); ok"},
		{"for x in $(@); do :; done", "for x in \"$(@)\"\ndo :\ndone"},
		{"set +e; @; set -e; ok", "set +o errexit; @; set -o errexit; ok", "set +eu; @; set -euo pipefail; ok"},
		{"@\nexit 0", "@\n\n\texit '0'\n"},
		{"@ | grep -v '.*'", "@ | grep --invert-match '.*'", "@ | grep -Ev '.*'"},
	}
	b := newBench(t, standIns())
	rapid.Check(t, func(t *rapid.T) {
		command, redirection := rapid.SampledFrom(commands).Draw(t, "command"), rapid.SampledFrom(redirections).Draw(t, "redirection")
		form := rapid.SampledFrom(forms).Draw(t, "form")
		spell := func() (text string, fails bool) {
			g := &generator{t: t}
			text = strings.Replace(g.oneOf(form...), "@", g.oneOf(command...)+" "+g.oneOf(redirection...), 1)
			r, failure := b.runMarked(t, "bash", text)
			return text, r.ExitCode != 0 || failure != ""
		}
		first, firstFails := spell()
		second, secondFails := spell()
		require.Equal(t, firstFails, secondFails, "%q and %q", first, second)
	})
}

// stepCalled returns the first step of text that runs a program.
func stepCalled(t *testing.T, text, program string) *script.Step {
	t.Helper()
	marked, err := parse(t, text).Mark(nil)
	require.NoError(t, err)
	i := slices.IndexFunc(marked.Steps, func(step script.Step) bool { return step.Program == program })
	require.GreaterOrEqual(t, i, 0, text)
	return &marked.Steps[i]
}

func TestLastPipe(t *testing.T) {
	for text, want := range map[string]bool{
		"dump | gzip":                            true,
		"start\ncd /srv && dump | gzip >f\n":     true,
		"dump | gzip || exit 1":                  true,
		"if ! dump | gzip; then exit 1; fi":      true,
		"if full; then dump | gzip; fi; exit $?": true,
		"main() { dump | gzip; }; main":          true,
		"{ start; dump; } | gzip":                true,
		"dump | while read x; do send; done":     true,

		"dump; send":                                 false,
		"dump | gzip; send":                          false,
		"dump | gzip && send":                        false,
		"dump | gzip && send || exit 1":              false,
		"if dump | gzip; then send; else exit 1; fi": false,
		"{ dump; send; } | tee log":                  false,
		"main() { dump; send; }; main | tee log":     false,
		"f() { dump | gzip; }; f; send; f":           false,
		"for x in a b; do dump | gzip; done":         false,
		"list | while read x; do dump; done":         false,
		"dump | gzip & send; wait":                   false,
	} {
		require.Equal(t, want, stepCalled(t, text, "dump").InLastPipe, text)
	}
}

func TestOutputFiles(t *testing.T) {
	for text, want := range map[string][]string{
		"cd d && ./run.sh >>run.log 2>&1":   {"run.log"},
		`run >out 2>"$HOME/my errors"`:      {"$HOME/my errors"},
		"run >out 2>/dev/null":              {"out"},
		"exec &>all.log; run":               {"all.log"},
		"set -e; run 2>errors; echo end >f": {"errors"},
		"first 2>errors; run":               nil,
		"run >/dev/null 2>&1":               nil,
		"run 2>&1 9>lock >&3":               nil,
	} {
		require.Equal(t, want, parse(t, text).OutputFiles(nil), text)
	}
	for text, want := range map[string][]string{
		"dump 2>errors | gzip >f; send 2>log": {"errors"},
		"dump | gzip >f":                      nil,
		"{ dump; send; } >log 2>&1":           {"log"},
		"f() { dump; send; }; f >log 2>&1":    {"log"},
	} {
		require.Equal(t, want, parse(t, text).OutputFiles(stepCalled(t, text, "dump")), text)
	}
}
