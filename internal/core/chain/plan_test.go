package chain_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const pipeline = `jobs:
  - {name: extract, schedule: "0 * * * *", outputs: [rows], params: {mode: {default: full}}, command: "true"}
  - {name: load, needs: [extract], command: "true"}
  - {name: report, schedule: "0 */3 * * *", needs: [{job: load, match: all}], command: "true"}
  - {name: alarm, needs: [{job: load, on: failure}], command: "true"}
  - {name: rates, schedule: "0 */4 * * *", command: "true"}
  - {name: price, schedule: "0 * * * *", needs: [rates], command: "true"}
  - {name: balance, schedule: "0 * * * *", depends_on_past: true, command: "true"}
  - {name: sync, schedule: "0 * * * *", command: "true"}
  - {name: digest, schedule: "0 */4 * * *", needs: [sync], command: "true"}
  - {name: build, outputs: [rows], command: "true"}
  - {name: deploy, needs: [build], command: "true"}
  - {name: tidy, needs: [{job: deploy, on: always}], command: "true"}
  - {name: fetch, schedule: "0 * * * *", command: "true"}
  - {name: clean, needs: [fetch], command: "true"}
  - {name: summary, schedule: "0 */4 * * *", needs: [clean], command: "true"}
  - {name: rotate, schedule: "0 * * * *", each: worker, timeout: 1h, params: {mode: {default: full}}, command: "true"}
`

func hour(h int) time.Time { return time.Date(2026, 11, 1, h, 0, 0, 0, time.UTC) }

// past writes the ledger of a day.
type past struct{ *chain.Facts }

func newPast(t *testing.T) past {
	set, err := jobfile.Parse([]jobfile.File{{Name: "jobs.yaml", Data: []byte(pipeline)}})
	require.NoError(t, err)
	return past{chain.NewFacts(job.GraphOf(set.Jobs), hour(23))}
}

func (p past) event(name string, h int, e run.Event) {
	e.Job, e.Due, e.At, e.Run = name, hour(h), hour(h), run.NewID(name, hour(h), e.Backfill)
	p.Fold(e)
}

func (p past) ended(name string, state run.State, hours ...int) {
	for _, h := range hours {
		outcome := &run.Outcome{State: state, Outputs: map[string]string{"rows": strconv.Itoa(h)}}
		p.event(name, h, run.Event{Type: run.EventEnded, State: state, Attempt: 1, Outcome: outcome})
	}
}

func (p past) blocked(name string, h int, need string, result run.Result) {
	p.event(name, h, run.Event{Type: run.EventDeferred, Reason: run.ReasonNeeds, Need: &run.NeedStatus{Job: need, Result: result, Blocked: true}})
}

// lostNight lets extract fail at 02:00, and all that needs it time out.
func (p past) lostNight() {
	p.ended("extract", run.StateSucceeded, 1, 3)
	p.ended("load", run.StateSucceeded, 1, 3)
	p.ended("extract", run.StateDead, 2)
	failure := &run.Failure{Job: "extract", Run: run.NewID("extract", hour(2), ""), Due: hour(2)}
	for name, h := range map[string]int{"load": 2, "alarm": 2, "report": 3} {
		need := &run.NeedStatus{Job: p.Graph.Needs(name)[0].Job, Blocked: true, Failure: failure}
		p.event(name, h, run.Event{Type: run.EventSkipped, Reason: run.Detailed(run.ReasonUpstreamFailed, need.Job), Need: need})
	}
}

// outage lets extract miss 01:00, 02:00 and 04:00. The report of 03:00 waits.
func (p past) outage() {
	for _, span := range [][2]int{{1, 2}, {4, 4}} {
		for name, reason := range map[string]string{"extract": run.ReasonMissed, "load": "upstream_skipped: extract"} {
			p.Fold(run.Event{Type: run.EventSkipped, Job: name, Due: hour(span[0]), Through: hour(span[1]), Reason: reason})
			p.ended(name, run.StateSucceeded, 3)
		}
	}
	p.blocked("report", 3, "load", run.ResultSkipped)
}

