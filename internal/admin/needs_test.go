package admin_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/api"
)

// follower returns a job that has the due times of its first need.
func follower(name string, needs ...string) job.Job {
	j := hourly(name, "east")
	j.Schedule = ""
	for _, need := range needs {
		j.Needs = append(j.Needs, job.Need{Job: need})
	}
	return j
}

// waits writes the events of a run that is due nine minutes ago and waits for its needs.
func (b *backends) waits(name string, news ...run.NeedStatus) runs.Ref {
	r, e := b.scheduled(name, 9), run.Event{Type: run.EventDeferred, Reason: run.ReasonNeeds, Until: b.ago(-60), Trigger: run.TriggerSchedule}
	b.events(r, e)
	for i := range news {
		e.Need = &news[i]
		b.events(r, e)
	}
	return r
}

func needOf(r runs.Ref, result run.Result, f *run.Failure) run.NeedStatus {
	return run.NeedStatus{Job: r.Job, Due: r.Due, Run: r.ID, Result: result, Verdict: run.VerdictWait, Failure: f}
}

// chain returns the explanation of a run, on which all readers must agree.
func (b *backends) chain(ref runs.Ref) *explain.ExplainedChain {
	b.t.Helper()
	return answer(b, func(from admin.Reader) (*explain.ExplainedChain, error) {
		r, err := from.Run(b.t.Context(), string(ref.ID))
		require.NoError(b.t, err)
		planner, _ := from.(explain.Planner)
		c, err := explain.FollowChain(b.t.Context(), from, planner, &r)
		return c.Explained(func(at time.Time) string { return b.now.Sub(at).String() }), err
	})
}

func TestFollowerIsDueWithItsNeed(t *testing.T) {
	b := newBackends(t)
	extract := hourly("extract", "east")
	extract.Schedule, extract.Timezone = "30 3 * * *", "Asia/Kathmandu"
	for _, j := range []job.Job{extract, follower("load", "extract"), follower("report", "load")} {
		b.define(j)
	}
	statuses := answer(b, func(from admin.Reader) ([]jobs.JobStatus, error) { return from.Jobs(t.Context(), jobs.Filter{}) })
	require.Len(t, statuses, 3)
	for _, j := range statuses {
		require.Equal(t, "21:45", j.Next.UTC().Format("15:04"), j.Job.Job.Name)
	}
}

func TestChainLeadsToTheFailure(t *testing.T) {
	b := newBackends(t)
	for _, j := range []job.Job{hourly("extract", "east"), hourly("audit", "east"), follower("load", "extract"), follower("report", "audit", "load")} {
		b.define(j)
	}
	extract := b.died("extract", 9)
	failure := run.Failure{Job: "extract", Run: extract.ID, Due: extract.Due, At: extract.Due}
	load := b.waits("load", needOf(extract, run.ResultPending, nil), needOf(extract, run.ResultFailed, &failure))
	passed := failure
	passed.Via = []string{"load"}
	report := b.waits("report", needOf(load, run.ResultPending, &passed), run.NeedStatus{Job: "removed", Result: run.ResultNone, Verdict: run.VerdictWait})

	c := b.chain(report)
	require.Equal(t, "report waits for load, which waits for extract, which failed at 9m0s: no. report also waits for audit", c.Sentence)
	require.Equal(t, b.ago(-60), c.Until)
	require.Len(t, c.Steps, 3)
	require.Contains(t, c.Steps[1], "belfry dead requeue "+string(extract.ID[:8]))
	require.Empty(t, b.chain(extract).Blockers)
	_, body := b.send(http.MethodGet, api.Prefix+"/runs/"+string(load.ID)+"/chain?timezone=UTC", "")
	require.Contains(t, body, `"text":"load waits for extract, which failed at `+extract.Due.Format(time.DateTime)+` UTC: no"`)
	row, err := b.history.JobRow(t.Context(), "load", b.now)
	require.NoError(t, err)
	require.False(t, row.Late, "it waits for its needs")

	// At the timeout, the status names no run.
	skip := func(r runs.Ref, need run.NeedStatus) {
		b.events(r, run.Event{Type: run.EventSkipped, Reason: run.Detailed(run.ReasonUpstreamFailed, need.Job), Need: &need})
	}
	skip(load, run.NeedStatus{Job: "extract", Result: run.ResultFailed, Verdict: run.VerdictNever, Failure: &failure})
	skip(report, run.NeedStatus{Job: "load", Result: run.ResultPending, Verdict: run.VerdictNever, Failure: &passed})
	c = b.chain(report)
	require.Equal(t, "report was skipped because of load, which was skipped because of extract, which failed at 9m0s: no", c.Sentence)
	require.Len(t, c.Steps, 2, "a requeue would not continue the chain")
	require.Contains(t, c.Steps[0], "belfry repair extract --since "+load.Due.Format(time.RFC3339))
	require.Contains(t, c.Steps[1], "belfry dismiss report")
}

