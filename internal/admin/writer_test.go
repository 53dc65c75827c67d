package admin_test

import (
	"cmp"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// eachBackend runs a test on Kafka and on the client, each with a new broker.
func eachBackend(t *testing.T, test func(*testing.T, *backends, admin.Inspector, admin.Writer)) {
	t.Helper()
	t.Run("kafka", func(t *testing.T) {
		b := newBackends(t)
		test(t, b, b.kafka, b.steer.As(ann()))
	})
	t.Run("client", func(t *testing.T) {
		b := newBackends(t)
		test(t, b, b.client.Reader(), b.client.Writer())
	})
}

func TestWriterJobs(t *testing.T) {
	eachBackend(t, func(t *testing.T, b *backends, from admin.Inspector, w admin.Writer) {
		ctx, j := t.Context(), hourly("team/a", "east")
		j.Source = "/jobs/a.yaml"
		made, err := w.PutJob(ctx, j, edits.NoVersion)
		require.NoError(t, err)
		require.True(t, made.Created)
		j.Retries++
		put, err := w.PutJob(ctx, j, made.Version)
		require.NoError(t, err)
		require.Equal(t, edits.Put{Version: j.Digest(), Fields: []string{"retries"}}, put)
		var stale *edits.VersionError
		require.ErrorAs(t, w.DeleteJob(ctx, j.Name, made.Version, nil), &stale)
		require.Equal(t, put.Version, stale.Current)

		set := edits.JobSet{Jobs: []job.Job{hourly("b", "east")}, Prune: []string{"/jobs"}}
		forecast, err := w.Plan(ctx, set, plan.Window{From: b.now.Truncate(time.Hour).Add(time.Minute), To: b.now.Truncate(time.Hour).Add(121 * time.Minute)})
		require.NoError(t, err)
		require.Equal(t, []int{2, 2}, []int{forecast.Added, forecast.Removed})
		for _, c := range []struct {
			dryRun bool
			left   string
		}{{true, "team/a"}, {false, "b"}} {
			changes, err := w.Apply(ctx, set, c.dryRun)
			require.NoError(t, err)
			require.JSONEq(t, `[{"kind":"added","job":"b"},{"kind":"removed","job":"team/a"}]`, b.json(changes))
			states, err := from.JobStates(ctx, jobs.Filter{})
			require.NoError(t, err)
			require.Len(t, states.Jobs, 1)
			require.Equal(t, c.left, states.Jobs[0].Job.Job.Name)
		}
		require.NoError(t, w.DeleteJob(ctx, "b", edits.AnyVersion, nil))
		require.Equal(t, &jobs.NotFoundError{Job: "b"}, w.DeleteJob(ctx, "b", edits.AnyVersion, nil))
	})
}

func TestWriterRequests(t *testing.T) {
	eachBackend(t, func(t *testing.T, b *backends, _ admin.Inspector, w admin.Writer) {
		ctx, j := t.Context(), hourly("a", "east")
		b.define(j)
		dead, queued, orphan := b.died("a", 9), b.scheduled("a", 1), b.died("deleted", 9)
		b.events(queued, run.Event{Type: run.EventEnqueued})
		b.readers()
		var receipts []requests.Receipt
		sent := func(r requests.Receipt, err error) {
			require.NoError(t, err)
			receipts = append(receipts, r)
		}
		keyed := requests.RunOptions{Key: "k", Env: map[string]string{"A": "b"}}
		sent(w.Adjust(ctx, adjustments.Request{Verb: adjustments.Pause, Job: "a"}))
		sent(w.Adjust(ctx, adjustments.Request{Verb: adjustments.Resume, Job: "a"}))
		sent(w.Trigger(ctx, "a", keyed))
		sent(w.Cancel(ctx, queued, nil))
		sent(w.Requeue(ctx, dead, requests.RerunOptions{}))
		sent(w.Replay(ctx, dead, j, requests.RerunOptions{}))
		sent(w.Discard(ctx, dead, requests.SendOptions{}))
		backfill, err := w.Backfill(ctx, "a", chains.BackfillOptions{From: b.ago(180).Add(time.Millisecond), To: b.ago(60)})
		sent(requests.Receipt{Request: backfill.Backfill}, err)
		require.Equal(t, 2, backfill.DueTimes)
		sent(w.ChangeBackfill(ctx, "a", backfill.Backfill, chains.BackfillPause))
		again, err := w.Trigger(ctx, "a", keyed)
		require.NoError(t, err)
		require.True(t, again.Again)
		require.Equal(t, receipts[2].Run, again.Run)

		var types []run.RequestType
		for i, q := range b.requests("a") {
			id, _, _ := q.NewRun()
			require.Equal(t, []string{q.ID, string(cmp.Or(id, q.Run)), "ann"}, []string{receipts[i].Request, string(receipts[i].Run), q.By}, q.Type)
			types = append(types, q.Type)
		}
		require.Equal(t, []run.RequestType{"pause", "resume", "run", "cancel", "requeue", "replay", "discard", "backfill", "backfill_pause"}, types)

		_, err = w.Adjust(ctx, adjustments.Request{Verb: adjustments.Pause, Job: "deleted"})
		require.Equal(t, &jobs.NotFoundError{Job: "deleted"}, err)
		_, err = w.Requeue(ctx, orphan, requests.RerunOptions{})
		require.Equal(t, &jobs.NotFoundError{Job: "deleted"}, err)
		sent(w.Discard(ctx, orphan, requests.SendOptions{}))
	})
}

func TestWriterRequeueDead(t *testing.T) {
	eachBackend(t, func(t *testing.T, b *backends, from admin.Inspector, w admin.Writer) {
		b.define(hourly("a", "east"))
		letter := b.died("a", 9)
		requeue := func(r runs.Ref) (runs.Ref, error) {
			b.readers()
			l, err := dead.LetterOf(t.Context(), from, r)
			require.NoError(t, err)
			sent, err := requeueDead(t, w, &l, requests.RerunOptions{})
			r.ID = sent.Run
			return r, err
		}
		first, err := requeue(letter)
		require.NoError(t, err)
		second, err := requeue(letter)
		require.NoError(t, err)
		require.Equal(t, first, second, "the shard has not decided yet")
		parts := b.requests("a")
		require.Equal(t, parts[0].ID, parts[1].ID)
		require.True(t, parts[0].Once)

		b.events(first, run.Event{Type: run.EventSkipped, Trigger: run.TriggerRequeue, Original: letter.ID, Reason: run.ReasonQueueFull})
		third, err := requeue(letter)
		require.NoError(t, err)
		require.NotEqual(t, first.ID, third.ID)

		b.events(third, run.Event{Type: run.EventEnqueued, Trigger: run.TriggerRequeue, Original: letter.ID})
		_, err = requeue(letter)
		require.ErrorAs(t, err, new(*dead.SettledError))
		require.Len(t, b.requests("a"), 3)
		_, err = requeue(b.died("deleted", 9))
		require.Equal(t, &jobs.NotFoundError{Job: "deleted"}, err)
	})
}

func TestWriterTokens(t *testing.T) {
	eachBackend(t, func(t *testing.T, _ *backends, from admin.Inspector, w admin.Writer) {
		made, text, err := w.CreateToken(t.Context(), access.Token{Name: "ci", Role: access.Viewer})
		require.NoError(t, err)
		require.Contains(t, text, made.ID)
		listed, err := from.Tokens(t.Context())
		require.NoError(t, err)
		require.Equal(t, []string{made.ID, "ann"}, []string{listed[0].ID, listed[0].MadeBy})
		require.NoError(t, w.RevokeToken(t.Context(), made.ID))
		require.Equal(t, &access.NoTokenError{ID: made.ID}, w.RevokeToken(t.Context(), made.ID))
	})
}

func TestInspectorExplainsRefusals(t *testing.T) {
	eachBackend(t, func(t *testing.T, b *backends, from admin.Inspector, _ admin.Writer) {
		value, err := topic.EncodeEvent(run.Event{
			Type: run.EventDiscarded, Job: "gone", At: b.now, Request: "p1", RequestType: run.RequestPause, AskedBy: "ann", Reason: run.ReasonUnknownJob,
		})
		b.put(b.kafka.Topics.Names.Events(), "gone", value, err)
		x, err := from.Explain(t.Context(), "gone", explain.Span{From: b.ago(1), To: b.now})
		require.NoError(t, err)
		require.Equal(t, []ledger.Refusal{{Request: "p1", Type: run.RequestPause, At: b.now, AskedBy: "ann", Reason: run.ReasonUnknownJob}}, x.Refused)
		require.Empty(t, answer(b, func(r admin.Reader) (runs.List, error) { return r.Runs(t.Context(), runs.Filter{}) }).Runs)
	})
}

// TestRequeueOfSettledLetters posts what a client with an outdated list would.
func TestRequeueOfSettledLetters(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("a", "east"))
	requeued, discarded := b.died("a", 9), b.died("a", 8)
	b.readers()
	stale, err := b.client.Reader().DeadLetters(t.Context(), dead.Filter{})
	require.NoError(t, err)
	repeat := requeued
	repeat.ID = run.NewID("a", repeat.Due, "q")
	b.events(repeat, run.Event{Type: run.EventEnqueued, Trigger: run.TriggerRequeue, Original: requeued.ID})
	b.events(discarded, run.Event{Type: run.EventDiscarded, State: run.StateDead})
	b.readers()

	_, err = requeueDead(t, b.client.Writer(), &stale.Letters[0], requests.RerunOptions{})
	require.ErrorContains(t, err, "was discarded")
	sent, err := requeueDead(t, b.client.Writer(), &stale.Letters[1], requests.RerunOptions{})
	require.NoError(t, err)
	require.True(t, sent.Again)
	require.Equal(t, repeat.ID, sent.Run)

	form := url.Values{"action": {"requeue-dead"}, "run": {string(requeued.ID), string(discarded.ID)}, "confirm": {"2"}}
	status, page := b.send(http.MethodPost, "/act", form.Encode())
	require.Equal(t, http.StatusOK, status, page)
	require.Empty(t, b.requests("a"))
	form["run"][1] = string(b.died("a", 7).ID)
	b.readers()
	b.send(http.MethodPost, "/act", form.Encode())
	require.Len(t, b.requests("a"), 1, "of the open letter")
}

func requeueDead(t *testing.T, w admin.Writer, l *dead.Letter, o requests.RerunOptions) (requests.Receipt, error) {
	results, err := w.SettleDead(t.Context(), []dead.Letter{*l}, dead.SettleOptions{IgnoreNeeds: o.IgnoreNeeds})
	if err != nil {
		return requests.Receipt{}, err
	}
	return results[0].Receipt, results[0].Err
}
