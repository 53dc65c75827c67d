package notify

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// printed returns the notice about a successful attempt with this output.
func printed(output string) run.Notice {
	n := failing("printed")
	n.When, n.Incident, n.State, n.Reason, n.Attempt = job.WhenOutput, "", run.StateSucceeded, "", 1
	n.Outcome = &run.Outcome{State: run.StateSucceeded, OutputBytes: int64(len(output)), Tail: output[max(0, len(output)-run.TailBytes):]}
	return n
}

// stored returns a reader that has this output for the attempt of printed, and then ends with err.
func stored(output string, err error) OutputReader {
	return func(_ context.Context, ref runs.Ref, attempt int, each func(run.Output) error) error {
		if n := printed(""); ref.ID != n.Run || ref.Cluster != n.Cluster || attempt != n.Attempt {
			return nil
		}
		for data := range slices.Chunk([]byte(output), 10_000) {
			if err := each(run.Output{Data: data}); err != nil {
				return err
			}
		}
		return err
	}
}

func mailBody(t *testing.T, read OutputReader, notices ...run.Notice) string {
	t.Helper()
	m := (&mailServer{}).start(t)
	o := newService(Options{Output: read, Settings: mailSettings(t, m.addr, m.ca, starttls+addresses, "127.0.0.1")}, fastTiming()).outbox["mail"]
	var batch []*item
	for _, n := range notices {
		batch = append(batch, &item{notice: n})
	}
	require.NoError(t, o.send(t.Context(), batch))
	_, body := readMail(t, m.all()[0].text)
	return body
}

func report(rows int) string { return "first\n" + strings.Repeat("a row\n", rows) + "last\n" }

func TestMailCarriesTheOutput(t *testing.T) {
	require.Equal(t, "reports/nightly: the run due at 2026-11-21 03:00:00 UTC printed output\n\n    first\n    last\n\n",
		mailBody(t, nil, printed(report(0))))

	whole := report(20_000)
	body := mailBody(t, stored(whole, nil), printed(whole))
	require.Equal(t, 20_000, strings.Count(body, "    a row\n"))
	require.NotContains(t, body, "cut")
}

func TestMailSaysThatOutputIsCut(t *testing.T) {
	long := report(100_000)
	body := mailBody(t, stored(long, nil), printed(long))
	head, end, found := strings.Cut(body, "\nThe output is cut here. It has 600011 bytes, and a mail carries the first 256 KiB. It ends with:\n")
	require.True(t, found)
	require.Equal(t, (maxMailOutput-len("first\n"))/len("a row\n"), strings.Count(head, "a row\n"))
	require.Contains(t, end, "    last\n")

	body = mailBody(t, stored("first\n", errors.New("Kafka is down")), printed(long))
	require.Contains(t, body, "    first\n\nThe output is cut here. It has 600011 bytes, and only 6 could be read for this mail. It ends with:\n")
}

func TestMailHasTheOutputOfAFailureOnce(t *testing.T) {
	output := printed("no space left\n")
	output.Outcome.State, output.Outcome.ExitCode = run.StateFailed, 2
	failed := failing("failed")
	failed.Attempt, failed.Outcome = output.Attempt, output.Outcome
	body := mailBody(t, nil, output, failed)
	require.Contains(t, body, "printed output (exit code 2)\n")
	require.Equal(t, 1, strings.Count(body, "no space left"))
}

func TestOutputPagesNobody(t *testing.T) {
	n := printed("no space left\n")
	n.Outcome.State = run.StateFailed
	requests, err := (&Target{Kind: KindPagerDuty}).requests([]run.Notice{n}, origin{}, time.Now())
	require.NoError(t, err)
	require.Empty(t, requests)
}

func TestChatShowsTheLastLineOfEachOutput(t *testing.T) {
	requests, err := (&Target{Kind: KindSlack}).requests([]run.Notice{printed("a\n12 rows\n"), printed("b\n13 rows\n")}, origin{}, time.Now())
	require.NoError(t, err)
	require.Regexp(t, "📄.*printed output.*12 rows.*📄.*13 rows", string(requests[0].body))
}
