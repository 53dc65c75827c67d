package web

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// TestARunWithVariables: what is wrong is shown beside what was typed.
func TestARunWithVariables(t *testing.T) {
	l := newLive(t)
	h := as(root(), l.site)
	for text, problem := range map[string]string{"REGION": "Line 1: a variable is written NAME=value.", "A=1\n=2": "env"} {
		p := post(t, h, "/ask/run/crm/sync", url.Values{"env": {text}})
		require.Equal(t, http.StatusUnprocessableEntity, p.status)
		require.Contains(t, words(p.one("[role=alert]")), problem)
	}
	require.Empty(t, l.requests(t))
	done := post(t, h, "/ask/run/crm/sync", url.Values{"env": {"REGION=eu\r\n\r\nQUERY=a=b"}})
	require.Equal(t, http.StatusSeeOther, done.status)
	asked := l.requests(t)
	require.Len(t, asked, 1)
	require.Equal(t, map[string]string{"REGION": "eu", "QUERY": "a=b"}, asked[0].Env)
	require.Equal(t, "/runs/"+string(run.NewID("crm/sync", asked[0].At, asked[0].ID)), done.header.Get("Location"))
}

// TestABackfillIsAskedBack: it begins when the reader agrees to the number of
// runs, and not before.
func TestABackfillIsAskedBack(t *testing.T) {
	l := newLive(t)
	h := as(root(), l.site)
	const formTime = "2006-01-02T15:04"
	day := time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -2)
	form := url.Values{"from": {day.Format(formTime)}, "to": {day.Add(3 * time.Hour).Format(formTime)}, "parallel": {"2"}}
	first := post(t, h, "/ask/backfill/crm/sync", form)
	require.Equal(t, http.StatusOK, first.status)
	require.Contains(t, words(first.one("#confirm")), "3 due times will be run, at most 2 at a time.")
	require.Empty(t, l.requests(t))

	form.Set("confirm", "2")
	require.Contains(t, words(post(t, h, "/ask/backfill/crm/sync", form).one("#confirm")), "3 due times", "there are others than were agreed to")
	require.Empty(t, l.requests(t))

	form.Set("confirm", "3")
	require.Equal(t, http.StatusSeeOther, post(t, h, "/ask/backfill/crm/sync", form).status)
	asked := l.requests(t)
	require.Len(t, asked, 1)
	require.Equal(t, run.RequestBackfill, asked[0].Type)
	require.Equal(t, 2, asked[0].Parallel)

	step := post(t, h, "/backfills/cancel/crm/sync", url.Values{"backfill": {asked[0].ID}})
	require.Equal(t, http.StatusSeeOther, step.status)
	require.Equal(t, run.RequestBackfillCancel, l.requests(t)[1].Type)

	form.Set("to", "someday")
	wrong := post(t, h, "/ask/backfill/crm/sync", form)
	require.Equal(t, http.StatusUnprocessableEntity, wrong.status)
	require.Contains(t, words(wrong.one("[role=alert]")), `"someday" is not a time`)
}

// TestWhoMayAsk: the forms are for operators of the job alone.
func TestWhoMayAsk(t *testing.T) {
	l := newLive(t)
	viewer := access.Principal{Name: "v", Role: access.Viewer}
	elsewhere := access.Principal{Name: "e", Role: access.Admin, Scope: access.Scope{Clusters: []string{"nowhere"}}}
	for status, who := range map[int]access.Principal{http.StatusForbidden: viewer, http.StatusNotFound: elsewhere} {
		h := as(who, l.site)
		for _, path := range []string{"/ask/run/crm/sync", "/ask/backfill/crm/sync", "/ask/timer/crm/sync"} {
			require.Equal(t, status, get(t, h, path).status, path)
			require.Equal(t, status, post(t, h, path, nil).status, path)
		}
		require.Equal(t, status, post(t, h, "/timers/crm/sync", url.Values{"cancel": {"k"}, "confirm": {"1"}}).status)
		require.Equal(t, status, post(t, h, "/backfills/cancel/crm/sync", nil).status)
	}
	require.Equal(t, http.StatusForbidden, post(t, as(viewer, l.site), "/notices/test", url.Values{"target": {"chat"}}).status)
	require.Equal(t, http.StatusNotFound, post(t, as(root(), l.site), "/notices/test", url.Values{"target": {"chat"}}).status)
	require.Empty(t, l.requests(t))
}
