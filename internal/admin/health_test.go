package admin_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// pipeline is a real shard whose events and states go to the backends. In it, load follows extract,
// which is due every hour. The shard's clock is that of the backends.
type pipeline struct {
	*backends
	core   *shard.Shard
	offset int64
	// fails makes the runs of extract fail.
	fails bool
}

func newPipeline(t *testing.T, change func(extract, load *job.Job)) *pipeline {
	t.Helper()
	p := &pipeline{backends: newBackends(t), core: shard.New(shard.Config{By: "s1", Lead: time.Second}, nil)}
	p.now = p.now.Truncate(time.Hour).Add(-100 * time.Hour)
	extract, load := hourly("extract", "east"), follower("load", "extract")
	load.NeedsTimeout = 90 * time.Minute
	if change != nil {
		change(&extract, &load)
	}
	p.step(shard.JobsLoaded{})
	for _, j := range []job.Job{extract, load} {
		p.define(j)
		p.step(shard.JobChanged{Name: j.Name, Job: &j, AppliedAt: p.now})
	}
	return p
}

// step lets the shard decide, and plays the worker, until nothing more happens.
func (p *pipeline) step(inputs ...shard.Input) {
	write := func(e run.Event) {
		value, err := topic.EncodeEvent(e)
		p.put(p.kafka.Topics.Names.Events(), e.Job, value, err)
		p.offset++
		if e.Type.FromWorker() || e.Signal != nil {
			inputs = append(inputs, shard.Reported{Event: e, Offset: p.offset})
		}
	}
	for busy := true; busy; {
		out := p.core.Step(inputs, p.now)
		inputs, busy = nil, out.Records() > 0
		for _, e := range slices.Concat(out.Events, out.Signals) {
			write(e)
		}
		for _, st := range out.States {
			value, err := topic.EncodeState(st)
			p.put(p.kafka.Topics.Names.State(), st.Job, value, err)
		}
		for _, q := range out.Enqueue {
			r := &q.Run
			e := run.Event{Type: run.EventClaimed, Job: r.Job, Run: r.ID, Due: r.Due, Trigger: r.Trigger, Attempt: r.Attempt, Fence: r.Fence, By: "w1", At: p.now}
			write(e)
			if e.Type, e.Outcome = run.EventFinished, (&run.Outcome{State: run.StateSucceeded}); p.fails && r.Job == "extract" {
				e.Outcome.State = run.StateFailed
			}
			write(e)
		}
	}
}

// hours goes on to the next due times, and returns the last.
func (p *pipeline) hours(n int) time.Time {
	for range 2 * n {
		p.now = p.now.Truncate(30 * time.Minute).Add(30 * time.Minute)
		p.step()
	}
	return p.now
}

func (p *pipeline) request(r run.Request) {
	p.now = p.now.Add(time.Second)
	r.ID, r.At, r.By = fmt.Sprint("request-", p.offset), p.now, "ann"
	p.step(shard.Requested{Request: r})
}

func (p *pipeline) about(kind run.RequestType, name string, due time.Time) {
	p.request(run.Request{Type: kind, Job: name, Run: run.NewID(name, due, ""), Due: due})
}

func (p *pipeline) backfill(name string, from, to time.Time) {
	p.request(run.Request{Type: run.RequestBackfill, Job: name, From: from, To: to, Parallel: 1})
	p.step(shard.Heartbeats{Workers: []member.Member{{Status: member.StatusLive, Heartbeat: member.Heartbeat{ // it only takes free slots
		ID: "w1", Role: member.RoleWorker, Cluster: "east", Seq: p.offset, At: p.now,
		Runs: member.Slots{Total: 100, Free: 100, Partitions: []int32{0}},
	}}}})
}

// expect requires that all readers have the same status and jobs, with these troubles.
func (p *pipeline) expect(want ...string) {
	p.t.Helper()
	var got []string
	for _, j := range answer(p.backends, func(from admin.Reader) (status.Status, error) { return from.Status(p.t.Context()) }).Jobs {
		got = append(got, j.Job+": "+j.Why)
		_, list := p.send(http.MethodGet, "/jobs?health="+string(j.Condition), "")
		require.Contains(p.t, list, `href="/jobs/`+j.Job+`"`)
		_, overview := p.send(http.MethodGet, "/", "")
		require.Contains(p.t, overview, `href="/jobs?health=`+string(j.Condition))
	}
	require.Equal(p.t, want, got)
	answer(p.backends, func(from admin.Reader) ([]jobs.JobStatus, error) { return from.Jobs(p.t.Context(), jobs.Filter{}) })
}

const (
	extractFails = "extract: the last run failed"
	loadBlocked  = "load: 1 run is blocked by a dependency"
	loadLost     = "load: 1 run skipped because of a dependency"
)

func TestStatusAfterAMarkAndARepair(t *testing.T) {
	p := newPipeline(t, nil)
	p.fails = true
	due := p.hours(1)
	p.expect(extractFails, loadBlocked)
	p.about(run.RequestMarkSucceeded, "extract", due)
	p.expect()

	due = p.hours(1)
	p.expect(extractFails, loadBlocked)
	p.fails = false
	p.backfill("extract", due, due)
	p.expect()
}

