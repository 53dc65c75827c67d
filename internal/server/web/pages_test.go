package web

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/html"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/site"
)

// noon is the present of the tests.
func noon() time.Time { return time.Date(2026, 11, 25, 12, 3, 0, 0, time.UTC) }

// screens are all pages that can be asked for.
func screens(w *town) []string {
	late := run.NewID("ml/train", w.now.Add(-11*time.Minute).Truncate(time.Second), "")
	dead := run.NewID("etl/partners", w.now.Truncate(20*time.Minute).Add(-20*time.Minute), "")
	evil := run.NewID(script, w.now.Truncate(30*time.Minute).Add(-30*time.Minute), "")
	return []string{
		"/", "/jobs", "/jobs?health=failing", "/jobs?text=nothing+like+that", "/jobs/etl/partners", "/jobs/crm/sync", "/jobs/old/export", "/jobs/%3Cscript%3Ealert(1)%3C/script%3E",
		"/runs", "/runs?state=failed", "/runs?state=skipped", "/runs/" + string(late), "/runs/" + string(dead), "/runs/" + string(evil), "/dead", "/dead?all=1", "/members", "/hosts/worker-b1",
		"/jobs?view=folders", "/runs?sort=-took&page=2", "/calendar?hour=2026-11-25T12:00:00Z", "/calendar", "/calendar?month=2026-10", "/calendar?day=2026-11-23&job=crm/sync", "/load", "/report", "/report?by=team&month=2026-11", "/timeline", "/jobs/crm/sync?period=7d", "/tokens", "/hosts", "/kafka", "/audit", "/notices", "/ask/run/crm/sync", "/ask/backfill/crm/sync", "/graph/crm/sync", "/timers/crm/sync", "/ask/timer/crm/sync?key=", "/ask/mark/" + string(dead), "/ask/delete-output/" + string(dead), "/nowhere", "/jobs/nowhere", "/runs/ffffffff", "/login",
	}
}

// TestEveryScreenIsHarmless: what names, outputs and reasons hold is text on
// every page, and nothing needs what the policy forbids.
func TestEveryScreenIsHarmless(t *testing.T) {
	w := village(t, noon())
	h := as(root(), w.site(Options{}))
	for _, path := range screens(w) {
		t.Run(path, func(t *testing.T) {
			p := get(t, h, path)
			require.Contains(t, p.header.Get("Content-Security-Policy"), "default-src 'self'")
			require.NotContains(t, p.header.Get("Content-Security-Policy"), "unsafe")
			for n := range p.root.Descendants() {
				if n.Type == html.ElementNode {
					requireHarmless(t, n)
				}
			}
			ids := map[string]bool{}
			for _, n := range p.all("[id]") {
				require.False(t, ids[attr(n, "id")], "two elements have the id %s", attr(n, "id"))
				ids[attr(n, "id")] = true
			}
			require.Len(t, p.all("h1"), 1)
			require.Contains(t, []int{200, 404}, p.status)
		})
	}
}

func requireHarmless(t *testing.T, n *html.Node) {
	t.Helper()
	require.NotContains(t, []string{"img", "iframe", "style", "object", "embed", "base"}, n.Data)
	if n.Data == "script" {
		require.True(t, strings.HasPrefix(attr(n, "src"), "/static/"), "a script within the page")
		require.Nil(t, n.FirstChild)
	}
	for _, a := range n.Attr {
		require.NotEqual(t, "style", a.Key)
		require.False(t, strings.HasPrefix(a.Key, "on"), "%s=%q", a.Key, a.Val)
		require.False(t, strings.HasPrefix(a.Key, "hx-on"), "%s=%q", a.Key, a.Val)
		if a.Key == "href" || a.Key == "action" || a.Key == "src" || a.Key == "data-href" || a.Key == "data-open" {
			require.True(t, strings.HasPrefix(a.Val, "/") && !strings.HasPrefix(a.Val, "//") || strings.HasPrefix(a.Val, "#") || strings.HasPrefix(a.Val, "?"), "%s=%q", a.Key, a.Val)
		}
	}
}