func TestTheAPIChecksAdviceWithThePlanner(t *testing.T) {
	b := newBackends(t)
	extract := follower("extract")
	extract.Params = job.Params{"day": {Type: "string", Required: true}}
	b.define(extract)
	b.define(follower("load", "extract"))
	load := b.waits("load", run.NeedStatus{Job: "extract", Result: run.ResultNone, Verdict: run.VerdictWait})
	b.readers()
	_, body := b.send(http.MethodGet, api.Prefix+"/runs/"+string(load.ID)+"/chain", "")
	require.Contains(t, body, "a run of extract would be refused")
}

func TestChainNamesCyclesAndIsBounded(t *testing.T) {
	b := newBackends(t)
	b.define(follower("a", "b"))
	b.define(follower("b", "a"))
	b.waits("b", needOf(b.scheduled("a", 9), run.ResultPending, nil))
	a := b.waits("a", needOf(b.scheduled("b", 9), run.ResultPending, nil))
	require.Equal(t, "a waits for b, which waits for a: these dependencies form a cycle, a → b → a", b.chain(a).Sentence)
	x, err := b.client.Reader().Explain(t.Context(), "a", explain.Span{From: b.ago(60), To: b.now})
	require.NoError(t, err)
	require.Equal(t, "these dependencies form a cycle: a → b → a", x.Invalid)

	last := a
	for i := range explain.MaxBlockers {
		last = b.waits(fmt.Sprint("j", i), needOf(last, run.ResultPending, nil))
	}
	b.readers()
	r, err := b.history.Run(t.Context(), string(last.ID))
	require.NoError(t, err)
	c, err := explain.FollowChain(t.Context(), b.history, nil, &r)
	require.NoError(t, err)
	require.True(t, c.Cut)
	require.Len(t, c.Blockers, explain.MaxBlockers)
}

