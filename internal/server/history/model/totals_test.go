package model

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestColumnOfARunThatDidNotStart(t *testing.T) {
	skipped := func(reason, reasonOfNeed string) *ledger.Run {
		r := &ledger.Run{State: run.StateSkipped, Reason: reason, EndedAt: time.Unix(1e9, 0)}
		if reasonOfNeed != "" {
			r.Needs = []run.NeedStatus{{Job: "a", Result: run.ResultSkipped, Verdict: run.VerdictNever, Reason: reasonOfNeed, Blocked: true}}
		}
		return r
	}
	require.Equal(t, DueCancelled, resultOf(skipped("cancelled", "")))
	require.Equal(t, DueCancelled, resultOf(skipped("replaced", "")))
	require.Equal(t, DueSkipped, resultOf(skipped("upstream_skipped: a", "paused")))
	require.Equal(t, DueMissed, resultOf(skipped("upstream_skipped: a", "no_worker")))
}
