package web

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
)

func TestMenuHasWhatTheReaderCanUse(t *testing.T) {
	s := newTown(t, noon()).site(Options{})
	scoped := access.Principal{Name: "s", Role: access.Admin, Scope: access.Scope{Clusters: []string{"a"}}}

	page := get(t, as(root(), s), "/members")
	require.Equal(t, "Overview Jobs Runs Calendar Notices Workers Audit log Tokens Manual", words(page.one(".side")))
	require.Equal(t, "Workers Hosts Kafka", words(page.one(".tabs")))
	require.Equal(t, "Workers Kafka", words(get(t, as(access.Principal{Role: access.Viewer}, s), "/members").one(".tabs")))

	page = get(t, as(scoped, s), "/members")
	require.NotContains(t, words(page.one(".side")), "Tokens")
	require.Empty(t, page.all(".tabs"))
	require.Equal(t, []string{"Calendar", "Load"}, texts(get(t, as(root(), s), "/load").all("[aria-current=page]")))
}

func TestLabelFiltersEachPageAboutManyJobs(t *testing.T) {
	h := as(root(), village(t, noon()).site(Options{}))
	// etl/partners has no label, and backup/postgres has team=data.
	for _, path := range []string{"/?", "/jobs?", "/runs?", "/calendar?day=2026-11-26&", "/timeline?", "/load?"} {
		require.Contains(t, get(t, h, path).text, "etl/partners", path)
		page := get(t, h, path+"label=team%3Ddata")
		require.NotContains(t, page.text, "etl/partners", path)
		require.Contains(t, page.text, "backup/postgres", path)
		require.Contains(t, words(page.one("#label")), "team=data", path)
		require.Equal(t, http.StatusBadRequest, get(t, h, path+"label=team").status, path)
	}
	require.NotContains(t, get(t, h, "/dead?label=team%3Ddata").text, "etl/partners")
	require.Contains(t, words(get(t, h, "/?label=team%3Dnobody").one("main")), "No job has the label team=nobody")
}

func TestLabelNeverWidensAScope(t *testing.T) {
	who := access.Principal{Role: access.Viewer, Scope: access.Scope{Labels: map[string]string{"team": "web"}}}
	h := as(who, village(t, noon()).site(Options{}))
	require.Equal(t, http.StatusBadRequest, get(t, h, "/?label=team%3Ddata").status)
	require.Contains(t, get(t, h, "/?label=team%3Ddata").header.Get("Set-Cookie"), "Max-Age=0", "later pages must not fail too")
	require.NotContains(t, get(t, h, "/timeline?label="+url.QueryEscape(script+`='"><b>`)).text, "data-job")
	require.Equal(t, map[string]string{"team": "web"}, who.Scope.Labels)
}

func TestAllDeadLettersMeansThoseOfTheLabel(t *testing.T) {
	h := as(root(), village(t, noon()).site(Options{Writer: func(access.Principal) admin.Writer { return nil }}))
	form := url.Values{"action": {"discard"}, "letters": {"1"}}
	all := len(post(t, h, "/act", form).all("input[name=run]"))
	form.Set("label", "team=data")
	listed := len(get(t, h, "/dead?label=team%3Ddata").all("input[name=run]"))
	require.Less(t, listed, all)
	require.Len(t, post(t, h, "/act", form).all("input[name=run]"), listed)
}

func TestLabelIsChosenOnce(t *testing.T) {
	h := as(root(), newTown(t, noon()).site(Options{}))
	cookie, err := http.ParseSetCookie(get(t, h, "/jobs?label=team%3Dshop").header.Get("Set-Cookie"))
	require.NoError(t, err)
	later := func(path string, header http.Header) fetched {
		r := httptest.NewRequest(http.MethodGet, path, nil)
		r.Header = header
		r.AddCookie(cookie)
		return ask(t, h, r)
	}
	require.Equal(t, "/runs?label=team%3Dshop&state=failed", later("/runs?state=failed", http.Header{"Referer": {"http://example.com/audit"}}).header.Get("Location"))
	shared := later("/runs?state=failed", http.Header{"Referer": {"http://chat.example/"}})
	require.Equal(t, http.StatusOK, shared.status)
	require.Equal(t, "All jobs", words(shared.one("summary.button")))
	otherTab := http.Header{"Referer": {"http://example.com/?label=team%3Ddata"}}
	require.Equal(t, "/runs?label=team%3Ddata", later("/runs", otherTab).header.Get("Location"))
	require.Equal(t, http.StatusOK, later("/runs?job=a", http.Header{}).status)
	require.Len(t, later("/audit", http.Header{}).all("a[href=/calendar?label=team%3Dshop]"), 1)
	require.Equal(t, http.StatusOK, later("/runs", http.Header{"Hx-Request": {"true"}}).status, "a live page in another tab keeps its filter")
	require.Contains(t, later("/runs?label=", http.Header{}).header.Get("Set-Cookie"), "Max-Age=0")
}

func TestLabelInABrowser(t *testing.T) {
	p := newBrowser(t).open(t, newLive(t).url, looks()[2])
	p.to("/jobs?health=ok")
	p.click("#label summary")
	p.waitFor("#labels button")
	require.Empty(t, p.axe())
	p.click(`#labels [value="team=data"]`)
	p.waitFor("#label.chosen")
	require.Equal(t, "?health=ok&label=team%3Ddata", value[string](p, "location.search"))

	p.to("/timeline")
	require.Equal(t, "?label=team%3Ddata", value[string](p, "location.search"))
	p.click("#label summary")
	p.do(chromedp.Evaluate[chromedp.Void](`document.querySelector('#label button[value=""]').click()`))
	p.waitFor("#label:not(.chosen)")
	p.to("/runs")
	require.Empty(t, value[string](p, "location.search"))
}
