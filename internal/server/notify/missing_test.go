package notify

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestRecoveryWithMissingRunsIsNoAllClear(t *testing.T) {
	hour := func(h int) time.Time { return time.Date(2026, 11, 1, h, 0, 0, 0, time.UTC) }
	chat := func(n run.Notice) string {
		requests, err := new(Target).slack([]run.Notice{n}, origin{})
		require.NoError(t, err)
		return string(requests[0].body)
	}
	n := run.Notice{Job: "load", When: job.WhenRecovered, Due: hour(6)}
	require.JSONEq(t, `{"text": "✅ *load*: succeeded with the run due at 2026-11-01 06:00:00 UTC"}`, chat(n))

	n.Blocks, n.MissingCut = []string{"report"}, true
	n.Missing = []run.Missing{
		{Due: hour(1), Result: run.ResultFailed},
		{Due: hour(2), Through: hour(3), Result: run.ResultSkipped},
		{Due: hour(4), Result: run.ResultPending},
	}
	require.JSONEq(t, `{"text": "⚠️ *load*: succeeded with the run due at 2026-11-01 06:00:00 UTC. `+
		`Still missing: the run due at 2026-11-01 01:00:00 UTC (failed), `+
		`runs due from 2026-11-01 02:00:00 UTC to 2026-11-01 03:00:00 UTC (skipped), `+
		`the run due at 2026-11-01 04:00:00 UTC (blocked), and more. This blocks report"}`, chat(n))
}
