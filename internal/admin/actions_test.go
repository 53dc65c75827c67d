package admin_test

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/api"
)

// eachWriter is like eachBackend, for tests that act as several principals.
func eachWriter(t *testing.T, test func(*testing.T, *backends, func(access.Role) admin.Writer)) {
	t.Helper()
	eachBackend(t, func(t *testing.T, b *backends, from admin.Inspector, _ admin.Writer) {
		test(t, b, func(role access.Role) admin.Writer {
			b.readers()
			who := access.Principal{Name: "bob", Role: role}
			if b.who.Store(&who); from == admin.Inspector(b.client.Reader()) {
				return b.client.Writer()
			}
			return b.steer.As(who)
		})
	})
}

// reruns returns the ways to repeat a dead run of the job a.
func reruns(t *testing.T) map[string]func(admin.Writer, runs.Ref) (requests.Receipt, error) {
	return map[string]func(admin.Writer, runs.Ref) (requests.Receipt, error){
		"requeue": func(w admin.Writer, r runs.Ref) (requests.Receipt, error) {
			return w.Requeue(t.Context(), r, requests.RerunOptions{})
		},
		"replay": func(w admin.Writer, r runs.Ref) (requests.Receipt, error) {
			return w.Replay(t.Context(), r, hourly("a", "east"), requests.RerunOptions{})
		},
		"requeue once": func(w admin.Writer, r runs.Ref) (requests.Receipt, error) {
			return requeueDead(t, w, &dead.Letter{DeadLetter: run.DeadLetter{Run: &run.Run{ID: r.ID, Job: r.Job, Due: r.Due}}}, requests.RerunOptions{})
		},
	}
}

func (b *backends) lastRequest() run.Request {
	all := b.requests("a")
	return all[len(all)-1]
}

// lastDies lets the run of the last request about the job a die.
func (b *backends) lastDies(names ...string) runs.Ref {
	q := b.lastRequest()
	id, due, trigger := q.NewRun()
	return b.dies(runs.Ref{ID: id, Job: "a", Due: due, Cluster: "east"}, run.Event{Trigger: trigger, EnvNames: names, Original: q.Run})
}

// expired returns a dead run of the job a whose request is not in Kafka.
func (b *backends) expired(request string, enqueued run.Event) runs.Ref {
	return b.dies(runs.Ref{ID: run.NewID("a", b.ago(9), request), Job: "a", Due: b.ago(9), Cluster: "east"}, enqueued)
}

func TestRerunKeepsEnv(t *testing.T) {
	eachWriter(t, func(t *testing.T, b *backends, as func(access.Role) admin.Writer) {
		b.define(hourly("a", "east"))
		env := map[string]string{"REGION": "staging"}
		_, err := as(access.Editor).Trigger(t.Context(), "a", requests.RunOptions{Env: env})
		require.NoError(t, err)
		var dead runs.Ref
		for _, name := range []string{"requeue", "requeue once", "replay"} { // each repeats the one before
			dead = b.lastDies("REGION")
			before := len(b.requests("a"))
			_, err = reruns(t)[name](as(access.Operator), dead)
			require.Equal(t, &runs.RerunError{
				Run: dead.ID, Denied: true, Reason: "it had custom environment variables (REGION), and bob has the role operator; this needs the role editor",
			}, err, name)
			require.Len(t, b.requests("a"), before, name)

			sent, err := reruns(t)[name](as(access.Editor), dead)
			require.NoError(t, err, name)
			require.Equal(t, []string{"REGION"}, sent.EnvNames, name)
			require.Equal(t, env, b.lastRequest().Env, name)
		}
		as(access.Viewer)
		for _, path := range []string{"/dead", "/audit", "/runs/" + string(dead.ID)} {
			for _, prefix := range []string{"", api.Prefix} {
				status, body := b.send(http.MethodGet, prefix+path, "")
				require.Equal(t, http.StatusOK, status, prefix+path)
				require.NotContains(t, body, "staging", prefix+path)
			}
		}
	})
}

