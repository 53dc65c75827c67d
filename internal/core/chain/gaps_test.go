package chain_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestUnknownIsNotMissed(t *testing.T) {
	missed := chain.Spec{Kind: chain.Backfill, Jobs: []string{"extract"}, From: hour(1), To: hour(4), OnlyMissed: true}
	gap := func(p past, reason string, nothingRan bool) {
		p.Gaps = map[string]run.Gaps{"extract": {{From: hour(2), To: hour(3), Reason: reason, NothingRan: nothingRan}}}
	}
	cancel := func(p past) {
		p.event("extract", 2, run.Event{Type: run.EventEnded, State: run.StateCancelled, Reason: run.ReasonRestored})
	}
	const unknown = "its results are unknown"
	checkPlans(t, map[string]planCase{
		"in a gap":                 {func(p past) { gap(p, run.ReasonRestored, false) }, missed, "extract 1 4", unknown},
		"no event is lost":         {func(p past) { gap(p, run.ReasonSalvaged, true) }, missed, "extract 1 2 3 4", ""},
		"unfinished in the backup": {cancel, missed, "extract 1 3 4", unknown},
		"paused while moved": {func(p past) {
			gap(p, run.ReasonMoved, false)
			p.Fold(run.Event{Type: run.EventSkipped, Job: "extract", Due: hour(2), Through: hour(4), Reason: run.ReasonPaused})
		}, missed, "extract 1 4", unknown},
		"rest of a backfill": {func(p past) {
			progress := &run.Progress{From: hour(3), To: hour(4), Phase: run.PhaseCancelled}
			p.Fold(run.Event{Type: run.EventBackfill, Job: "extract", Backfill: "b", Reason: run.ReasonRestored, Progress: progress})
		}, missed, "extract 1 2", unknown},
		"need of a repair": {func(p past) {
			cancel(p)
			p.blocked("load", 2, "extract", run.ResultUnknown)
		}, repair("load"), "", unknown},
		"failure before a gap": {func(p past) {
			gap(p, run.ReasonRestored, false)
			p.ended("extract", run.StateDead, 1)
		}, repair("extract"), "extract 1", "had not succeeded before an earlier backup was restored"},
	})
}

func TestRepairDoesNotAdviseItself(t *testing.T) {
	p := newPast(t)
	p.ended("balance", run.StateSucceeded, 1)
	p.Gaps = map[string]run.Gaps{"balance": {{From: hour(2), To: hour(3), Reason: run.ReasonRestored}}}
	p.blocked("balance", 4, "balance", run.ResultUnknown)
	p.blocked("balance", 5, "balance", run.ResultUnknown)
	runs, warnings := p.planned(t, repair("balance"))
	require.Empty(t, runs)
	require.NotContains(t, warnings, "belfry repair")
	require.Contains(t, warnings, "belfry backfill balance --from 2026-11-01T02:00:00Z --to 2026-11-01T03:00:00Z")
}
