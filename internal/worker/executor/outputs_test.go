package executor_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

func outcomeWith(file string, secrets map[string]string) run.Outcome {
	a := executor.Attempt{Action: job.Action{Outputs: []string{"rows", "url"}}, SecretValues: secrets}
	o := run.Outcome{State: run.StateSucceeded}
	a.SetOutputs(&o, []byte(file), nil)
	return o
}

func TestOutputsAsPeopleWriteThem(t *testing.T) {
	const clean = "rows=\nurl= é?a=b \n"
	utf16 := "\xFF\xFE"
	for _, r := range clean {
		utf16 += string([]byte{byte(r), 0})
	}
	for name, file := range map[string]string{
		"clean":            clean,
		"CRLF":             "rows=\r\nurl= é?a=b \r\n",
		"BOM":              "\uFEFFrows=\n\uFEFFurl= é?a=b \n",
		"UTF-16":           utf16,
		"blank lines":      "\n \t\nrows=\n\nurl= é?a=b \n\n",
		"indented":         "  rows=\n\turl= é?a=b \n",
		"no final newline": "rows=\nurl= é?a=b ",
		"a name twice":     "url=first\nrows=1\n" + clean,
		"at the limit":     clean + strings.Repeat("\n", job.MaxOutputBytes-len(clean)),
	} {
		want := run.Outcome{State: run.StateSucceeded, Outputs: map[string]string{"rows": "", "url": " é?a=b "}}
		require.Equal(t, want, outcomeWith(file, nil), name)
	}
}

func TestInvalidOutputs(t *testing.T) {
	valid := map[string]map[string]string{
		"rows=hush": {"rows": "hush"}, "rows=1\r\n\r\nhush": {"rows": "1"},
		"url=1\nrows=hush\x00": {"url": "1"}, "url=1\nrows=hush\xE9": {"url": "1"}, "url=1\nRows=hush": {"url": "1"},
	}
	for file, want := range map[string]string{
		"":                     "$BELFRY_OUTPUT has no line for rows: append rows=VALUE",
		"rows=hush":            "$BELFRY_OUTPUT has no line for url",
		"rows=1\r\n\r\nhush":   "line 3 of $BELFRY_OUTPUT is not name=value",
		"=hush":                "line 1 of $BELFRY_OUTPUT is not name=value",
		"rows = hush":          "line 1 of $BELFRY_OUTPUT is not name=value",
		"url=1\nrows=hush\x00": "line 2 of $BELFRY_OUTPUT has a NUL byte",
		"url=1\nrows=hush\xE9": "line 2 of $BELFRY_OUTPUT is not valid UTF-8",
		"url=1\nRows=hush":     `line 2 of $BELFRY_OUTPUT sets "Rows", but the job's outputs are rows, url`,

		strings.Repeat("hush", 17) + "=1":                            "line 1 of $BELFRY_OUTPUT sets a name, but",
		"url=\nrows=" + strings.Repeat("x", job.MaxOutputBytes-9):    "$BELFRY_OUTPUT is larger than 4 KiB",
		"\xFF\xFEu\x00r\x00l\x00=\x00" + strings.Repeat("AA", 2_000): "$BELFRY_OUTPUT is larger than 4 KiB",
	} {
		o := outcomeWith(file, nil)
		require.Equal(t, run.StateFailed, o.State, want)
		require.Contains(t, o.Reason, "invalid_outputs: "+want)
		require.NotContains(t, o.Reason, "hush")
		require.Equal(t, valid[file], o.Outputs, want)
	}
}

func TestUndeclaredOutputMayBeASecret(t *testing.T) {
	o := outcomeWith("url=first line\naHVzaA==\n", map[string]string{"KEY": "first line\naHVzaA=="})
	require.Contains(t, o.Reason, "line 2 of $BELFRY_OUTPUT sets a name, but")
}

func TestInputsKeepToTheirPrefix(t *testing.T) {
	a := executor.Attempt{Values: run.Values{Inputs: map[string]string{"BELFRY_NEEDS_DB_DUMP_URL": "a&b=c\u00e9", "LD_PRELOAD": "x", "BELFRY_JOB": "x"}}}
	require.Equal(t, append(a.Identity.Variables(), "BELFRY_NEEDS_DB_DUMP_URL=a&b=c\u00e9"), a.Variables())
	require.Equal(t, "db_dump_url=a%26b%3Dc%C3%A9", a.Headers()["Belfry-Needs"])
}

func TestOutputsWithFormsOfASecret(t *testing.T) {
	secrets := map[string]string{"A": "hush", "B": "first line\nsecond line\n", "C": "\xA9abc"}
	for value, key := range map[string]string{"db://app:hush@host": "$A", "second line": "$B", "\u00e9abc": "$C"} {
		o := outcomeWith("rows=hus\nurl="+value, secrets)
		require.Contains(t, o.Reason, key)
		require.Equal(t, map[string]string{"rows": "hus"}, o.Outputs)
	}
}
