package admin_test

import (
	"encoding/base64"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// leaks writes all records of a failed run that printed a text, including those of an undelivered notice.
func (b *backends) leaks(minutesAgo int, text string) runs.Ref {
	r, names := b.scheduled("a", minutesAgo), b.kafka.Topics.Names
	failed := &run.Outcome{State: run.StateFailed, ExitCode: 1, StartedAt: r.Due, EndedAt: r.Due, OutputBytes: int64(len(text)), Tail: text, StderrLine: text}
	b.events(r, run.Event{Type: run.EventEnqueued}, run.Event{Type: run.EventFinished, By: "w1", Outcome: failed},
		run.Event{Type: run.EventEnded, State: run.StateDead, Reason: run.ReasonAttemptsUsed, Outcome: failed})
	b.letter(names.DeadOf("east"), run.DeadLetter{
		At: r.Due, Reason: run.ReasonAttemptsUsed, Outcome: failed, Run: &run.Run{ID: r.ID, Job: r.Job, Cluster: "east", Due: r.Due, Attempt: 1},
	})
	chunk, err := topic.EncodeOutput(run.Output{Run: r.ID, Attempt: 1, Fence: 1, At: r.Due, Stream: "stderr", Data: []byte(text), Last: true})
	b.put(names.Output("east"), string(r.ID), chunk, err)
	notice, err := topic.EncodeNotice(run.Notice{
		Type: run.NoticeTold, ID: string(r.ID), Job: r.Job, Cluster: "east", At: r.Due, When: job.WhenFailed, To: []string{"chat"}, Run: r.ID, Due: r.Due, Outcome: failed,
	})
	b.put(names.Notices(), r.Job, notice, err)
	place := topic.Position{Topic: names.Notices(), Offset: int64(minutesAgo)}
	b.letter(names.Dead(), topic.Unreadable(r.Due, "s1", errors.New("notice not delivered"), place, []byte(r.Job), notice))
	return r
}

// awaitAudit makes readers wait for what a writer has added to the audit log.
func (b *backends) awaitAudit() {
	ends, err := fetch.AwaitOffsets(b.t.Context(), b.kafka.Topics.Client, b.kafka.Topics.Names.Audit(), fetch.End())
	require.NoError(b.t, err)
	b.ends[b.kafka.Topics.Names.Audit()] = ends
}

// placesWith returns the answers, routes and pages that show a text from the output of r.
func (b *backends) placesWith(r runs.Ref, text string) (found, others []string) {
	ctx, id := b.t.Context(), string(r.ID)
	shown := map[string]string{
		"run": b.json(answer(b, func(from admin.Reader) (ledger.Run, error) { return from.Run(ctx, id) })),
		"runs": b.json(answer(b, func(from admin.Reader) (runs.List, error) {
			return from.Runs(ctx, runs.Filter{Since: b.ago(60)})
		})),
		"notices": b.json(answer(b, func(from admin.Reader) (auditlog.Page, error) { return from.Notices(ctx, auditlog.Filter{}) })),
	}
	for _, l := range answer(b, func(from admin.Reader) (dead.Page, error) { return from.DeadLetters(ctx, dead.Filter{}) }).Letters {
		shown["letters"] += b.json(l)
		shown["undelivered notices"] += string(l.Value)
	}
	for name, from := range map[string]admin.Inspector{"kafka": b.kafka, "client": b.client.Reader()} {
		show := func(key string) func(run.Output) error {
			return func(o run.Output) error { shown[name+key] += string(o.Data); return nil }
		}
		require.NoError(b.t, from.Output(ctx, r, 0, show(" output")))
		end, err := from.Follow(ctx, r, 0, show(" follow"))
		require.NoError(b.t, err)
		explained, err := from.Explain(ctx, r.Job, explain.Span{From: b.ago(60), To: b.now})
		require.NoError(b.t, err)
		shown[name+" end"], shown[name+" explain"] = b.json(end), b.json(explained)
	}
	for _, path := range []string{
		"/runs", "/runs/" + id, "/runs/" + id + "/log", "/runs/" + id + "/lines", "/dead", "/notices", "/jobs/a",
		"/api/v1/runs?text=" + text, "/api/v1/runs/" + id, "/api/v1/runs/" + id + "/logs",
	} {
		status, body := b.send(http.MethodGet, path, "")
		require.Equal(b.t, http.StatusOK, status, path)
		shown[path] = body
	}
	for place, body := range shown {
		if strings.Contains(body, text) || strings.Contains(body, base64.StdEncoding.EncodeToString([]byte(text))) {
			found = append(found, place)
		} else {
			others = append(others, place)
		}
	}
	return found, others
}

func TestDeletedOutputIsGoneEverywhere(t *testing.T) {
	eachWriter(t, func(t *testing.T, b *backends, as func(access.Role) admin.Writer) {
		b.define(hourly("a", "east"))
		kept, leaked := b.leaks(9, "harmless"), b.leaks(8, "hunter2")
		_, without := b.placesWith(leaked, "hunter2")
		require.Empty(t, without, "each place that the test checks can show output")

		deleted, err := as(access.Operator).DeleteOutput(t.Context(), leaked)
		require.NoError(t, err)
		require.True(t, leaked.Due.Add(topic.OutputRetention).Equal(deleted.OutputKeptUntil))
		b.awaitAudit()
		b.who.Store(new(ann())) // only an admin sees the record in a letter
		for _, history := range []string{"as it was", "rebuilt"} {
			with, _ := b.placesWith(leaked, "hunter2")
			require.Empty(t, with, history)
			_, without = b.placesWith(kept, "harmless")
			require.Empty(t, without, history)
			_, page := b.send(http.MethodGet, "/runs/"+string(leaked.ID), "")
			require.Contains(t, page, "bob deleted the output of this run", history)
			b.serve()
		}
	})
}

func TestDeletingOutputIsRefused(t *testing.T) {
	eachWriter(t, func(t *testing.T, b *backends, as func(access.Role) admin.Writer) {
		b.define(hourly("a", "east"))
		leaked, queued := b.leaks(9, "hunter2"), b.scheduled("a", 8)
		b.events(queued, run.Event{Type: run.EventEnqueued})
		_, err := as(access.Viewer).DeleteOutput(t.Context(), leaked)
		require.ErrorContains(t, err, "needs the role operator")
		_, err = as(access.Operator).DeleteOutput(t.Context(), queued)
		require.ErrorContains(t, err, "has not ended")
		elsewhere := access.Principal{Name: "eve", Role: access.Admin, Scope: access.Scope{Clusters: []string{"west"}}}
		_, err = b.served.As(elsewhere).DeleteOutput(access.With(t.Context(), elsewhere), leaked)
		require.ErrorAs(t, err, new(*jobs.NotFoundError))

		audit, err := b.kafka.Audit(t.Context(), auditlog.Filter{})
		require.NoError(t, err)
		require.Empty(t, audit.Entries)
	})
}

func TestRunPageDeletesOutput(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("a", "east"))
	leaked := b.leaks(9, "hunter2")
	b.readers()
	form := "/ask/delete-output/" + string(leaked.ID)
	_, page := b.send(http.MethodGet, "/runs/"+string(leaked.ID), "")
	require.Contains(t, page, `href="`+form+`"`)
	_, page = b.send(http.MethodGet, form, "")
	require.Contains(t, page, "it stays there at least until")
	b.send(http.MethodPost, form, "")
	b.awaitAudit()
	with, _ := b.placesWith(leaked, "hunter2")
	require.Empty(t, with)
	_, page = b.send(http.MethodGet, "/audit", "")
	require.Contains(t, page, "deleted the output")
}
