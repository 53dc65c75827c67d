package api_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
)

// withGrants returns the principal of a session with several grants.
func withGrants(grants ...access.Grant) access.Principal {
	return access.Principal{Name: "eve", Grants: grants, Via: access.API}.For(access.Viewer)
}

func team(name string) access.Scope { return access.Scope{Labels: map[string]string{"team": name}} }

// written returns how many records all topics have.
func (w *world) written() (records int64) {
	all, err := direct.NewReader(w.topics).ListTopics(w.t.Context())
	require.NoError(w.t, err)
	for _, one := range all {
		records += one.Offsets
	}
	return records
}

// TestRoleStaysInItsGrantOnEveryRoute aims every route and page at jobs that a person may only read. That person
// is an admin of other jobs, and must neither change anything nor see what only editors see.
func TestRoleStaysInItsGrantOnEveryRoute(t *testing.T) {
	t.Parallel()
	const value = "VALUE-FOR-EDITORS"
	now := time.Now().UTC().Truncate(30 * time.Minute).Add(-10 * time.Minute)
	w, c := newWorldAt(t, func() time.Time { return now }), scopeCases()["label"]
	c.hide = func(j *job.Job) { j.Labels, j.Env = team(secret).Labels, map[string]string{"KEY": value} }
	theirs := (&past{world: w, now: now}).write(c, true)
	w.settled()
	eve := withGrants(
		access.Grant{Role: access.Admin, Scope: c.scope}, access.Grant{Role: access.Operator, Scope: team("other")}, access.Grant{Role: access.Viewer},
	)
	before := w.written()
	for _, p := range w.probes(now, theirs[:2]) { // the later runs are of jobs whose names are hers now
		require.NotContains(t, w.seenBy(eve, p), value, "%v", p)
		if p.method != http.MethodGet {
			require.Equal(t, before, w.written(), "%v", p)
		}
	}
	require.Contains(t, w.ask(as(access.Editor), "GET", "/api/v1/jobs/theirs", "").body, value)
	require.Equal(t, http.StatusOK, w.ask(eve, "GET", "/api/v1/jobs/theirs", "").status)
	detail, _ := w.problem(w.ask(eve, "POST", "/api/v1/jobs/theirs/pause", ""), http.StatusForbidden)
	require.Contains(t, detail, "the label team=data, or the label team=other")
}

// TestEachGrantWorks gives a person a different role for each of three teams, and none for a fourth.
func TestEachGrantWorks(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	p := &past{world: w, now: time.Now().UTC()}
	roles := map[string]access.Role{"edited": access.Editor, "operated": access.Operator, "viewed": access.Viewer, "hidden": ""}
	var grants []access.Grant
	for name, role := range roles {
		j := visibleJob(name)
		j.Labels, j.Env = team(name).Labels, map[string]string{"KEY": secret}
		p.define(j, 5)
		if role != "" {
			grants = append(grants, access.Grant{Role: role, Scope: team(name)})
		}
	}
	p.flush()
	w.settled()
	eve, form := withGrants(grants...), "Content-Type: application/x-www-form-urlencoded"
	for name, role := range roles {
		views, operates, edits := role.Includes(access.Viewer), role.Includes(access.Operator), role.Includes(access.Editor)
		page := w.ask(eve, "GET", "/jobs/"+name, "").body
		succeeds := func(method, path, body string) bool {
			return w.ask(eve, method, path, body).status < http.StatusMultipleChoices
		}
		require.Equal(t, views, succeeds("GET", "/api/v1/jobs/"+name, ""), name)
		require.Equal(t, views, strings.Contains(w.ask(eve, "GET", "/jobs", "").body, "job-"+name), name)
		require.Equal(t, views, strings.Contains(w.ask(eve, "GET", "/?label=team="+name, "").body, "/jobs/"+name), name)
		require.Equal(t, operates, strings.Contains(page, `value="pause"`), name)
		require.Equal(t, operates, succeeds("GET", "/ask/backfill/"+name, ""), name)
		require.Equal(t, operates, succeeds("POST", "/api/v1/jobs/"+name+"/run", ""), name)
		require.Equal(t, edits, succeeds("POST", "/api/v1/jobs/"+name+"/run", `{"env":{"PATH":"/tmp"}}`), name)
		require.Equal(t, edits, strings.Contains(page, secret), name)
		require.Equal(t, edits, strings.Contains(w.ask(eve, "GET", "/api/v1/jobs/"+name, "").body, secret), name)
		require.Equal(t, edits, succeeds("GET", "/edit/"+name, ""), name)
		w.ask(eve, "POST", "/act", "action=delete&confirm=1&job="+name, form)
		_, err := direct.NewReader(w.topics).Job(t.Context(), name)
		require.Equal(t, edits, err != nil, name)
	}
}
