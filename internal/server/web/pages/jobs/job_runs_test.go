package jobs

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

func TestEqualSkipsAreFolded(t *testing.T) {
	at := func(minute int64) time.Time { return time.Unix(60*minute, 0) }
	skipped := func(minute int64, reason string) history.RunRow {
		return history.RunRow{ID: "id", Due: at(minute), State: run.StateSkipped, Reason: reason}
	}
	running := history.RunRow{Due: at(2), State: run.StateStarted}
	series := history.RunRow{Due: at(3), State: run.StateSkipped, Reason: "overlap", Skip: &ledger.Skip{Due: at(3), Through: at(5), Count: 3, Reason: "overlap"}}

	got := foldSkips([]history.RunRow{skipped(6, "paused"), skipped(5, "overlap"), skipped(4, "overlap"), skipped(3, "overlap"), running, skipped(1, "overlap")})
	require.Equal(t, []history.RunRow{skipped(6, "paused"), series, running, skipped(1, "overlap")}, got)
}