func TestOverview(t *testing.T) {
	w := village(t, noon())
	p := get(t, as(root(), w.site(Options{})), "/")
	require.Equal(t, http.StatusOK, p.status)
	require.Equal(t, "1 of 21 jobs is failing. 1 job is late. 1 job is missing its deadline for a successful run.", words(p.one(".health")))
	require.Equal(t, "Late 1", words(p.one("a[href=/jobs?health=late]")))
	require.Contains(t, words(p.one("[aria-labelledby=h-fail]")), "etl/partners 4 failures in a row; last success")
	require.Contains(t, words(p.one("[aria-labelledby=h-fail]")), "connection refused", "the end of what the last run wrote")
	require.Regexp(t, `exit code \d+ Last output: `, words(p.one("[aria-labelledby=h-fail]")), "how it ended is not only a tooltip")
	require.Contains(t, words(p.one("[aria-labelledby=h-late]")), "ml/train waiting for a worker of cluster-b to pick it up")
	require.Contains(t, words(p.one("[aria-labelledby=h-unmet]")), "billing/invoices will not be done by")
	require.Contains(t, words(get(t, as(root(), w.site(Options{})), "/jobs/billing/invoices").one(".note")), "This job will not be done by")
	require.Contains(t, words(p.one("[aria-labelledby=h-running]")), "billing/invoices on worker-b1")
	require.Contains(t, words(p.one("[aria-labelledby=h-slots]")), "cluster-a 2 workers 18 of 32 busy")
	soon := words(p.one("[aria-labelledby=h-hour]"))
	require.Contains(t, soon, "infra/certs/renew in 27 min All 16 jobs due in the next hour", "a job that is due once is not hidden by those that are due often")
	require.Len(t, p.all("svg.bars"), 2)
}

func TestJobs(t *testing.T) {
	w := village(t, noon())
	h := as(root(), w.site(Options{}))
	p := get(t, h, "/jobs")
	require.Len(t, p.all("svg.strip"), 21, "each job has a strip, the removed one is not there")
	require.Contains(t, words(p.one("h1")), "21")
	row := words(p.one("#job-etl/partners"))
	require.Contains(t, row, "failing 4 in a row")
	require.Contains(t, row, "every 20 minutes")
	require.Contains(t, words(p.one("#job-dwh/load/users")), "paused")

	p = get(t, h, "/jobs?label=team%3Ddata&text=BACKUP")
	require.Len(t, p.all("svg.strip"), 1)
	require.Equal(t, "BACKUP", attr(p.one("#jobs-text"), "value"))
	require.Equal(t, "team=data", attr(p.one("input[type=text][name=label]"), "value"))

	require.Contains(t, words(get(t, h, "/jobs?text=zzz").one(".empty")), "No job matches")
	wrong := get(t, h, "/jobs?health=ill")
	require.Equal(t, http.StatusBadRequest, wrong.status)
	require.Contains(t, wrong.text, "Use failing, blocked, late, not_in_time, running")
}

func TestEmptyPagesSayWhatToDo(t *testing.T) {
	w := newTown(t, noon())
	h := as(root(), w.site(Options{}))
	for path, want := range map[string]string{
		"/": "belfry apply", "/jobs": "belfry apply", "/runs": "Show all runs", "/dead": "No unresolved dead letters", "/members": "belfry worker",
		"/load": "Nothing is scheduled", "/kafka": "No connection to Kafka", "/audit": "No changes yet", "/notices": "No notices yet",
	} {
		p := get(t, h, path)
		require.Equal(t, http.StatusOK, p.status)
		require.Contains(t, p.text, want, path)
	}
}

func TestJob(t *testing.T) {
	w := village(t, noon())
	h := as(root(), w.site(Options{}))
	p := get(t, h, "/jobs/crm/sync")
	list := words(p.one("[aria-labelledby=h-runs]"))
	require.Contains(t, list, "skipped ×3 a scheduler or worker was unavailable at that time")
	require.Contains(t, list, "succeeded")
	require.Contains(t, words(p.one("[aria-labelledby=h-up]")), "12:05 13:05 CET in 2 min 13:05 14:05 CET in 1 h 2 min", "the reader's clock, and the job's")
	require.Contains(t, words(p.one("[aria-labelledby=h-def]")), `schedule: "5 * * * *"`)
	require.Len(t, p.all("svg.heat"), 1)
	versions := p.one("[aria-labelledby=h-ver]")
	require.Contains(t, words(versions), "current")
	require.Contains(t, words(versions), "by bob@example.org")

	version := ""
	for n := range versions.Descendants() {
		if n.Data == "a" {
			version = strings.TrimSuffix(attr(n, "href"), "#h-diff")
		}
	}
	require.NotEmpty(t, version)
	p = get(t, h, "/jobs/crm/sync"+version)
	require.Contains(t, words(p.one(".diff")), `schedule: "5 * * * *"`)
	require.Len(t, p.all(".del"), 1)
	require.Len(t, p.all(".add"), 1)

	gone := get(t, h, "/jobs/old/export")
	require.Equal(t, http.StatusOK, gone.status)
	require.Contains(t, words(gone.one(".head")), "deleted")
	require.Contains(t, words(gone.one("[aria-labelledby=h-runs]")), "succeeded")
	require.Equal(t, http.StatusNotFound, get(t, h, "/jobs/never").status)
}

