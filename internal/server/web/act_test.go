package web

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/pages/actions"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// deadRun is a run of the town that was given up.
func deadRun(w *town) string {
	due := w.now.Truncate(20 * time.Minute)
	if due.After(w.now.Add(-time.Minute)) {
		due = due.Add(-20 * time.Minute)
	}
	return string(run.NewID("etl/partners", due, ""))
}

// TestWhichRoleMayDoWhat: what a role may not do it has no button for, and is
// refused all the same.
func TestWhichRoleMayDoWhat(t *testing.T) {
	w := unfolded(t, time.Now().UTC())
	w.run(job.Job{Name: "etl/partners", Cluster: "cluster-a"}, w.now.Add(-time.Millisecond), way{state: run.StateQueued}) // a backlog to cancel
	l := liveOf(t, w)
	dead := deadRun(l.town)
	for _, role := range access.Roles() {
		h := as(access.Principal{Name: "x", Role: role}, l.site)
		page := get(t, h, "/jobs/etl/partners")
		for _, a := range actions.All() {
			may := role.Includes(a.Role)
			// The job is not paused, skipped or muted, has no notices, and has lost no due time.
			applies := !slices.Contains([]string{"resume", "release", "unskip", "mute", "unmute", "dismiss"}, a.Name)
			if a.Noun == "job" && applies {
				require.Equal(t, may, len(page.all("button[name=action][value="+a.Name+"]")) == 1, "%s has a button for %s", role, a.Name)
			}
			values := url.Values{"action": {a.Name}, "job": {"etl/partners"}, "run": {dead}, "worker": {"w"}, "next": {"/jobs"}}
			if a.Name == "release" {
				values.Set("hold", "deploy")
			}
			answer := post(t, h, "/act", values)
			switch {
			case !may:
				require.Equal(t, http.StatusForbidden, answer.status, "%s: %s", role, a.Name)
			case a.Asks:
				require.Equal(t, http.StatusOK, answer.status)
				require.Len(t, answer.all("#confirm"), 1)
			default:
				require.Equal(t, http.StatusSeeOther, answer.status, "%s: %s: %s", role, a.Name, answer.text)
			}
		}
		require.Equal(t, role.Includes(access.Editor), get(t, h, "/edit/etl/partners").status == http.StatusOK)
		require.Equal(t, role.Includes(access.Editor), len(page.all("#edit-link")) == 1)
		require.Equal(t, role.Includes(access.Operator), len(get(t, h, "/jobs").all("[data-all]")) == 1)
		save := post(t, h, "/edit/etl/partners", url.Values{"text": {"jobs: []"}})
		require.Equal(t, role.Includes(access.Editor), save.status != http.StatusForbidden)
	}
	for _, r := range l.requests(t) {
		require.NotContains(t, []run.RequestType{run.RequestCancel, run.RequestDiscard}, r.Type, "what is asked back is not done yet")
	}
}

// TestWhoAgreesAgreesToANumber: if there are more meanwhile, it is asked again.
func TestWhoAgreesAgreesToANumber(t *testing.T) {
	l := newLive(t)
	h := as(root(), l.site)
	two := url.Values{"action": {"pause"}, "job": {"crm/sync", "dwh/vacuum"}, "next": {"/jobs?health=ok"}}
	asked := post(t, h, "/act", two)
	require.Equal(t, http.StatusOK, asked.status)
	require.Contains(t, words(asked.one("#confirm")), "Pause 2 jobs? A paused job skips its runs")
	require.Contains(t, words(asked.one("#confirm")), "crm/sync dwh/vacuum")
	require.Equal(t, "2", attr(asked.one("input[name=confirm]"), "value"))
	require.Empty(t, l.requests(t))

	two.Set("confirm", "1")
	again := post(t, h, "/act", two)
	require.Contains(t, words(again.one("#confirm")), "The number has changed to 2.")
	require.Empty(t, l.requests(t))

	two.Set("confirm", "2")
	done := post(t, h, "/act", two)
	require.Equal(t, http.StatusSeeOther, done.status)
	require.Equal(t, "/jobs?health=ok", done.header.Get("Location"))
	require.Len(t, l.requests(t), 2)
	require.Equal(t, run.RequestPause, l.requests(t)[0].Type)

	every := post(t, h, "/act", url.Values{"action": {"run"}, "all": {"1"}, "label": {"team=web"}})
	require.Contains(t, words(every.one("#confirm")), "Run 5 jobs?", "all that the filter names, and no more")
	require.Contains(t, words(every.one("#overrides")), "dwh/load/users, paused", "the sixth is left out")

	for _, wrong := range []url.Values{{"action": {"explode"}, "job": {"a"}}, {"action": {"pause"}}, {"action": {"pause"}, "job": {"a"}, "confirm": {"many"}}} {
		require.Equal(t, http.StatusBadRequest, post(t, h, "/act", wrong).status, "%v", wrong)
	}
	failed := post(t, h, "/act", url.Values{"action": {"pause"}, "job": {"no/such"}})
	require.Equal(t, http.StatusSeeOther, failed.status)
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	for _, c := range (&http.Response{Header: failed.header}).Cookies() {
		r.AddCookie(c)
	}
	require.Contains(t, words(ask(t, h, r).one("#toast")), `There is no job "no/such".`)
}

