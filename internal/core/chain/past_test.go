package chain_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	earlier "github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func onlyMissed(name string, from, to int) chain.Spec {
	return chain.Spec{Kind: chain.Backfill, Jobs: []string{name}, From: hour(from), To: hour(to), OnlyMissed: true}
}

func with(s chain.Spec, change func(*chain.Spec)) chain.Spec {
	change(&s)
	return s
}

// rates is due every four hours from 00:00.
func TestOnlyMissedAfterEdits(t *testing.T) {
	unknown := func(s *chain.Spec) { s.IncludeUnknown = true }
	ranAtOtherTimes := func(p past) { p.ended("rates", run.StateSucceeded, 1, 9) }
	moved := func(p past) {
		old := earlier.Period{Until: hour(10), Timing: job.Timing{Schedule: "0 0 1-23/4 * * *", Timezone: "UTC"}}
		p.SetStates(map[string]jobstate.JobState{"rates": {Rescheduled: hour(10), Past: new(earlier.Record).With(old).Noting(hour(10))}})
		ranAtOtherTimes(p)
	}
	movedByOldRelease := func(p past) {
		p.SetStates(map[string]jobstate.JobState{"rates": {Rescheduled: hour(10)}})
		ranAtOtherTimes(p)
	}
	unseenEdit := func(p past) { p.SetStates(map[string]jobstate.JobState{"rates": {Version: "earlier"}}) }
	recreated := func(p past) {
		p.SetStates(map[string]jobstate.JobState{"rates": {Created: run.Creation{At: hour(14)}}})
		p.ended("rates", run.StateSucceeded, 0, 8)
		p.ended("rates", run.StateDead, 4)
	}
	recreatedWithOtherTimes := func(p past) {
		p.SetStates(map[string]jobstate.JobState{"rates": {Created: run.Creation{At: hour(14)}}})
		ranAtOtherTimes(p)
	}
	checkPlans(t, map[string]planCase{
		"a new schedule":                 {moved, onlyMissed("rates", 0, 16), "rates 5 12 16", ""},
		"the current schedule":           {moved, with(onlyMissed("rates", 0, 16), func(s *chain.Spec) { s.CurrentSchedule, s.OnlyMissed = true, false }), "rates 0 4 8 12 16", ""},
		"an edit under 0.12":             {movedByOldRelease, onlyMissed("rates", 0, 20), "rates 16 20", "the schedule that the job had then is not recorded"},
		"an edit under 0.12, included":   {movedByOldRelease, with(onlyMissed("rates", 0, 8), unknown), "rates 0 4 8", ""},
		"an edit under 0.12, all":        {movedByOldRelease, backfill("rates", 0, 0), "rates 0 price 0 1 2 3", "rates (due 2026-11-01 00:00:00 UTC) follows the current schedule"},
		"a backfill under 0.12":          {ranAtOtherTimes, onlyMissed("rates", 0, 20), "rates 16 20", "--include-unknown"},
		"an edit that no scheduler saw":  {unseenEdit, onlyMissed("rates", 0, 8), "", "no scheduler has seen the job's last edit yet"},
		"a deleted job":                  {recreated, onlyMissed("rates", 0, 16), "rates 4 12 16", "a deleted job had the same name"},
		"a deleted job, included":        {recreated, with(onlyMissed("rates", 0, 8), unknown), "rates 0 4 8", ""},
		"a deleted job with other times": {recreatedWithOtherTimes, onlyMissed("rates", 0, 16), "rates 16", "a deleted job had the same name"},
	})
}

func TestDownstreamLeavesNoOlderResult(t *testing.T) {
	missed := with(backfill("extract", 1, 3), func(s *chain.Spec) { s.OnlyMissed = true })
	loadedWithoutInput := func(p past) {
		p.ended("extract", run.StateSucceeded, 1, 3)
		p.ended("extract", run.StateDead, 2)
		p.ended("load", run.StateSucceeded, 1, 2, 3)
		p.ended("alarm", run.StateSucceeded, 1, 3)
	}
	reportedToo := func(p past) {
		loadedWithoutInput(p)
		p.ended("alarm", run.StateSucceeded, 2)
		p.ended("report", run.StateSucceeded, 3)
	}
	balances := func(p past) { p.ended("balance", run.StateSucceeded, 1, 2, 3, 4) }
	checkPlans(t, map[string]planCase{
		"a step between two missed ones": {loadedWithoutInput, missed, "extract 2 load 2 alarm 2 report 3", ""},
		"a success at the end":           {reportedToo, missed, "extract 2", "report (due 2026-11-01 03:00:00 UTC) has succeeded without the runs"},
		"later days":                     {balances, backfill("balance", 2, 2), "balance 2", "backfill balance --from 2026-11-01T03:00:00Z --to 2026-11-01T04:00:00Z"},
		"no later days":                  {balances, backfill("balance", 2, 4), "balance 2 3 4", ""},
	})
}

func TestALoneBackfillIsAChainIfOthersMustWaitForIt(t *testing.T) {
	p := newPast(t)
	p.Now = hour(2).Add(time.Minute)
	for _, downstream := range []bool{true, false} {
		plan, err := chain.Make(p.Facts, with(backfill("sync", 1, 2), func(s *chain.Spec) { s.Downstream = downstream }))
		require.NoError(t, err)
		require.Len(t, plan.Parts, 1)
		require.Equal(t, downstream, plan.Parts[0].Request.Chain != nil)
	}
}