func TestRun(t *testing.T) {
	w := village(t, noon())
	h := as(root(), w.site(Options{Installation: "staging"}))
	id := string(run.NewID("etl/partners", w.now.Truncate(20*time.Minute).Add(-20*time.Minute), ""))
	p := get(t, h, "/runs/"+id[:13])
	require.Equal(t, http.StatusOK, p.status)
	require.Equal(t, run.ID(id).TraceID("staging").String(), words(p.one("#trace")))
	require.Contains(t, words(p.one(".note")), "exit code 7, no attempts left")
	way := words(p.one(".steps"))
	for _, step := range []string{"due", "scheduled", "assigned", "to worker worker-a1", "started", "attempt 1", "attempt 2, to start 41 s after the due time", "command ended", "failed"} {
		require.Contains(t, way, step)
	}
	log := p.one("#log")
	require.Equal(t, "fetching 12 partners 12 of 12 error: connection refused by sftp.example.org", strings.TrimPrefix(words(log), "attempt 2 "))
	require.Len(t, p.all(".f1"), 1, "red")
	require.Contains(t, words(p.one("[aria-labelledby=h-def]")), "name: etl/partners")

	missing := get(t, h, "/runs/ffffffff")
	require.Equal(t, http.StatusNotFound, missing.status)
	require.Len(t, missing.all("[data-again]"), 1, "a run that was just asked for appears by itself")

	text := get(t, h, "/runs/"+id+"/log")
	require.Contains(t, text.header.Get("Content-Disposition"), "attachment")
	require.Contains(t, text.header.Get("Content-Type"), "text/plain")
	require.Contains(t, text.text, "\x1b[1mfetching\x1b[0m")
}

func TestRuns(t *testing.T) {
	w := village(t, noon())
	h := as(root(), w.site(Options{}))
	p := get(t, h, "/runs?state=failed&job=etl/partners")
	require.Len(t, p.all("[data-open]"), 4)
	require.Contains(t, get(t, h, "/runs?text=sftp.example").text, "etl/partners")
	older := get(t, h, "/runs").one("[rel=next]")
	require.NotContains(t, attr(older, "href"), " ")
	second := get(t, h, attr(older, "href"))
	require.Equal(t, http.StatusOK, second.status)
	require.NotEmpty(t, second.all("[data-open]"))
	require.Equal(t, http.StatusBadRequest, get(t, h, "/runs?after=x").status)
}

func TestTheRestOfTheScreens(t *testing.T) {
	w := village(t, noon())
	h := as(root(), w.site(Options{}))
	require.Contains(t, get(t, h, "/dead").text, "etl/partners")
	members := get(t, h, "/members")
	require.Contains(t, words(members.one("[aria-labelledby=h-s]")), "scheduler-1 host-1 live 0–3")
	require.Contains(t, words(members.one("[aria-labelledby=h-w]")), "worker-b1 host-1 live cluster-b 2 of 8")
	audit := get(t, h, "/audit")
	require.Contains(t, words(audit.one("tbody")), "edited crm/sync")
	require.Contains(t, audit.text, "commit 4f2a9c1")
	require.Len(t, audit.all(".add"), 1)
	load := get(t, h, "/load")
	require.Contains(t, load.text, "/edit/backup/postgres?schedule=H%2F10")
	month := get(t, h, "/calendar")
	require.Len(t, month.all("rect.now"), 1)
	require.NotEmpty(t, month.all("rect.hb"), "hours in which much failed")
	require.NotEmpty(t, month.all("rect.p4"), "hours to come")
	day := get(t, h, "/calendar?day=2026-11-25")
	require.Len(t, day.all("svg.heat"), 1)
	require.Len(t, day.all("rect.now"), 1)
	agenda := words(day.one("[aria-labelledby=h-agenda]"))
	require.Contains(t, agenda, "05:15 billing/invoices 5 runs until 23:15", "one of them was not due by its schedule")
	require.Contains(t, agenda, "04:10 backup/postgres 119 runs until 23:50", "the history has no earlier runs")
	notices := words(get(t, h, "/notices").one("[aria-labelledby=h-told]"))
	require.Contains(t, notices, "etl/partners failing")
	require.Contains(t, notices, "chat delivered")
	require.Contains(t, notices, "pager not delivered 402 Payment Required")
}

// TestTheCalendarMarksClockChanges in the zone of the reader.
func TestTheCalendarMarksClockChanges(t *testing.T) {
	w := village(t, noon())
	h := as(root(), w.site(Options{}))
	r := httptest.NewRequest(http.MethodGet, "/calendar?month=2026-10", nil)
	r.AddCookie(&http.Cookie{Name: site.ZoneCookie, Value: "Europe/Berlin"})
	p := ask(t, h, r)
	require.Contains(t, p.text, "On Sunday 25 October the clock of Europe/Berlin goes back, from 03:00 to 02:00.")
	require.NotEmpty(t, p.all("rect.cut"))
	require.Empty(t, get(t, h, "/calendar?day=2026-10-25").all("rect.now"))
	r = httptest.NewRequest(http.MethodGet, "/calendar?day=2026-10-25", nil)
	r.AddCookie(&http.Cookie{Name: site.ZoneCookie, Value: "Europe/Berlin"})
	require.Equal(t, 2, strings.Count(ask(t, h, r).text, ">02:00</text>"), "the hour that comes twice has two rows")
}