func TestRequeueOfReplayKeepsDefinition(t *testing.T) {
	eachWriter(t, func(t *testing.T, b *backends, as func(access.Role) admin.Writer) {
		then := hourly("a", "east")
		b.define(then)
		dead := b.died("a", 9)
		_, err := as(access.Operator).Replay(t.Context(), dead, then, requests.RerunOptions{})
		require.NoError(t, err)
		replay, edited := b.lastDies(), then
		edited.Command = []string{"false"}
		b.define(edited)
		_, err = as(access.Operator).Requeue(t.Context(), replay, requests.RerunOptions{})
		require.NoError(t, err)
		q := b.lastRequest()
		require.NotNil(t, q.Definition)
		require.Equal(t, []any{run.RequestReplay, replay.ID, then.Command}, []any{q.Type, q.Run, q.Definition.Command})
	})
}

func TestRerunOfExpiredRequest(t *testing.T) {
	eachWriter(t, func(t *testing.T, b *backends, as func(access.Role) admin.Writer) {
		b.define(hourly("a", "east"))
		withEnv := b.expired("env", run.Event{Trigger: run.TriggerManual, EnvNames: []string{"REGION"}})
		replay := b.expired("replay", run.Event{Trigger: run.TriggerReplay, Original: "r"})
		plain := b.expired("plain", run.Event{Trigger: run.TriggerManual})
		backfilled := b.expired("backfill", run.Event{Trigger: run.TriggerBackfill})
		skipped := runs.Ref{ID: run.NewID("a", b.now, "skipped"), Job: "a", Due: b.now}
		b.events(skipped, run.Event{Type: run.EventSkipped, Trigger: run.TriggerManual, State: run.StateSkipped, Reason: run.ReasonOverlap})
		_, err := as(access.Admin).Requeue(t.Context(), skipped, requests.RerunOptions{})
		require.ErrorContains(t, err, "not known whether it had custom environment variables")
		for name, rerun := range reruns(t) {
			_, err := rerun(as(access.Admin), withEnv)
			require.ErrorAs(t, err, new(*runs.RerunError), name)
			require.ErrorContains(t, err, "(REGION), and Kafka has deleted the request", name)
			if _, err = rerun(as(access.Admin), replay); name == "replay" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, "it was a replay", name)
			}
			for _, r := range []runs.Ref{plain, backfilled} {
				_, err = rerun(as(access.Operator), r)
				require.NoError(t, err, name)
			}
		}
		require.Len(t, b.requests("a"), 7)
	})
}

func TestBulkRequeueNamesRefusedRuns(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("a", "east"))
	b.died("a", 10)
	refused := b.expired("env", run.Event{Trigger: run.TriggerManual, EnvNames: []string{"REGION"}})
	b.readers()
	status, body := b.send(http.MethodPost, api.Prefix+"/dead/requeue", `{"job":"a"}`)
	require.Equal(t, http.StatusAccepted, status, body)
	require.Contains(t, body, fmt.Sprintf(`"refused":[{"run":%q,"reason":"it had custom environment variables`, refused.ID))
	require.Len(t, b.requests("a"), 1)

	b.send(http.MethodPost, "/act", url.Values{"action": {"requeue-dead"}, "letters": {"1"}, "confirm": {"2"}}.Encode())
	require.Len(t, b.requests("a"), 2)
	require.NotEqual(t, refused.ID, b.lastRequest().Run)
}

func TestCancelRunOfDeletedJob(t *testing.T) {
	eachWriter(t, func(t *testing.T, b *backends, as func(access.Role) admin.Writer) {
		b.define(hourly("a", "east"))
		running := b.scheduled("a", 9)
		b.events(running, run.Event{Type: run.EventEnqueued}, run.Event{Type: run.EventStarting, By: "w1"})
		b.put(b.kafka.Topics.Names.Jobs(), "a", nil, nil)
		list := answer(b, func(r admin.Reader) (runs.List, error) {
			return r.Runs(t.Context(), runs.Filter{Job: "a", Since: b.now})
		})
		require.Len(t, list.Runs, 1, "although it has had no event since")
		for _, path := range []string{"/runs?state=running", "/jobs/a"} {
			_, page := b.send(http.MethodGet, path, "")
			require.Contains(t, page, "/runs/"+string(running.ID), path)
		}

		_, err := as(access.Viewer).Cancel(t.Context(), running, nil)
		require.ErrorContains(t, err, "needs the role operator")
		_, err = as(access.Operator).Cancel(t.Context(), running, nil)
		require.NoError(t, err)
		b.send(http.MethodPost, "/act", url.Values{"action": {"cancel"}, "run": {string(running.ID)}, "confirm": {"1"}}.Encode())
		require.Len(t, b.requests("a"), 2)

		of := func(cluster string) admin.Writer {
			return b.served.As(access.Principal{Name: "eve", Role: access.Operator, Scope: access.Scope{Clusters: []string{cluster}}})
		}
		_, err = of("west").Cancel(t.Context(), running, nil)
		require.Equal(t, &jobs.NotFoundError{Job: "a"}, err)
		_, err = of("east").Cancel(t.Context(), running, nil)
		require.NoError(t, err)
	})
}

