package run_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestErrorLine(t *testing.T) {
	for _, line := range []string{
		"pg_dump: error: connection refused",
		"mysqldump: Got error: 2002: Can't connect to local MySQL server",
		"backup.sh: 3: dump: not found",
		"cat: /srv/info/a.sql: No such file or directory",
		"curl: (6) Could not resolve host: shop",
		"2027-01-09 03:00:00 ERROR upload failed, see the warning above",
		"KeyError: 'total'",
	} {
		require.Equal(t, line, run.ErrorLine("starting\n"+line+"\nfatal: a later error\n"))
	}
	for _, line := range []string{
		"100 1256  100 1256    0     0  12560      0 --:--:--",
		"tar: Removing leading `/' from member names",
		"mysqldump: [Warning] Using a password on the command line interface can be insecure.",
		"job.py:3: SyntaxWarning: invalid escape sequence\n  raise ValueError(x)",
		"W: Some index files could not be fetched",
		"INFO the cache was not found, so it is built",
		`level=info msg="done" error=nil`,
		"copied 12 files, 0 errors, 0 failed",
		"checked 40 files, error: 0",
		"rotating /var/log/nginx/error.log",
		"+ grep -c error app.log",
		"hint: this cannot be undone",
	} {
		require.Empty(t, run.ErrorLine(line+"\n"))
	}
}

func TestWhyHasRemarks(t *testing.T) {
	success := &run.Outcome{State: run.StateSucceeded, StderrLine: "dump: error: no connection"}
	require.Equal(t, "The command printed an error: dump: error: no connection", run.Why("", success))
	require.Empty(t, run.Why("", success.WithoutOutput()))
	require.Empty(t, success.WithoutPrintedError().StderrLine)

	step := &run.Outcome{State: run.StateFailed, Reason: "step_failed: line 1: mkdir exited with 1", Permanent: true, Remarks: run.Remarks{RanToEnd: true}}
	require.Equal(t, `line 1: mkdir exited with 1. The script ran to its end, so it is not retried. If the step may fail, end its statement with "|| true". `+
		`To stop at a failed step and get retries, use "set -e", with "set -o pipefail" for pipes and "|| exit" after a list with &&`, run.Why(run.ReasonPermanent, step))
	step.Remarks.InLoopList = true
	require.Contains(t, run.Why(run.ReasonPermanent, step), `run it before the loop, as in "list=$(step) || exit"`)
	require.NotContains(t, run.Why(run.ReasonPermanent, step), `, use "set -e"`)

	failure := &run.Outcome{State: run.StateFailed, ExitCode: 1, Remarks: run.Remarks{Redirected: "run.log on worker a", EarlierDaemons: "ssh-agent"}}
	require.Equal(t, "exit code 1. The output went to run.log on worker a. Daemons from earlier runs of this job are still running (ssh-agent)", run.Why("", failure))
}
