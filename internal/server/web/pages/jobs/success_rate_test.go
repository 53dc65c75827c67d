package jobs

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

func TestMissedDueTimesLowerTheSuccessRate(t *testing.T) {
	rows := []history.RunRow{
		{State: run.StateSucceeded},
		{State: run.StateSkipped, Reason: run.ReasonOverlap},
		{State: run.StateSkipped, Reason: run.ReasonOverlap, MissedBy: run.MissedByStall},
		{State: run.StateSkipped, Skip: &ledger.Skip{Reason: run.ReasonMissed, Count: 2}},
	}
	rate, period := successRate(rows, countMissed(rows))
	require.Equal(t, "25 % of 1 run and 3 missed due times", rate+" "+period)
}
