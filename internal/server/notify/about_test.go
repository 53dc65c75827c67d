package notify

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestNoticesNameTheWorkerAndCarryTheDescription(t *testing.T) {
	n := failing("1")
	n.Worker, n.Description = "web1", "Run restic unlock first.\n\x1b[31mAsk <!channel> or [us](https://example.org)"
	body := func(target Target) string {
		requests, err := target.requests([]run.Notice{n}, origin{}, time.Time{})
		require.NoError(t, err)
		return string(requests[0].body)
	}
	const lines = `\nWorker: web1\nDescription: Run restic unlock first. Ask `
	require.Contains(t, body(Target{Kind: KindSlack}), lines+"&lt;!channel&gt; or [us]\u200b(https://example.org)")
	require.Contains(t, body(recipe(t, "discord", "https://example.org")), lines+"<\u200b!channel> or [us]\u200b(https://example.org)")
	require.Contains(t, emailText([]run.Notice{n}, nil, origin{}), strings.ReplaceAll(lines, `\n`, "\n"))
	for _, target := range []Target{{Kind: KindWebhook}, {Kind: KindPagerDuty}} {
		require.Contains(t, body(target), `"worker":"web1"`)
		require.Contains(t, body(target), `"description":"Run restic unlock first.\nAsk `)
	}
}

func TestAnExcerptKeepsAStackTraceWholeAndEndsWithItsCause(t *testing.T) {
	o := &run.Outcome{State: run.StateFailed, Tail: "Error: gone\n    at main\n", StderrLine: "Error: gone"}
	require.Equal(t, "Error: gone\n    at main\nError: gone", outputOf(o))
}
