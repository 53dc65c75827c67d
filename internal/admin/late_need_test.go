package admin_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// succeeds writes the events of a run that starts and ends so many minutes ago.
func (b *backends) succeeds(r runs.Ref, trigger run.Trigger, started, ended int) runs.Ref {
	outcome := &run.Outcome{State: run.StateSucceeded, StartedAt: b.ago(started), EndedAt: b.ago(ended)}
	b.events(r, run.Event{Type: run.EventEnqueued, Trigger: trigger, At: b.ago(started)},
		run.Event{Type: run.EventFinished, By: "w1", Outcome: outcome, At: b.ago(ended)})
	return r
}

// again returns another run for the due time of r.
func again(r runs.Ref) runs.Ref {
	r.ID = run.NewID(r.Job, r.Due, "again")
	return r
}

func metBy(r runs.Ref) run.NeedStatus {
	return run.NeedStatus{Job: r.Job, Due: r.Due, Run: r.ID, Result: run.ResultSucceeded, Verdict: run.VerdictMet}
}

func (b *backends) lastNeeds(ref runs.Ref) []string {
	b.t.Helper()
	return answer(b, func(from admin.Reader) (texts []string, err error) {
		r, err := from.Run(b.t.Context(), string(ref.ID))
		require.NoError(b.t, err)
		all, err := explain.LastNeeds(b.t.Context(), from, &r, func(at time.Time) string { return b.now.Sub(at).String() }, time.Duration.String)
		for _, need := range all {
			texts = append(texts, need.Text)
		}
		return texts, err
	})
}

func TestALateRunNamesTheNeedThatCameLast(t *testing.T) {
	b := newBackends(t)
	for _, name := range []string{"orders", "stocks", "load", "report", "punctual"} {
		b.define(hourly(name, "east"))
	}
	orders := b.succeeds(b.scheduled("orders", 9), run.TriggerSchedule, 9, 9)
	// With match: all, the need names the newest due time, but an earlier one has held the run up.
	failed := b.died("stocks", 20)
	stocks := b.succeeds(b.scheduled("stocks", 9), run.TriggerSchedule, 9, 8)
	repair := b.succeeds(again(failed), run.TriggerBackfill, 6, 5)
	load := b.succeeds(b.waits("load", metBy(orders), metBy(stocks)), run.TriggerSchedule, 5, 3)
	report := b.succeeds(b.waits("report", metBy(load)), run.TriggerSchedule, 3, 2)
	b.succeeds(again(orders), run.TriggerBackfill, 2, 1) // too late to be the cause
	punctual := b.succeeds(b.waits("punctual", metBy(orders)), run.TriggerSchedule, 4, 3)

	require.Equal(t, []string{
		"report waited last for load (due 9m0s), until 6m0s after its own due time. load started 4m0s late, took 2m0s, and succeeded at 3m0s",
		"load waited last for stocks (due 20m0s), until 4m0s after its own due time. " +
			"stocks failed at 20m0s (no), and was repeated as run " + string(repair.ID[:8]) + ", which succeeded at 5m0s",
	}, b.lastNeeds(report))
	require.Empty(t, b.lastNeeds(punctual), "its need was met in time")
}

func TestOnlyALaterSuccessIsARepetition(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("extract", "east"))
	b.define(follower("load", "extract"))
	first := b.succeeds(b.scheduled("extract", 9), run.TriggerSchedule, 9, 8)
	recomputed := again(first)
	b.events(recomputed, run.Event{Type: run.EventEnqueued, Trigger: run.TriggerBackfill, At: b.ago(6)},
		run.Event{Type: run.EventEnded, State: run.StateDead, Reason: run.ReasonAttemptsUsed, At: b.ago(5)})
	load := b.waits("load", needOf(recomputed, run.ResultFailed, &run.Failure{Job: "extract", Run: recomputed.ID, Due: first.Due, At: b.ago(5)}))
	require.NotContains(t, b.chain(load).Sentence, "repeated")

	later := first
	later.ID = run.NewID("extract", first.Due, "later")
	b.succeeds(later, run.TriggerRequeue, 4, 3)
	require.Contains(t, b.chain(load).Sentence, "has since been repeated successfully, as run "+string(later.ID[:8]))
}

func TestTheSuggestedRepairCoversAllFailedNeeds(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("bolt", "east"))
	b.define(hourly("echo", "east"))
	b.define(follower("load", "bolt", "echo"))
	blockedBy := func(r runs.Ref) run.NeedStatus {
		need := needOf(r, run.ResultFailed, &run.Failure{Job: r.Job, Run: r.ID, Due: r.Due, At: r.Due})
		need.Blocked = true
		return need
	}
	load := b.waits("load", blockedBy(b.died("bolt", 9)), blockedBy(b.died("echo", 30)))
	b.readers()
	r, err := b.history.Run(t.Context(), string(load.ID))
	require.NoError(t, err)
	c, err := explain.FollowChain(t.Context(), b.history, nil, &r)
	require.NoError(t, err)
	require.Contains(t, c.Advice()[0].Text, `"belfry repair load --since `+b.ago(30).Format(time.RFC3339)+`"`)
}