func repair(name string) chain.Spec { return chain.Spec{Kind: chain.Repair, Jobs: []string{name}} }

func backfill(name string, from, to int) chain.Spec {
	return chain.Spec{Kind: chain.Backfill, Jobs: []string{name}, From: hour(from), To: hour(to), Downstream: true}
}

// planned returns the hours of each job in a plan, and its warnings.
func (p past) planned(t *testing.T, s chain.Spec) (runs, warnings string) {
	plan, err := chain.Make(p.Facts, s)
	require.NoError(t, err)
	var words []string
	for _, part := range plan.Parts {
		words = append(words, part.Request.Job)
		for _, due := range part.Due {
			words = append(words, strconv.Itoa(due.Hour()))
		}
	}
	return strings.Join(words, " "), strings.Join(plan.Warnings, "\n")
}

type planCase struct {
	before        func(past)
	spec          chain.Spec
	runs, warning string
}

func checkPlans(t *testing.T, cases map[string]planCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			p := newPast(t)
			if c.before != nil {
				c.before(p)
			}
			runs, warnings := p.planned(t, c.spec)
			require.Equal(t, c.runs, runs)
			require.Contains(t, warnings, c.warning)
			require.Equal(t, c.warning == "", warnings == "", warnings)
		})
	}
}

func TestBackfill(t *testing.T) {
	missed, trial := backfill("extract", 1, 3), backfill("extract", 1, 1)
	missed.OnlyMissed, trial.Downstream, trial.Params = true, false, map[string]string{"mode": "trial"}
	checkPlans(t, map[string]planCase{
		"a later report":      {past.lostNight, backfill("extract", 2, 2), "extract 2 load 2 alarm 2 report 3", ""},
		"an unknown window":   {nil, backfill("extract", 2, 2), "extract 2 load 2 alarm 2", "report (due 2026-11-01 03:00:00 UTC) is left out"},
		"a frequent one":      {nil, backfill("rates", 3, 5), "rates 4 price 4 5 6 7", ""},
		"a need never ran":    {nil, backfill("price", 5, 5), "price 5", "would be blocked by rates (due 2026-11-01 04:00:00 UTC)"},
		"only what is missed": {past.lostNight, missed, "extract 2 load 2 alarm 1 2 3 report 3", ""},
		"other parameters":    {nil, trial, "extract 1", "does not unblock runs"},
		"a paused job": {
			func(p past) { p.States = map[string]jobstate.JobState{"load": {Paused: true}} },
			backfill("extract", 1, 3), "extract 1 2 3", "load is paused, so it is left out\nalarm is left out, because it needs load",
		},
	})
}

func TestRepair(t *testing.T) {
	since := repair("extract")
	since.From = hour(3)
	after := func(more func(past)) func(past) { return func(p past) { p.lostNight(); more(p) } }
	discarded := after(func(p past) { p.event("extract", 2, run.Event{Type: run.EventDiscarded}) })
	checkPlans(t, map[string]planCase{
		"the failed job":    {past.lostNight, repair("extract"), "extract 2 load 2 report 3", ""},
		"the lost job":      {past.lostNight, repair("report"), "extract 2 load 2 report 3", ""},
		"since later":       {past.lostNight, since, "", "is left out, because it needs load"},
		"after a success":   {after(func(p past) { p.ended("extract", run.StateSucceeded, 2) }), repair("extract"), "load 2 report 3", ""},
		"after a discard":   {discarded, repair("extract"), "", `"belfry repair load"`},
		"despite a discard": {discarded, repair("load"), "extract 2 load 2 report 3", ""},
		"an outage":         {past.outage, repair("extract"), "extract 1 2 load 1 2 report 3", "load (due 2026-11-01 04:00:00 UTC) was skipped for another reason"},
		"a hidden need": {
			after(func(p past) { p.Hidden = func(j *job.Job) bool { return j.Name == "extract" } }), repair("load"), "", "needs a job outside of your scope",
		},
		"a forgotten success": {func(p past) {
			p.ended("rates", run.StateSucceeded, 4)
			p.blocked("price", 5, "rates", run.ResultUnknown)
		}, repair("price"), "price 5", ""},
		"its own past": {func(p past) {
			p.ended("balance", run.StateSucceeded, 1)
			p.Fold(run.Event{Type: run.EventSkipped, Job: "balance", Due: hour(2), Through: hour(3), Reason: run.ReasonMissed})
			p.blocked("balance", 4, "balance", run.ResultSkipped)
		}, repair("balance"), "balance 2 3 4", ""},
	})
}