func TestStatusIgnoresFailedBackfillsOfOldDays(t *testing.T) {
	p := newPipeline(t, nil)
	due := p.hours(1)
	p.fails = true
	p.backfill("extract", due.Add(-50*time.Hour), due.Add(-39*time.Hour))
	dead, err := p.kafka.Runs(t.Context(), runs.Filter{States: []run.State{run.StateDead}})
	require.NoError(t, err)
	require.Len(t, dead.Runs, 12, "more than a state keeps")
	p.expect()
}

func TestStatusHasALostDueTimeUntilItIsRepaired(t *testing.T) {
	p := newPipeline(t, nil)
	p.fails = true
	due := p.hours(1)
	p.fails = false
	p.hours(1)
	p.expect(loadBlocked)
	p.hours(12)
	p.expect(loadLost)
	p.backfill("extract", due, due)
	p.expect(loadLost)
	p.backfill("load", due, due)
	p.expect()
	steps := p.chain(runs.Ref{ID: run.NewID("load", due, "")}).Steps
	require.Len(t, steps, 1)
	require.Contains(t, steps[0], "nothing to do")
}

func TestStatusCountsManyLostDueTimesUntilTheyAreDismissed(t *testing.T) {
	p := newPipeline(t, nil)
	p.request(run.Request{Type: run.RequestPause, Job: "extract"})
	first, last := p.hours(1), p.hours(39)
	p.request(run.Request{Type: run.RequestResume, Job: "extract"})
	p.hours(1)
	p.expect("load: 40 runs skipped because of a dependency")
	for range 2 {
		p.about(run.RequestMarkSucceeded, "load", first)
		p.expect("load: 39 runs skipped because of a dependency")
	}
	_, err := p.client.Writer().Discard(t.Context(), runs.Ref{ID: run.NewID("load", last, "")}, requests.SendOptions{})
	require.NoError(t, err)
	p.request(p.requests("load")[0])
	p.expect()
}

func TestStatusForgivesWhatAFollowerMissedWithItsNeed(t *testing.T) {
	p := newPipeline(t, func(extract, _ *job.Job) { extract.CatchUp.Policy = job.CatchUpNone })
	p.now = p.hours(1).Add(3*time.Hour + 10*time.Minute) // an outage
	p.step()
	p.expect("load: 3 runs skipped because of a dependency")
	p.hours(1)
	p.expect()
}

func TestDependsOnPastIsNoCycle(t *testing.T) {
	p := newPipeline(t, func(extract, _ *job.Job) { extract.DependsOnPast = true })
	p.fails = true
	first := p.hours(1)
	c := p.chain(runs.Ref{ID: run.NewID("load", p.hours(3), "")})
	require.Contains(t, c.Sentence, "load waits for extract, which waits for one of its own earlier runs, which failed at 3h0m0s")
	require.Contains(t, c.Steps[0], "belfry repair extract --since "+first.Format(time.RFC3339))
}

func TestAReleasedRunWaitsForABlackout(t *testing.T) {
	b := newBackends(t)
	b.define(follower("load", "extract"))
	load := b.waits("load", run.NeedStatus{Job: "extract", Result: run.ResultSucceeded, Verdict: run.VerdictMet})
	b.events(load, run.Event{Type: run.EventDeferred, Reason: job.ReasonBlackout + "freeze", NotBefore: b.ago(-30)})
	b.readers()
	row, err := b.history.JobRow(t.Context(), "load", b.now)
	require.NoError(t, err)
	require.Equal(t, &waits.Wait{For: run.WaitBlackout, Text: "waiting for the end of a blackout", Until: b.ago(-30)}, row.Wait)
	require.False(t, row.Late)
}

func TestChainOfAStandInThatIsBeingRequeued(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("sync", "east"))
	b.define(follower("nightly", "sync"))
	dead := b.died("sync", 5)
	need := needOf(dead, run.ResultFailed, &run.Failure{Job: "sync", Run: dead.ID, Due: dead.Due, At: dead.Due, Told: []string{"pager"}})
	need.Cause = run.ReasonPaused
	nightly := b.waits("nightly", need)
	dead.ID = "0123456789"
	b.events(dead, run.Event{Type: run.EventEnqueued, Trigger: run.TriggerRequeue})
	c := b.chain(nightly)
	require.Equal(t, "nightly waits for sync (its run of 5m0s replaces a missed run), which failed at 5m0s: no. That run is being repeated as run 01234567", c.Sentence)
	require.Empty(t, c.Steps)

	eve := ann()
	eve.Scope.Clusters = []string{"east"}
	r, err := b.history.Run(access.With(t.Context(), eve), string(nightly.ID))
	require.NoError(t, err)
	require.Empty(t, r.Needs[0].Failure.Told)
	require.Empty(t, r.Needs[0].Cause)
}