func TestMarkSucceeded(t *testing.T) {
	eachWriter(t, func(t *testing.T, b *backends, as func(access.Role) admin.Writer) {
		j, rows := hourly("a", "east"), map[string]string{"rows": "0"}
		j.Outputs = []string{"rows"}
		b.define(j)
		deadRun, queued, good := b.died("a", 9), b.scheduled("a", 8), b.scheduled("a", 7)
		b.events(queued, run.Event{Type: run.EventEnqueued})
		b.events(good, run.Event{Type: run.EventEnqueued}, run.Event{Type: run.EventFinished, Outcome: &run.Outcome{State: run.StateSucceeded, Outputs: rows}})
		mark := func(role access.Role, r runs.Ref, outputs map[string]string) error {
			_, err := as(role).MarkSucceeded(t.Context(), r, outputs)
			return err
		}
		require.ErrorContains(t, mark(access.Viewer, deadRun, nil), "needs the role operator")
		require.ErrorContains(t, mark(access.Operator, queued, nil), "cancel it first")
		require.ErrorContains(t, mark(access.Operator, good, nil), "has already succeeded")
		require.ErrorContains(t, mark(access.Operator, deadRun, map[string]string{"row": "1"}), "it declares rows")
		require.ErrorContains(t, mark(access.Operator, deadRun, map[string]string{"rows": "1\n2"}), "one line")
		require.Empty(t, b.requests("a"))
		sent, err := as(access.Operator).MarkSucceeded(t.Context(), deadRun, nil)
		require.NoError(t, err)
		require.Contains(t, sent.Warnings[0], `the run has no value for its output "rows"`)
		require.NoError(t, mark(access.Operator, deadRun, rows))
		q := b.lastRequest()
		require.Equal(t, []any{run.RequestMarkSucceeded, deadRun.ID, deadRun.Due, rows}, []any{q.Type, q.Run, q.Due, q.Outputs})
		audit, err := b.kafka.Audit(t.Context(), auditlog.Filter{})
		require.NoError(t, err)
		require.Contains(t, string(audit.Entries[0].Record), `"action":"run.mark_succeeded"`)

		b.events(deadRun, run.Event{Type: run.EventMarked, State: run.StateSucceeded, AskedBy: "bob", Outcome: &run.Outcome{State: run.StateSucceeded, Outputs: rows}})
		for ref, state := range map[runs.Ref]run.State{deadRun: run.StateDead, good: run.StateSucceeded} {
			r := answer(b, func(from admin.Reader) (ledger.Run, error) { return from.Run(t.Context(), string(ref.ID)) })
			require.Equal(t, state, r.State)
			require.Equal(t, rows, r.Outputs())
			require.Equal(t, ref == deadRun, explain.NeedsText(&r, nil) == "marked as succeeded by bob")
		}
		letter := answer(b, func(from admin.Reader) (dead.Letter, error) { return dead.LetterOf(t.Context(), from, deadRun) })
		require.True(t, letter.Marked)
		require.Empty(t, answer(b, func(from admin.Reader) (dead.Page, error) {
			return from.DeadLetters(t.Context(), dead.Filter{Waiting: true})
		}).Letters)
	})
}

// diamond defines a, which b and c need, which d needs. c also needs other, and a needs source.
func (b *backends) diamond() {
	first := follower("a", "source")
	first.Schedule, first.Timezone = "0 * * * *", "Asia/Tokyo"
	for _, j := range []job.Job{hourly("source", "east"), hourly("other", "east"), first, follower("b", "a"), follower("c", "a", "other"), follower("d", "b", "c")} {
		b.define(j)
	}
}

func TestRunDownstream(t *testing.T) {
	eachWriter(t, func(t *testing.T, b *backends, as func(access.Role) admin.Writer) {
		b.diamond()
		o := requests.RunOptions{Key: "k", NeedsOptions: requests.NeedsOptions{Downstream: true, IgnoreNeeds: true}}
		sent, err := as(access.Operator).Trigger(t.Context(), "a", o)
		require.NoError(t, err)
		again, err := as(access.Operator).Trigger(t.Context(), "a", o)
		require.NoError(t, err)
		first := b.lastRequest()
		require.True(t, first.IgnoreNeeds)
		require.Equal(t, &run.Chain{ID: first.ID, Dependants: []string{"b", "c"}}, first.Chain)
		require.Len(t, sent.Downstream, 3)
		middle := run.Chain{ID: first.ID, Needs: []string{"a"}, Dependants: []string{"d"}}
		for i, want := range []run.Chain{middle, middle, {ID: first.ID, Needs: []string{"b", "c"}}} {
			parts := b.requests(sent.Downstream[i].Job)
			require.Len(t, parts, 1)
			id, due, _ := parts[0].NewRun()
			require.Equal(t, []any{&want, first.At, false}, []any{parts[0].Chain, due, parts[0].IgnoreNeeds})
			require.Equal(t, []run.ID{id, id}, []run.ID{sent.Downstream[i].Run, again.Downstream[i].Run})
		}
		require.Empty(t, b.requests("other"))
	})
}