// TestWhoMaySeeWhat: a reader sees only what is in its scope, on every page.
func TestWhoMaySeeWhat(t *testing.T) {
	w := village(t, noon())
	site := w.site(Options{})
	nobody := get(t, as(access.Principal{}, site), "/")
	require.Equal(t, http.StatusForbidden, nobody.status)
	require.NotContains(t, nobody.text, "etl")

	b := as(access.Principal{Name: "b", Role: access.Viewer, Scope: access.Scope{Clusters: []string{"cluster-b"}}}, site)
	web := as(access.Principal{Name: "w", Role: access.Viewer, Scope: access.Scope{Labels: map[string]string{"team": "web"}}}, site)
	both := as(access.Principal{Name: "c", Role: access.Viewer, Scope: access.Scope{Clusters: []string{"cluster-b", "cluster-c"}}}, site)
	require.NotContains(t, get(t, both, "/runs?state=skipped").text, "&lt;script&gt;", "whose due times were skipped in cluster-a")
	for _, path := range []string{"/", "/jobs", "/runs", "/dead?all=1", "/calendar", "/load", "/audit", "/notices", "/calendar?day=2026-11-25", "/find?q=etl"} {
		for _, h := range []http.Handler{b, web} {
			p := get(t, h, path)
			require.Equal(t, http.StatusOK, p.status, path)
			require.NotContains(t, p.text, "etl/partners", path)
		}
	}
	require.Contains(t, get(t, b, "/jobs").text, "ml/train")
	require.Contains(t, get(t, web, "/jobs").text, "backup/verify")
	id := string(run.NewID("etl/partners", w.now.Truncate(20*time.Minute).Add(-20*time.Minute), ""))
	require.Equal(t, http.StatusNotFound, get(t, b, "/jobs/etl/partners").status)
	for _, path := range []string{"/runs/" + id, "/runs/" + id + "/log", "/runs/" + id + "/follow"} {
		require.Equal(t, http.StatusNotFound, get(t, b, path).status, path)
		require.NotContains(t, get(t, b, path).text, "etl/partners", "not even the name of its job")
	}
	require.Equal(t, "Jobs 0", words(get(t, b, "/jobs?cluster=cluster-a").one("h1")), "nor how many there are")
	hidden, missing := get(t, b, "/calendar?day=today&job=etl/partners"), get(t, b, "/calendar?day=today&job=no/such")
	require.Len(t, hidden.all("#no-job"), 1)
	require.Equal(t, words(missing.one("main")), words(hidden.one("main")))
}

// TestTheFirstPageIsSmall: with all that it brings, compressed as it is sent.
func TestTheFirstPageIsSmall(t *testing.T) {
	w := unfolded(t, noon())
	w.city(330) // fills every list of the overview that grows with the jobs
	w.fold()
	h := as(root(), w.site(Options{}))
	total := 0
	paths := []string{"/"}
	for _, tag := range get(t, h, "/").all("[src]") {
		paths = append(paths, attr(tag, "src"))
	}
	for _, tag := range get(t, h, "/").all("link") {
		paths = append(paths, attr(tag, "href"))
	}
	require.Len(t, paths, 5)
	for _, path := range paths {
		r := httptest.NewRequest(http.MethodGet, path, nil)
		r.Header.Set("Accept-Encoding", "gzip")
		rec := httptest.NewRecorder()
		h.ServeHTTP(rec, r)
		require.Equal(t, "gzip", rec.Header().Get("Content-Encoding"), path)
		total += rec.Body.Len()
		plain, err := gzip.NewReader(rec.Body)
		require.NoError(t, err)
		_, err = io.Copy(io.Discard, plain)
		require.NoError(t, err)
	}
	t.Logf("the first page and all it brings: %d bytes", total)
	require.Less(t, total, 100<<10)
}

// TestFilesMayBeKeptForEver since their addresses hold their hash.
func TestFilesMayBeKeptForEver(t *testing.T) {
	s := newTown(t, noon()).site(Options{})
	p := get(t, as(access.Principal{}, s), s.env.Assets.Path("belfry.css"))
	require.Equal(t, http.StatusOK, p.status)
	require.Contains(t, p.header.Get("Cache-Control"), "immutable")
	require.Contains(t, p.header.Get("Content-Type"), "text/css")
	require.NotContains(t, get(t, s, "/static/0/belfry.css").header.Get("Cache-Control"), "immutable")
	require.Equal(t, http.StatusNotFound, get(t, s, "/static/0/site.go").status)
}
