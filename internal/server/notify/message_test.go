package notify

import (
	"encoding/json/v2"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// bodyFor returns the body of a message about failures with these outcomes.
func bodyFor(t *testing.T, kind Kind, outcomes ...run.Outcome) []byte {
	t.Helper()
	var notices []run.Notice
	for _, o := range outcomes {
		n := failing("n")
		o.State, o.ExitCode = run.StateFailed, 1
		n.Outcome = &o
		notices = append(notices, n)
	}
	all, err := (&Target{Kind: kind}).requests(notices, origin{prefix: "belfry."}, time.Now())
	require.NoError(t, err)
	return all[0].body
}

func TestMessagesArePlainText(t *testing.T) {
	for _, kind := range []Kind{KindWebhook, KindSlack, KindPagerDuty} {
		for _, o := range []run.Outcome{
			{Tail: "50 %\r\x1b[31mERROR\x1b[0m disk\x07 full\r\n"},
			{Tail: "[31mcut\n\x1b[31mERROR\x1b[0m disk full\n", OutputBytes: 5000},
			{Tail: "caf\xe9\n", StderrLine: "\x1b[31mERROR\x1b[0m disk full"},
		} {
			body := string(bodyFor(t, kind, o))
			require.Contains(t, body, "ERROR disk full", kind)
			require.NotRegexp(t, `\\u00|\\r|\[31m|50 %`, body, kind)
		}
	}
}

func TestPagerDutyShowsCause(t *testing.T) {
	body := string(bodyFor(t, KindPagerDuty, run.Outcome{StderrLine: "disk full", Tail: "disk full\nstep 1 done\n"}))
	require.Contains(t, body, `no attempts left. Last output: disk full"`)
	require.Contains(t, body, `"output":"step 1 done\ndisk full"`)
}

// TestSlackCodeBlocks checks that fences have lines of their own, as Mattermost needs, and
// that each block ends with the cause.
func TestSlackCodeBlocks(t *testing.T) {
	const head = "❗ *reports/nightly*: the run due at 2026-11-21 03:00:00 UTC failed: exit code 1, no attempts left"
	block := func(text string) string { return head + "\n```\n" + text + "\n```" }
	raced := run.Outcome{StderrLine: "disk full", Tail: "disk full\nstep 1 done\n"}
	for name, c := range map[string]struct {
		outcomes []run.Outcome
		want     string
	}{
		"one line":         {[]run.Outcome{{Tail: "@channel `full`"}}, block("@channel `full`")},
		"no output":        {[]run.Outcome{{Tail: "\x1b[0m\n"}}, head},
		"stdout read last": {[]run.Outcome{raced}, block("step 1 done\ndisk full")},
		"not in the tail":  {[]run.Outcome{{StderrLine: "disk full", Tail: "30000\n"}}, block("30000\ndisk full")},
		"a long line":      {[]run.Outcome{{Tail: "a\nERROR " + strings.Repeat("x", 2000) + "\n"}}, block("ERROR " + strings.Repeat("x", 291) + "…")},
		"several notices":  {[]run.Outcome{raced, {}, {Tail: "a\n```\n"}}, block("disk full") + "\n" + head + "\n" + block("'''")},
	} {
		var body struct {
			Text string `json:"text"`
		}
		require.NoError(t, json.Unmarshal(bodyFor(t, KindSlack, c.outcomes...), &body))
		require.Equal(t, c.want, body.Text, name)
	}
}

func TestEveryNoticeHasALink(t *testing.T) {
	from := origin{"belfry.", "https://example.org/cron"}
	overdue := run.Notice{ID: "n", Job: "reports/a b", When: job.WhenNoSuccess}
	for want, n := range map[string]run.Notice{
		from.url + "/runs/66a0ad2f-e4e6-596f-8a9e-359e1de7bf00": failing("n"),
		from.url + "/jobs/reports/a%20b":                        overdue,
		from.url + "/notices":                                   {ID: "n", Job: "belfry", When: run.WhenTest},
	} {
		for kind, form := range map[Kind]string{KindWebhook: `"url":"%s"`, KindSlack: "<%s|Open ", KindPagerDuty: `"href":"%s"`} {
			all, err := (&Target{Kind: kind}).requests([]run.Notice{n}, from, time.Now())
			require.NoError(t, err)
			require.Contains(t, string(all[0].body), fmt.Sprintf(form, want), kind)
		}
		require.Contains(t, emailText([]run.Notice{n}, nil, from), "\n"+want+"\n")
	}
}
