package chain_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func (p past) skipped(name, reason string, from, to int) {
	if from == to {
		p.event(name, from, run.Event{Type: run.EventSkipped, Reason: reason})
	} else {
		p.Fold(run.Event{Type: run.EventSkipped, Job: name, Due: hour(from), Through: hour(to), Reason: reason})
	}
}

// requested writes a run of a chain, in which it has these needs.
func (p past) requested(name string, h int, state run.State, needs ...string) {
	r := run.Request{Type: run.RequestRun, ID: "r", Job: name, At: hour(h), Chain: &run.Chain{ID: "c", Needs: needs}}
	p.Requests[name] = append(p.Requests[name], r)
	e := run.Event{Type: run.EventEnded, Job: name, At: r.At, State: state, Attempt: 1}
	e.Run, e.Due, e.Trigger = r.NewRun()
	e.Outcome = &run.Outcome{State: state, Outputs: map[string]string{"rows": r.At.Format("15")}}
	p.Fold(e)
}

func TestRepairFindsWhatADependantHasDropped(t *testing.T) {
	const all = "load 1 2 3 report 3"
	for reason, want := range map[string]string{
		run.ReasonPaused: all, run.ReasonStartDeadline: all, run.ReasonNeedsFull: all, run.ReasonQueueFull: all,
		run.ReasonMissed: all, run.ReasonNoWorker: all, run.Detailed(run.ReasonLock, "db"): all,
		run.ReasonOverlap: "", run.ReasonReplaced: "", run.ReasonCancelled: "", run.ReasonEdited: "", run.ReasonRestored: "", job.ReasonBlackout + "works": "",
	} {
		for _, first := range []string{"extract", "load"} {
			p := newPast(t)
			p.ended("extract", run.StateSucceeded, 1, 2, 3)
			p.skipped("extract", run.ReasonOverlap, 4, 4)
			p.skipped("load", reason, 1, 1)
			p.skipped("load", reason, 2, 4)
			p.skipped("alarm", run.ReasonPaused, 1, 4)
			p.skipped("report", run.ReasonPaused, 3, 3)
			runs, _ := p.planned(t, repair(first))
			require.Equal(t, want, runs, "%s, from %s", reason, first)
		}
	}
}

func TestRepairSaysWhatItDoesAboutAPause(t *testing.T) {
	pausedThenFailed := func(p past) {
		p.ended("extract", run.StateSucceeded, 1, 2, 4)
		p.skipped("load", run.ReasonPaused, 1, 2)
		p.ended("load", run.StateDead, 4)
	}
	excluding := repair("extract")
	excluding.ExcludePaused = true
	checkPlans(t, map[string]planCase{
		"by default": {pausedThenFailed, repair("extract"), "load 1 2 4", "was skipped during a pause, and will run as part of the repair"},
		"excluded":   {pausedThenFailed, excluding, "load 4", "was skipped during a pause, and will not be run"},
	})
}

func TestAdviceIsPlanned(t *testing.T) {
	failed := func(p past) { p.ended("rates", run.StateDead, 4) }
	checkPlans(t, map[string]planCase{
		"a failure": {failed, backfill("price", 5, 5), "price 5", `which failed; "belfry repair rates" runs the dependency`},
		"a failure that no repair runs": {func(p past) {
			failed(p)
			p.event("rates", 4, run.Event{Type: run.EventDiscarded})
		}, backfill("price", 5, 5), "price 5", `which failed. If that work is done, "belfry mark-succeeded `},
		"a pause without needs": {
			func(p past) { p.skipped("sync", run.ReasonPaused, 1, 2) }, repair("sync"), "",
			`"belfry backfill sync --from 2026-11-01T01:00:00Z --to 2026-11-01T02:00:00Z --only-missed --downstream"`,
		},
		"a teardown without a schedule": {func(p past) {
			p.requested("build", 1, run.StateSucceeded)
			p.requested("deploy", 1, run.StateDead, "build")
			p.requested("tidy", 1, run.StateSucceeded, "deploy")
		}, repair("deploy"), "deploy 1", `"belfry run tidy" repeats the teardown`},
	})
}

func TestRunFromTheMiddleTakesTheLastResult(t *testing.T) {
	for last, warning := range map[run.State]string{run.StateSucceeded: "uses the result of the last run of build", run.StateDead: `"belfry run build --downstream"`} {
		p := newPast(t)
		p.requested("build", 1, run.StateSucceeded)
		p.requested("build", 2, last)
		plan, err := chain.Make(p.Facts, chain.Spec{Kind: chain.Run, Jobs: []string{"deploy"}, Downstream: true})
		require.NoError(t, err)
		require.Contains(t, plan.Warnings[0], warning)
		if known := plan.Parts[0].Request.Known; last == run.StateDead {
			require.Empty(t, known)
		} else {
			require.Equal(t, map[string]string{"rows": "02"}, known[0].Outputs)
		}
	}
}

// The stand-in of 07:00 is more than half way to the next digest, so only a run that is late takes it.
func TestALateRunTakesALaterStandIn(t *testing.T) {
	p := newPast(t)
	p.skipped("sync", run.ReasonMissed, 4, 6)
	p.ended("sync", run.StateSucceeded, 7)
	ofRequeue, _ := chain.Single(p.Facts, &run.Request{Type: run.RequestRequeue, Job: "digest"}, hour(4))
	require.Empty(t, ofRequeue)
	_, warnings := p.planned(t, backfill("digest", 4, 4))
	require.Contains(t, warnings, "would be blocked by sync (due 2026-11-01 04:00:00 UTC), which was skipped")
}