// TestDateAsEndIncludesDay asks each route and page about 26 October 2025, which has 25
// hours in Berlin.
func TestDateAsEndIncludesDay(t *testing.T) {
	b := newBackends(t)
	j := hourly("a", "east")
	j.Timezone, j.Schedule = "Europe/Berlin", "30 23 * * *"
	b.define(j)
	var refs []runs.Ref
	for _, day := range []int{25, 26, 27} {
		due := time.Date(2025, 10, day, 22, 30, 0, 0, time.UTC)
		if day == 25 {
			due = due.Add(-time.Hour)
		}
		refs = append(refs, runs.Ref{ID: run.NewID("a", due, ""), Job: "a", Due: due, Cluster: "east"})
		b.events(refs[len(refs)-1], run.Event{Type: run.EventEnqueued, At: b.now})
	}
	b.readers()
	const (
		day      = "?from=2025-10-26&to=2025-10-26"
		zoned    = day + "&timezone=Europe/Berlin"
		period   = `"period":{"from":"2025-10-26T00:00:00+02:00","to":%q,"timezone":"Europe/Berlin"}`
		last     = "2025-10-26T23:59:59.999+01:00"
		midnight = "2025-10-27T00:00:00+01:00"
	)
	for _, c := range []struct{ method, path, body, end, want string }{
		{http.MethodPost, "/jobs/a/backfills", `{"from":"2025-10-26","to":"2025-10-26","dry_run":true}`, last, `"first":["2025-10-26T22:30:00Z"]`},
		{http.MethodGet, "/jobs/a/explain" + day, "", last, string(refs[1].ID)},
		{http.MethodGet, "/runs" + zoned, "", midnight, string(refs[1].ID)},
		{http.MethodGet, "/stats" + zoned, "", midnight, `"buckets":[{`},
		{http.MethodGet, "/calendar" + zoned, "", last, `"date":"2025-10-26"`},
	} {
		status, body := b.send(c.method, api.Prefix+c.path, c.body)
		require.Equal(t, http.StatusOK, status, body)
		require.Contains(t, body, fmt.Sprintf(period, c.end), c.path)
		require.Contains(t, body, c.want, c.path)
		for _, other := range []string{string(refs[0].ID), string(refs[2].ID), `"date":"2025-10-27"`} {
			require.NotContains(t, body, other, c.path)
		}
	}
	status, body := b.send(http.MethodGet, api.Prefix+"/runs?to=26.10.2025", "")
	require.Equal(t, http.StatusUnprocessableEntity, status)
	require.Contains(t, body, "is not a time")

	_, page := b.send(http.MethodPost, "/ask/backfill/a", "from=2025-10-26&to=2025-10-26&parallel=1")
	require.Contains(t, html.UnescapeString(page), "from 2025-10-26 00:00:00 +02:00 to 2025-10-26 23:59:59 +01:00 (Europe/Berlin)")
	require.Contains(t, page, "<b>1 due time</b>")
	_, page = b.send(http.MethodGet, "/runs"+day, "")
	require.Contains(t, html.UnescapeString(page), "from 2025-10-26 00:00:00 +00:00 to 2025-10-26 23:59:59 +00:00 (UTC)")
	require.Contains(t, page, string(refs[1].ID))
	require.NotContains(t, page, string(refs[2].ID))
}