func TestASharedKeyCountsForAllUsers(t *testing.T) {
	b := newBroker(t)
	b.diamond()
	due, other := b.ago(120).Truncate(time.Hour), ann()
	other.Name = "bob"
	o := chains.BackfillOptions{From: due, To: due, Key: "k", KeyIsShared: true, NeedsOptions: requests.NeedsOptions{Downstream: true}}
	for i, who := range []access.Principal{ann(), other} {
		sent, err := b.steer.As(who).Backfill(t.Context(), "a", o)
		require.NoError(t, err)
		require.Equal(t, i > 0, sent.Again)
		require.Len(t, b.requests("a"), 1)
		require.Len(t, b.requests("d"), 1)
	}
}

func TestDownstreamIsRefusedWhole(t *testing.T) {
	b := newBroker(t)
	b.diamond()
	trigger := func(who access.Principal) error {
		_, err := b.steer.As(who).Trigger(t.Context(), "a", requests.RunOptions{NeedsOptions: requests.NeedsOptions{Downstream: true}})
		return err
	}
	last, eve := follower("secret", "d"), ann()
	last.Cluster, eve.Scope.Clusters = "west", []string{"east"}
	last.Params = job.Params{"region": {Required: true}}
	b.define(last)
	err := trigger(eve)
	require.ErrorAs(t, err, new(*access.DeniedError))
	require.NotContains(t, err.Error(), "secret")
	require.ErrorContains(t, trigger(ann()), "secret has a required parameter")
	require.Empty(t, b.requests("a"))
}

func TestBackfillDownstream(t *testing.T) {
	eachWriter(t, func(t *testing.T, b *backends, as func(access.Role) admin.Writer) {
		b.diamond()
		never := follower("leap", "d")
		never.Schedule = "0 0 29 2 *"
		b.define(never)
		w := as(access.Operator)
		o := chains.BackfillOptions{From: b.now.Truncate(time.Hour).Add(-time.Hour), To: b.ago(-600), DryRun: true}
		preview, err := w.Backfill(t.Context(), "d", o)
		require.NoError(t, err)
		require.NotZero(t, preview.DueTimes)
		require.Contains(t, b.json(preview.Period), "Asia/Tokyo")

		o.DryRun, o.Downstream, o.OnlyMissed = false, true, true
		result, err := w.Backfill(t.Context(), "a", o)
		require.NoError(t, err)
		first := b.lastRequest()
		require.False(t, first.To.After(first.At))
		require.Len(t, result.Downstream, 3)
		for _, part := range result.Downstream {
			q := b.requests(part.Job)[0]
			require.Equal(t, []any{part.Backfill, first.From, first.To, first.ID, result.DueTimes}, []any{q.ID, q.From, q.To, q.Chain.ID, part.DueTimes})
			require.NotContains(t, q.Chain.Dependants, "leap")
		}
	})
}

func TestRerunIgnoresNeeds(t *testing.T) {
	eachWriter(t, func(t *testing.T, b *backends, as func(access.Role) admin.Writer) {
		j := follower("a", "source")
		b.define(j)
		deadRun, o := b.died("a", 9), requests.RerunOptions{IgnoreNeeds: true}
		w := as(access.Operator)
		letter, err := dead.LetterOf(t.Context(), b.kafka, deadRun)
		require.NoError(t, err)
		_, err = w.Requeue(t.Context(), deadRun, o)
		require.NoError(t, err)
		_, err = w.Replay(t.Context(), deadRun, j, o)
		require.NoError(t, err)
		_, err = requeueDead(t, w, &letter, o)
		require.NoError(t, err)
		parts := b.requests("a")
		require.Len(t, parts, 3)
		for _, q := range parts {
			require.True(t, q.IgnoreNeeds, q.Type)
		}
	})
}
