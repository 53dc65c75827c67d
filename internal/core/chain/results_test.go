package chain_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// In these tests, clean follows fetch each hour, and the summary of 04:00 needs clean.

// The makers of a run of clean: its schedule, a backfill of clean alone, and the backfill of a chain.
const (
	scheduled = ""
	plain     = "plain"
	chained   = "chained"
)

// clean adds an event about the run of clean that maker has made for an hour.
func (p past) clean(h int, maker string, e run.Event) {
	p.Backfills[plain] = run.Event{Job: "clean", Progress: &run.Progress{}}
	p.Backfills[chained] = run.Event{Job: "clean", Progress: &run.Progress{Chain: &run.Chain{ID: "c"}}}
	e.Trigger, e.Backfill = run.TriggerBackfill, maker
	if maker == scheduled {
		e.Trigger = run.TriggerSchedule
	}
	p.event("clean", h, e)
}

// series skips several due times of a job with one event.
func (p past) series(name string, from, to int, reason string) {
	p.Fold(run.Event{Type: run.EventSkipped, Job: name, Due: hour(from), Through: hour(to), Count: to - from + 1, Reason: reason})
}

func skip(reason string) run.Event { return run.Event{Type: run.EventSkipped, Reason: reason} }

func waits() run.Event { return run.Event{Type: run.EventDeferred, Reason: run.ReasonNeeds} }

func starts() run.Event { return run.Event{Type: run.EventEnqueued, Attempt: 1} }

func succeeds() run.Event {
	return run.Event{Type: run.EventEnded, State: run.StateSucceeded, Attempt: 1}
}

func notNeeded() run.Event { return skip(run.Detailed(run.ReasonUpstreamSucceeded, "fetch")) }

// missedWithFetch skips a run because fetch has missed the due time. A teardown's need counts as met then.
func missedWithFetch(verdict run.Verdict) run.Event {
	e := skip(run.Detailed(run.ReasonUpstreamSkipped, "fetch"))
	e.Need = &run.NeedStatus{Job: "fetch", Result: run.ResultSkipped, Reason: run.ReasonMissed, Verdict: verdict, Blocked: verdict == run.VerdictNever}
	return e
}

func TestPlanExpectsTheResultThatDependantsAreTold(t *testing.T) {
	const blocked = "would be blocked by clean (due 2026-11-01 04:00:00 UTC)"
	// The success of 05:00 stands in for 04:00 if that was only missed.
	summary := func(warning string, before func(past)) planCase {
		return planCase{func(p past) {
			before(p)
			p.clean(5, scheduled, succeeds())
		}, backfill("summary", 4, 4), "summary 4", warning}
	}
	checkPlans(t, map[string]planCase{
		"a missed run has a stand-in":      summary("", func(p past) { p.clean(4, scheduled, skip(run.ReasonMissed)) }),
		"a missed teardown has a stand-in": summary("", func(p past) { p.clean(4, scheduled, missedWithFetch(run.VerdictMet)) }),
		"a series that a follower has skipped has no stand-in": summary(blocked, func(p past) {
			p.series("clean", 3, 4, run.Detailed(run.ReasonUpstreamSkipped, "fetch"))
		}),
		"a cancelled chain leaves no stand-in": summary(blocked, func(p past) {
			p.clean(4, scheduled, skip(run.ReasonMissed))
			p.clean(4, chained, skip(run.ReasonCancelled))
		}),
		"a plain backfill does not change the reason of a skip": summary(blocked, func(p past) {
			p.clean(4, scheduled, skip(run.ReasonPaused))
			p.clean(4, plain, missedWithFetch(run.VerdictNever))
		}),
		"a run that was not needed blocks nothing": summary("", func(p past) { p.clean(4, scheduled, notNeeded()) }),
		"a chain cancels a run that was not needed": summary(blocked, func(p past) {
			p.clean(4, scheduled, notNeeded())
			p.clean(4, chained, skip(run.ReasonCancelled))
		}),
		"the shard has forgotten a run that was not needed": summary(blocked, func(p past) {
			p.States = map[string]jobstate.JobState{"clean": {Links: &jobstate.Links{}}}
			p.clean(4, scheduled, notNeeded())
		}),
		"a chain takes back a success of the same instant": summary(blocked, func(p past) {
			p.clean(4, scheduled, succeeds())
			p.clean(4, chained, skip(run.ReasonCancelled))
		}),
		"a chain takes back the success of a later backfill": summary(blocked, func(p past) {
			p.clean(4, chained, waits())
			p.clean(4, plain, succeeds())
			p.clean(4, chained, skip(run.ReasonCancelled))
		}),
		"a run stays in its chain when a plain backfill adopts it": summary(blocked, func(p past) {
			p.clean(4, scheduled, succeeds())
			p.clean(4, chained, waits())
			adopted := skip(run.ReasonCancelled)
			adopted.Job, adopted.Due, adopted.Run = "clean", hour(4), run.NewID("clean", hour(4), chained)
			adopted.At, adopted.Trigger, adopted.Backfill = hour(5), run.TriggerBackfill, plain
			p.Fold(adopted)
		}),
		"a requested run meets no need": summary(blocked, func(p past) {
			requested := succeeds()
			requested.Job, requested.Due, requested.Run = "clean", hour(4), run.NewID("clean", hour(4), "request")
			requested.At, requested.Trigger = hour(4), run.TriggerManual
			p.Fold(requested)
		}),
		"a plain backfill is no stand-in while it runs": {func(p past) {
			p.series("clean", 4, 5, run.ReasonMissed)
			p.clean(5, plain, starts())
			p.ended("clean", run.StateDead, 6)
		}, backfill("summary", 4, 4), "summary 4", "would be blocked by clean (due 2026-11-01 06:00:00 UTC), which failed"},
	})
}