// TestScopesBoundWhatIsDone, also where a form names what its reader cannot see.
func TestScopesBoundWhatIsDone(t *testing.T) {
	l := newLive(t)
	h := as(access.Principal{Name: "b", Role: access.Operator, Scope: access.Scope{Clusters: []string{"cluster-b"}}}, l.site)
	post(t, h, "/act", url.Values{"action": {"pause"}, "job": {"etl/partners"}})
	require.Equal(t, http.StatusNotFound, get(t, h, "/changes?job=etl/partners").status)
	require.Equal(t, http.StatusNotFound, post(t, h, "/act", url.Values{"action": {"requeue"}, "run": {deadRun(l.town)}}).status)
	require.Empty(t, l.requests(t))
}

// TestOtherSitesCannotPost, with the cookies of a reader or without.
func TestOtherSitesCannotPost(t *testing.T) {
	l := newLive(t)
	h := as(root(), l.site)
	for _, path := range []string{"/act", "/edit/etl/partners", "/edit/preview"} {
		r := httptest.NewRequest(http.MethodPost, "http://belfry.example"+path, strings.NewReader("action=pause&job=crm%2Fsync"))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.Header.Set("Sec-Fetch-Site", "cross-site")
		require.Equal(t, http.StatusForbidden, ask(t, h, r).status, path)
	}
	require.Empty(t, l.requests(t))
}

// TestWhatCannotBeSavedIsNot, and the page says why.
func TestWhatCannotBeSavedIsNot(t *testing.T) {
	l := newLive(t)
	h := as(root(), l.site)
	for text, want := range map[string]string{
		"jobs: [":  "the definition has errors",
		"jobs: []": "the definition has errors",
		"jobs:\n  - {name: other, schedule: \"@daily\", command: x, cluster: cluster-a}\n":            "A job keeps its name",
		"jobs:\n  - {name: etl/partners, schedule: \"61 * * * *\", command: x, cluster: cluster-a}\n": "the definition has errors",
	} {
		p := post(t, h, "/edit/etl/partners", url.Values{"text": {text}, "seen": {edits.AnyVersion}})
		require.Equal(t, http.StatusUnprocessableEntity, p.status)
		require.Contains(t, words(p.one("[role=alert]")), want)
		if strings.HasPrefix(want, "something") {
			require.NotEmpty(t, p.all(".state.bad"), "where it is wrong")
		}
		require.Equal(t, strings.Join(strings.Fields(text), " "), words(p.one("#text")), "what was typed is not lost")
	}
	preview := post(t, h, "/edit/preview", url.Values{"job": {"etl/partners"}, "text": {"jobs:\r\n  - {name: etl/partners, schedule: \"61 * * * *\", command: x}\r\n"}})
	require.Equal(t, http.StatusOK, preview.status)
	require.Contains(t, words(preview.one(".problems")), "line 2 schedule")
	require.Empty(t, preview.all("main"), "a part of a page")

	made := post(t, h, "/edit/", url.Values{"text": {"jobs:\n  - {name: new/one, schedule: \"@daily\", command: x, cluster: cluster-a}\n"}, "seen": {edits.NoVersion}})
	require.Equal(t, http.StatusSeeOther, made.status, made.text)
	require.Equal(t, "/jobs/new/one", made.header.Get("Location"))
	require.Equal(t, "@daily", l.current(t, "new/one").Schedule)
}

// TestAllDeadLettersOfAFilter: a form can name all dead letters that match a filter,
// and the reader is asked with their number.
func TestAllDeadLettersOfAFilter(t *testing.T) {
	l := newLive(t)
	h := as(access.Principal{Name: "x", Role: access.Operator}, l.site)
	page, err := l.site.env.Reader.DeadLetters(t.Context(), dead.Filter{Job: "etl/partners", Waiting: true})
	require.NoError(t, err)
	require.Greater(t, page.Total, 1)
	asked := post(t, h, "/act", url.Values{"action": {forms.RequeueDead}, "letters": {"1"}, "job": {"etl/partners"}, "next": {"/dead"}})
	require.Equal(t, http.StatusOK, asked.status)
	require.Len(t, asked.all("input[name=run]"), page.Total)
}

// TestALetterOutlivesItsRun checks that a dead letter can be ticked although the
// history no longer has its run.
func TestALetterOutlivesItsRun(t *testing.T) {
	w := newTown(t, noon())
	a := w.job(job.Job{Name: "a", Schedule: "@hourly", Cluster: "cluster-a", Action: job.Action{Command: shell("exit 1")}}, w.now.AddDate(0, 0, -1), "ci")
	id := run.NewID("a", w.now, "")
	w.letter(&run.Event{Run: id, Job: "a", Cluster: a.Cluster, Due: w.now, Attempt: 1, At: w.now}, nil)
	w.fold()
	s := w.site(Options{Writer: func(access.Principal) admin.Writer { return nil }})
	for cluster, sees := range map[string]bool{"cluster-a": true, "cluster-b": false} {
		who := access.Principal{Role: access.Operator, Scope: access.Scope{Clusters: []string{cluster}}}
		asked := post(t, as(who, s), "/act", url.Values{"action": {"discard"}, "run": {string(id)}})
		if !sees {
			require.Equal(t, http.StatusNotFound, asked.status)
			continue
		}
		require.Equal(t, "Discard a "+view.ShortID(id)+"?", words(asked.one("h1")))
		require.Equal(t, string(id), attr(asked.one("input[name=run]"), "value"))
	}
}
