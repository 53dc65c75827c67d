package api_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/server/notify"
)

// TestListsOfferOnlyAllowedActions shows the lists to a member of one team who may read everything, and to an admin.
func TestListsOfferOnlyAllowedActions(t *testing.T) {
	t.Parallel()
	now := time.Now().UTC().Truncate(30 * time.Minute).Add(-10 * time.Minute)
	w, c := newWorldAt(t, func() time.Time { return now }), scopeCases()["label"]
	c.hide = func(j *job.Job) { j.Labels = team(secret).Labels }
	(&past{world: w, now: now}).write(c, true)
	w.settled()
	member := func(of string) access.Principal {
		return withGrants(access.Grant{Role: access.Editor, Scope: team(of)}, access.Grant{Role: access.Viewer})
	}
	const action = `form="do-|href="/(edit|ask)/|type="checkbox" name="(job|run)"|data-needs`
	for _, page := range []string{"/jobs?text=theirs", "/runs?job=theirs", "/dead?job=theirs", "/timers/theirs"} {
		require.Regexp(t, action, w.ask(member(secret), "GET", page, "").body, page)
		other := w.ask(member("data"), "GET", page, "")
		require.Equal(t, http.StatusOK, other.status, page)
		require.NotRegexp(t, action, other.body, page)
	}
}

func TestLoadLinksToTheEditorOnlyForEditors(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for _, name := range []string{"shop", "data"} {
		body := `{"cluster":"cluster-a","command":["true"],"schedule":"0 3 * * *","labels":{"team":"` + name + `"}}`
		require.Equal(t, http.StatusCreated, w.ask(as(access.Editor), "PUT", "/api/v1/jobs/"+name, body, "If-None-Match: *").status)
	}
	w.settled()
	page := w.ask(withGrants(access.Grant{Role: access.Editor, Scope: team("shop")}, access.Grant{Role: access.Viewer}), "GET", "/load", "").body
	require.Contains(t, page, `href="/edit/shop?`)
	require.Contains(t, page, `href="/jobs/data"`)
	require.NotContains(t, page, `href="/edit/data`)
}

func TestRequestsThatAProxyHasChanged(t *testing.T) {
	t.Parallel()
	w, editor := newWorld(t), as(access.Editor)
	const body = `{"cluster":"cluster-a","command":["true"]}`
	made := w.ask(editor, "PUT", "/api/v1/jobs/a", body, "If-None-Match: *")
	require.Equal(t, http.StatusOK, w.ask(editor, "PUT", "/api/v1/jobs/a", body, "If-Match: W/"+made.header.Get("ETag")).status)
	require.Equal(t, http.StatusPreconditionFailed, w.ask(editor, "PUT", "/api/v1/jobs/a", body, `If-Match: W/"0123"`).status)

	for _, path := range []string{"a/timers/order/17", "shop/a/timers/17"} {
		detail, _ := w.problem(w.ask(editor, "DELETE", "/api/v1/jobs/"+path, ""), http.StatusUnprocessableEntity)
		require.Contains(t, detail, "proxy")
	}
}

func TestATestNoticeIsAudited(t *testing.T) {
	t.Parallel()
	var received atomic.Int32
	pager := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { received.Add(1) }))
	t.Cleanup(pager.Close)
	file := filepath.Join(t.TempDir(), "targets.yaml")
	require.NoError(t, os.WriteFile(file, []byte(`{allow: [127.0.0.1], targets: {pager: {kind: slack, url: "`+pager.URL+`"}}}`), 0o600))
	settings, err := notify.Load(file)
	require.NoError(t, err)
	w := newWorldWith(t, time.Now, notify.New(notify.Options{Settings: settings, Log: slog.New(slog.DiscardHandler)}))
	shop := access.Principal{Name: "shop", Role: access.Operator, Scope: team("shop"), Via: access.API}

	require.Equal(t, http.StatusNoContent, w.ask(shop, "POST", "/api/v1/targets/pager/test", "").status)
	require.Equal(t, http.StatusNotFound, w.ask(shop, "POST", "/api/v1/targets/other/test", "").status)
	w.ask(shop, "POST", "/notices/test", "target=pager", "Content-Type: application/x-www-form-urlencoded")
	w.settled()
	require.EqualValues(t, 2, received.Load())
	require.Equal(t, 2, strings.Count(w.ask(as(access.Admin), "GET", "/api/v1/audit?by=shop", "").body, `"target.test"`))
	require.Contains(t, w.ask(as(access.Admin), "GET", "/audit", "").body, "requested a test notice to pager")
}