func TestRepairIsNotPlannedWhileItsRequestsAreUnread(t *testing.T) {
	first, second := newPast(t), newPast(t)
	first.lostNight()
	second.lostNight()
	plan, err := chain.Make(first.Facts, repair("extract"))
	require.NoError(t, err)
	second.States = map[string]jobstate.JobState{}
	for _, part := range plan.Parts {
		r := part.Request
		r.At = first.Now
		second.Requests[r.Job], second.States[r.Job] = []run.Request{r}, jobstate.JobState{}
	}
	runs, warnings := second.planned(t, repair("extract"))
	require.Empty(t, runs+warnings)
}

func TestRequestHasRangesAndKnownOutputs(t *testing.T) {
	p, spec := newPast(t), backfill("load", 1, 4)
	p.ended("extract", run.StateSucceeded, 1, 2, 4)
	p.ended("load", run.StateSucceeded, 2)
	spec.OnlyMissed, spec.Downstream = true, false
	plan, err := chain.Make(p.Facts, spec)
	require.NoError(t, err)
	hours := func(from, to int) run.Range { return run.Range{From: hour(from), To: hour(to)} }
	require.Equal(t, []run.Range{hours(1, 1), hours(3, 4)}, plan.Parts[0].Request.Ranges)
	require.Equal(t, []run.Known{
		{Job: "extract", Range: hours(1, 1), Outputs: map[string]string{"rows": "1"}},
		{Job: "extract", Range: hours(4, 4), Outputs: map[string]string{"rows": "4"}},
	}, plan.Parts[0].Request.Known)
}

func TestLimitsCountUnreadRequests(t *testing.T) {
	p, r := newPast(t), run.Request{Type: run.RequestBackfill, Job: "load"}
	p.States = map[string]jobstate.JobState{"load": {Backfills: make([]jobstate.Backfill, run.MaxBackfills-1)}}
	require.NoError(t, p.CheckLimits(r))
	p.Requests["load"] = []run.Request{{Type: run.RequestBackfill, ID: "unread", At: p.Now}}
	require.ErrorContains(t, p.CheckLimits(r), "load would have more than 5 unfinished backfills")
}

// The schedule of rates has 00:00 and 04:00. An earlier one had 02:00 instead of 04:00.
func TestRepairAfterAnEditOfTheSchedule(t *testing.T) {
	p := newPast(t)
	p.States = map[string]jobstate.JobState{"rates": {Rescheduled: hour(6)}}
	p.ended("rates", run.StateSucceeded, 0)
	p.ended("rates", run.StateDead, 2)
	need := &run.NeedStatus{Job: "rates", Blocked: true, Failure: &run.Failure{Job: "rates", Run: run.NewID("rates", hour(2), ""), Due: hour(2)}}
	for _, h := range []int{2, 5} {
		p.event("price", h, run.Event{Type: run.EventSkipped, Reason: run.Detailed(run.ReasonUpstreamFailed, need.Job), Need: need})
	}
	runs, warnings := p.planned(t, repair("rates"))
	require.Equal(t, "rates 2 price 2 5", runs)
	require.Empty(t, warnings)
	plan, err := chain.Make(p.Facts, repair("rates"))
	require.NoError(t, err)
	require.Empty(t, plan.Parts[1].Request.Known, "the success of 00:00 is not what they need")
}