func TestRepairOfADueTimeWithSeveralRuns(t *testing.T) {
	repairs := func(runs string, before func(past)) planCase {
		return planCase{func(p past) {
			p.ended("fetch", run.StateSucceeded, 1, 2)
			before(p)
		}, repair("clean"), runs, ""}
	}
	lost := run.Detailed(run.ReasonUpstreamSkipped, "fetch")
	checkPlans(t, map[string]planCase{
		"a cancelled backfill leaves a series to repair": repairs("clean 1 2", func(p past) {
			p.series("clean", 1, 2, lost)
			p.clean(2, plain, skip(run.ReasonCancelled))
		}),
		"a backfill that was not needed leaves a series to repair": repairs("clean 1 2", func(p past) {
			p.series("clean", 1, 2, lost)
			p.clean(2, plain, notNeeded())
		}),
		"a backfill that was not needed leaves a missed run to repair": repairs("clean 2", func(p past) {
			p.clean(2, scheduled, skip(run.ReasonMissed))
			p.clean(2, plain, notNeeded())
		}),
		"a due time is left out while its first run goes on": repairs("", func(p past) {
			p.clean(2, scheduled, starts())
			p.clean(2, plain, succeeds())
			p.clean(2, chained, missedWithFetch(run.VerdictNever))
		}),
	})
}

// The schedule of rates has 00:00 and 04:00. An earlier one also had 01:00 and 02:00.
func TestASeriesOfSkipsCountsAfterAnEditOfTheSchedule(t *testing.T) {
	p := newPast(t)
	p.States = map[string]jobstate.JobState{"rates": {Rescheduled: hour(6)}}
	p.ended("rates", run.StateSucceeded, 0)
	p.series("rates", 1, 2, run.ReasonPaused)
	_, warnings := p.planned(t, backfill("price", 3, 3))
	require.Contains(t, warnings, "would be blocked by rates (due 2026-11-01 02:00:00 UTC)")
}

func TestIgnoreNeedsAddsOnlyRunsThatWaitForTheirNeeds(t *testing.T) {
	p, spec := newPast(t), onlyMissed("clean", 1, 2)
	spec.IgnoreNeeds = true
	p.clean(1, scheduled, run.Event{Type: run.EventDeferred, Reason: "blackout:works"})
	p.blocked("clean", 2, "fetch", run.ResultFailed)
	runs, _ := p.planned(t, spec)
	require.Equal(t, "clean 2", runs)
}

// The run of 01:00 has failed on a host that the job no longer has, so its parameters do not matter.
func TestRepairTakesItsParametersFromADueTimeWithHostsLeft(t *testing.T) {
	p := newPast(t)
	p.States = map[string]jobstate.JobState{"rotate": {Roster: &jobstate.Roster{Hosts: []jobstate.Host{{Name: "web"}}}}}
	fail := func(h int, host, mode string) {
		dead := ledger.Run{Job: "rotate", Due: hour(h), EndedAt: hour(h), State: run.StateDead, Trigger: run.TriggerRequeue}
		parent, child := dead, dead
		parent.ID, parent.Hosts, parent.Params = run.NewID("rotate", hour(h), "requeue"), []string{host}, map[string]string{"mode": mode}
		child.ID, child.Parent, child.Host = run.ChildID(parent.ID, host), parent.ID, host
		p.Ledger.Put(parent)
		p.Ledger.Put(child)
	}
	fail(1, "removed", "trial")
	fail(2, "web", "full")
	plan, err := chain.Make(p.Facts, repair("rotate"))
	require.NoError(t, err)
	require.Len(t, plan.Parts, 1)
	require.Equal(t, hour(2), plan.Parts[0].Request.From)
}
