package web

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// liveness is what a page does about changes.
type liveness int

const (
	isLive liveness = iota
	isSnapshot
	isTimeless
	isNoPage // a file, a stream or a part of a page
)

type pageCase struct {
	address string
	is      liveness
}

// pageCases has an address for each route that can be read.
func pageCases(dead string) map[string]pageCase {
	cases := map[string]pageCase{
		"/{$}": {"/", isLive}, "/": {"/nowhere", isTimeless}, "/docs/{name...}": {"/docs/", isTimeless},
		"/runs/{id}": {"/runs/" + dead, isLive}, "/hosts/{name...}": {"/hosts/worker-b1", isLive},
		"/ask/mark/{id}": {"/ask/mark/" + dead, isTimeless}, "/ask/delete-output/{id}": {"/ask/delete-output/" + dead, isTimeless},
		"/chains/{chain}": {"/chains/nowhere", isTimeless},
	}
	for is, paths := range map[liveness][]string{
		isLive:     {"/jobs", "/runs", "/dead", "/members", "/hosts", "/tokens", "/audit", "/notices", "/jobs/{name...}", "/timers/{name...}", "/graph/{name...}"},
		isSnapshot: {"/calendar", "/timeline", "/load", "/report", "/kafka"},
		isTimeless: {"/login", "/edit", "/edit/{name...}", "/ask/run/{name...}", "/ask/backfill/{name...}", "/ask/repair/{name...}", "/ask/timer/{name...}"},
		isNoPage:   {"/static/{hash}/{name}", "/favicon.ico", "/changes", "/find", "/labels", "/report.csv", "/runs/{id}/log", "/runs/{id}/lines", "/runs/{id}/follow"},
	} {
		for _, path := range paths {
			cases[path] = pageCase{strings.Replace(path, "{name...}", "crm/sync", 1), is}
		}
	}
	return cases
}

// formCase is a form with a mistake in one field. A route without anything to type has none.
type formCase struct {
	address, field, typed string
	others                url.Values
}

func formCases() map[string]formCase {
	cases := map[string]formCase{
		"/act":                    {"/act", "until", "yesterday", url.Values{"action": {"pause"}, "job": {"crm/sync"}, "confirm": {"1"}}},
		"/ask/run/{name...}":      {"/ask/run/crm/sync", "env", "no value", nil},
		"/ask/backfill/{name...}": {"/ask/backfill/crm/sync", "to", "someday", url.Values{"from": {"2026-01-01"}, "parallel": {"1"}}},
		"/ask/timer/{name...}":    {"/ask/timer/crm/sync", "at", "someday", nil},
		"/ask/repair/{name...}":   {"/ask/repair/crm/sync", "since", "someday", nil},
		"/tokens":                 {"/tokens", "expires", "soon", url.Values{"name": {"x"}, "role": {"viewer"}}},
	}
	for _, pattern := range []string{
		"/timers/{name...}", "/backfills/{step}/{name...}", "/ask/chain", "/ask/delete-output/{id}", "/chains/{chain}/{step}", "/notices/test", "/tokens/revoke", "/hosts/{step}",
		"/edit/preview", "/edit/{name...}", // TestEditorChecksWhatSaveChecks
		"/ask/mark/{id}", // TestEveryAction
		"/tokens/rotate", // TestTokenIsRotatedInTheBrowser
		"/hosts",         // TestHostForms
	} {
		cases[pattern] = formCase{}
	}
	return cases
}

// TestEveryPageAndForm fails for a route that is not listed above.
func TestEveryPageAndForm(t *testing.T) {
	l := newLive(t)
	h := as(root(), l.site)
	pages, posted := pageCases(deadRun(l.town)), formCases()
	for _, pattern := range l.site.Patterns() {
		t.Run(pattern, func(t *testing.T) {
			method, path, _ := strings.Cut(pattern, " ")
			if method == http.MethodGet {
				require.Contains(t, pages, path)
				pages[path].check(t, l)
				return
			}
			require.Contains(t, posted, path)
			if c := posted[path]; c.field != "" {
				form := url.Values{c.field: {c.typed}}
				maps.Copy(form, c.others)
				c.check(t, post(t, h, c.address, form))
			}
		})
	}
	for _, c := range []formCase{
		{address: "/runs?", field: "from", typed: "last week"},
		{address: "/runs?", field: "to", typed: "soon"},
		{address: "/runs?", field: "exit_code", typed: "one"},
		{address: "/timeline?", field: "from", typed: "last week"},
		{address: "/timeline?from=22:00&", field: "to", typed: "06:00"},
	} {
		page := get(t, h, c.address+c.field+"="+url.QueryEscape(c.typed))
		require.Equal(t, http.StatusBadRequest, page.status)
		c.check(t, page)
	}
}

func (c pageCase) check(t *testing.T, l *liveTown) {
	if c.is == isNoPage {
		return
	}
	page := get(t, as(root(), l.site), c.address)
	stream := attr(page.one("main"), "data-live")
	require.Equal(t, c.is == isLive, stream != "")
	require.Equal(t, c.is == isSnapshot, len(page.all("#snapshot")) == 1)
	if c.is != isLive {
		return
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, l.url+stream, nil)
	require.NoError(t, err)
	answer, err := new(http.Client).Do(r)
	require.NoError(t, err)
	require.NoError(t, answer.Body.Close())
	require.Equal(t, "text/event-stream", answer.Header.Get("Content-Type"))
}

func (c formCase) check(t *testing.T, page fetched) {
	t.Helper()
	field := page.one("[aria-invalid]")
	require.Equal(t, c.field, attr(field, "name"))
	require.Equal(t, c.typed, cmp.Or(attr(field, "value"), words(field)))
	require.NotEmpty(t, words(page.one("#"+attr(field, "aria-describedby"))))
	require.Empty(t, attr(page.one("main"), "data-live"), "an update would replace what was typed")
}

func TestEditorChecksWhatSaveChecks(t *testing.T) {
	l := newLive(t)
	h := as(root(), l.site)
	form := url.Values{"text": {"jobs:\n  - name: new\n    command: x\n    cluster: cluster-a\n    needs: [crm/snyc]\n"}}
	require.Regexp(t, "line 5 .*crm/snyc", words(post(t, h, "/edit/preview", form).one("#findings")))
	saved := post(t, h, "/edit/", form)
	require.Equal(t, http.StatusUnprocessableEntity, saved.status)
	require.Contains(t, words(saved.one("#findings")), "crm/snyc")
	require.Contains(t, words(saved.one("#text")), "crm/snyc")
}
