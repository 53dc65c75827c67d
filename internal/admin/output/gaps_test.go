package output

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestLogEnd(t *testing.T) {
	now := time.Date(2027, 1, 9, 12, 0, 0, 0, time.UTC)
	attempt := func(number int, state run.State) ledger.Attempt {
		return ledger.Attempt{Number: number, StartedAt: now, Outcome: &run.Outcome{State: state, OutputBytes: 1}}
	}
	r := &ledger.Run{State: run.StateFailed, Attempts: []ledger.Attempt{attempt(1, run.StateFailed)}}
	var end LogEnd
	end.Add(&run.Output{Attempt: 1, Last: true})
	require.False(t, end.Reached(r), "a retry may follow")
	require.True(t, end.Awaited(r, now))

	r.EndedAt, r.Attempts = now, append(r.Attempts, attempt(2, run.StateSucceeded))
	end.Add(&run.Output{Attempt: 2})
	require.Contains(t, end.Missing(r, 0), "attempt 2 is incomplete")
	require.Empty(t, end.Missing(r, 1))
	require.True(t, end.Awaited(r, now.Add(outputLag-time.Second)))
	require.False(t, end.Awaited(r, now.Add(outputLag)))

	end.Add(&run.Output{Attempt: 2, Last: true})
	require.True(t, end.Reached(r))
	require.Empty(t, end.Missing(r, 0))

	r.Attempts[0] = attempt(1, run.StateLost)
	var lost, deleted LogEnd
	lost.Add(&run.Output{Attempt: 1})
	lost.Add(&run.Output{Attempt: 2, Last: true})
	require.Contains(t, lost.Missing(r, 0), "attempt 1 may be incomplete")
	deleted.Add(new(auditlog.Deletion{By: "ann", At: now}.Placeholder("", 0)))
	require.Empty(t, deleted.Missing(r, 0))
}