// The report of 03:00 needs a load of an earlier schedule, which the repair can only requeue.
func TestANeedIsNotKnownToBeMetWhileADueTimeIsRequeued(t *testing.T) {
	p, due := newPast(t), hour(1).Add(30*time.Minute)
	p.States = map[string]jobstate.JobState{"extract": {Rescheduled: hour(4)}, "load": {Rescheduled: hour(4)}}
	for name, state := range map[string]run.State{"extract": run.StateSucceeded, "load": run.StateDead} {
		p.ended(name, run.StateSucceeded, 1, 2, 3)
		outcome := &run.Outcome{State: state, Outputs: map[string]string{"rows": "1"}}
		p.Fold(run.Event{Type: run.EventEnded, Job: name, Run: run.NewID(name, due, ""), Due: due, At: due, State: state, Attempt: 1, Outcome: outcome})
	}
	p.blocked("report", 3, "load", run.ResultFailed)
	plan, err := chain.Make(p.Facts, repair("load"))
	require.NoError(t, err)
	require.Len(t, plan.Parts, 2)
	require.Equal(t, run.RequestRequeue, plan.Parts[0].Request.Type)
	require.Equal(t, "report", plan.Parts[1].Request.Job)
	require.Empty(t, plan.Parts[1].Request.Known)
}

func TestRepairNamesATeardownThatHasRun(t *testing.T) {
	p := newPast(t)
	p.Graph.Job("alarm").Needs[0].On = job.OnAlways
	p.ended("load", run.StateDead, 2)
	p.ended("extract", run.StateSucceeded, 2)
	p.ended("alarm", run.StateSucceeded, 1, 2)
	runs, warnings := p.planned(t, repair("load"))
	require.Equal(t, "load 2", runs)
	require.Contains(t, warnings, "the teardown alarm (due 2026-11-01 02:00:00 UTC) has already run")
}

func TestStatusHasARunThatWasReleasedBeforeItsRequestArrived(t *testing.T) {
	p := newPast(t)
	p.Requests["load"] = []run.Request{{
		Type: run.RequestBackfill, ID: "b", Job: "load", At: hour(2), From: hour(2), To: hour(2), Chain: &run.Chain{ID: "c", Needs: []string{"extract"}},
	}}
	p.Backfills["b"] = run.Event{Progress: &run.Progress{Phase: run.PhaseDone}}
	p.event("load", 2, run.Event{Type: run.EventEnqueued, Attempt: 1, Trigger: run.TriggerSchedule})
	p.ended("load", run.StateDead, 2)
	require.Equal(t, "1 of 1 done: 1 failed", chain.StatusOf(p.Facts, "c").Progress())
}

func TestStatusHasARunWhoseNeedsHaveNotAnswered(t *testing.T) {
	p := newPast(t)
	p.Requests["load"] = []run.Request{{
		Type: run.RequestBackfill, ID: "b", Job: "load", At: hour(2), From: hour(2), To: hour(2), Chain: &run.Chain{ID: "c", Needs: []string{"extract"}},
	}}
	p.States = map[string]jobstate.JobState{"load": {
		Backfills: []jobstate.Backfill{{Progress: run.Progress{ID: "b", Phase: run.PhaseRunning}}},
		Links:     &jobstate.Links{Waiting: []jobstate.Waiting{{ID: "r", Due: hour(2), Backfill: "b"}}},
	}}
	require.Equal(t, "0 of 1 done: 1 waiting", chain.StatusOf(p.Facts, "c").Progress())
}

func TestBackfillLeavesOutWhatAJobFurtherUpExcludes(t *testing.T) {
	set, err := jobfile.Parse([]jobfile.File{{Name: "jobs.yaml", Data: []byte(`jobs:
  - {name: extract, schedule: "0 * * * *", command: "true"}
  - {name: load, needs: [extract], command: "true"}
  - {name: report, needs: [load], command: "true"}
`)}})
	require.NoError(t, err)
	set.Jobs[0].Blackouts = []job.Blackout{{Name: "works", From: hour(3), To: hour(4)}}

	for to, want := range map[int][]time.Time{3: {hour(1), hour(2)}, 4: {hour(1), hour(2), hour(4)}} {
		plan, err := chain.Make(chain.NewFacts(job.GraphOf(set.Jobs), hour(23)), backfill("report", 1, to))
		require.NoError(t, err)
		require.Equal(t, want, plan.Parts[0].Due)
		require.Empty(t, plan.Parts[0].Request.Ranges, "the shard knows the blackout")
	}
}
