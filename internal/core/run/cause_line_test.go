package run_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// The files are what these programs wrote to stderr, with other paths and ports.
func TestCauseLineOfRealPrograms(t *testing.T) {
	for program, want := range map[string]string{
		"curl":         "curl: (7) Failed to connect to 127.0.0.1 port 8080 after 0 ms: Couldn't connect to server",
		"git-push":     "error: failed to push some refs to '../o.git'",
		"git-remote":   "fatal: '/srv/git/shop.git' does not appear to be a git repository",
		"go":           "panic: runtime error: invalid memory address or nil pointer dereference",
		"java":         "Caused by: java.nio.file.NoSuchFileException: ledger.csv",
		"make":         "the feed is empty",
		"node":         "Error: ENOENT: no such file or directory, open 'pages.json'",
		"node-fetch":   "TypeError: fetch failed",
		"node-module":  "Error: Cannot find module 'left-pad'",
		"node-string":  "no orders today",
		"npm-missing":  `npm error Missing script: "build"`,
		"pg_dump":      `pg_dump: error: connection to server at "127.0.0.1", port 5432 failed: FATAL:  password authentication failed for user "postgres"`,
		"php":          "PHP Fatal error:  Uncaught RuntimeException: mailer is down in Command line code:1",
		"psql":         `ERROR:  column "relnam" does not exist`,
		"psql-refused": `psql: error: connection to server at "127.0.0.1", port 5432 failed: Connection refused`,
		"python":       "DoesNotExist: order 7 is gone",
		"restic":       "Fatal: unable to open config file: stat /srv/backups/shop/config: no such file or directory",
		"rsync":        `rsync: [sender] change_dir "/srv/missing" failed: No such file or directory (2)`,
		"ruby":         "-e:1:in `read': No such file or directory @ rb_sysopen - ledger.csv (Errno::ENOENT)",
		"ruby-method":  "-e:1:in `<main>': undefined method `frist' for []:Array (NoMethodError)",
	} {
		output, err := os.ReadFile("testdata/stderr/" + program + ".txt")
		require.NoError(t, err)
		require.Equal(t, want, run.CauseLine(string(output)), program)
	}
}

func TestCauseLine(t *testing.T) {
	for output, want := range map[string]string{
		"":                                    "",
		"\t... 1 more\n":                      "... 1 more",
		"one\ntwo\n":                          "two",
		"ERROR: no table\nBackup failed\n":    "ERROR: no table",
		"error: first\ncp: cannot stat 'a'\n": "cp: cannot stat 'a'",
		"warning: cannot cache\nthe disk is full":                               "the disk is full",
		"see /var/log/error.log\nthe end":                                       "the end",
		"tests: 0 failed\nthe end":                                              "the end",
		"\x1b[31mError:\x1b[0m no rows\nbye":                                    "Error: no rows",
		"start\n  SQLSTATE[HY000] gone\n  at a.php:7\n  7▕ throw new Exception": "SQLSTATE[HY000] gone",
		"error: retrying\n" + strings.Repeat("copied\n", 20) + "the end":        "the end",
	} {
		require.Equal(t, want, run.CauseLine(output), output)
	}
}

func TestCauseInTheTail(t *testing.T) {
	o := &run.Outcome{State: run.StateFailed, Tail: "java.io.IOException: gone\n\t... 1 more\nbye\n"}
	require.Equal(t, "java.io.IOException: gone", o.Cause(), "on stdout")
	o.StderrLine = "... 1 more"
	require.Equal(t, "java.io.IOException: gone", o.Cause(), "as a worker of 0.11 reports it")
	o.State, o.StderrLine = run.StateTimedOut, ""
	require.Equal(t, "bye", o.Cause(), "an error that the command has survived")
}
