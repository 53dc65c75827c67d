package api_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func limited(scope access.Scope) access.Principal {
	return access.Principal{Name: "eve", Role: access.Admin, Scope: scope, Via: access.API}
}

// settled waits until the history has read everything that was written.
func (w *world) settled() {
	w.t.Helper()
	all, err := direct.NewReader(w.topics).ListTopics(w.t.Context())
	require.NoError(w.t, err)
	w.until(func() bool {
		read, err := w.history.Offsets(w.t.Context())
		for _, one := range all {
			for _, next := range read[one.Name] {
				one.Offsets -= next
			}
			if one.Offsets > 0 {
				return false
			}
		}
		return err == nil && w.ingester.Progress().Ready
	})
}

// routes returns the method and the path of each route of the API and the pages.
func (w *world) routes() []string {
	var doc struct {
		Paths map[string]map[string]any `json:"paths"`
	}
	document, err := w.api.Document()
	require.NoError(w.t, err)
	require.NoError(w.t, json.Unmarshal(document, &doc))
	all := slices.Clone(w.pages.Patterns())
	for path, methods := range doc.Paths {
		for method := range methods {
			all = append(all, strings.ToUpper(method)+" /api/v1"+path)
		}
	}
	slices.Sort(all)
	return all
}

// probe is a request, with a JSON body for the API or a form for the pages.
type probe struct{ method, path, body string }

// variants returns queries and bodies by route, in which {job} and {run} are filled in. Routes
// that are not listed get none.
func variants(now time.Time) map[string][]string {
	period := "from=" + now.Add(-6*time.Hour).Format(time.RFC3339) + "&to=" + now.Format(time.RFC3339)
	since := "since=" + now.Add(-6*time.Hour).Format(time.RFC3339)
	day := "day=" + now.Add(-3*time.Hour).Format(time.DateOnly)
	definition := `{"name":"{job}","cluster":"cluster-a","labels":{"team":"data"},"command":["true"],"source":"a.yaml"}`
	text := "text=" + strings.ReplaceAll(url.QueryEscape(`{"jobs":[`+definition+`]}`), "%7Bjob%7D", "{job}")
	lists := []string{"", "job={job}", "limit=1"}
	searches := []string{"", "text=" + secret, "label=team=" + secret, "cluster=cluster-b"}
	healths := []string{"health=failing", "health=running", "health=ok"}
	return map[string][]string{
		"GET /api/v1/jobs": slices.Concat(searches, healths), "GET /jobs": slices.Concat(searches, healths),
		"GET /api/v1/runs": slices.Concat(searches, lists, []string{"skips=true", "state=running"}), "GET /runs": slices.Concat(searches, lists),
		"GET /api/v1/dead": append(lists, "run={run}"), "GET /api/v1/audit": lists, "GET /api/v1/notices": lists,
		"GET /dead": lists, "GET /audit": lists, "GET /notices": lists, "GET /api/v1/backfills": lists[:2], "GET /api/v1/states": lists[:2],
		"GET /api/v1/stats": {"job={job}", "cluster=cluster-a"}, "GET /api/v1/calendar": {"job={job}", "cluster=cluster-a"},
		"GET /calendar": {"", day, "job={job}", day + "&job={job}"}, "GET /find": {"q={job}", "q={run}"}, "GET /changes": {"job={job}", "run={run}"},
		"GET /runs/{id}/lines": {"", "text=e&stderr=1"},
		"GET /timeline":        {"", "from=7d+ago", "cluster=cluster-b"},
		"GET /jobs/{name...}":  {"", "period=24h"},
		"GET /graph/{name...}": {"", "due=" + now.Add(-3*time.Hour).Format(time.RFC3339)},
		"GET /api/v1/ledger":   {since, since + "&job={job}", since + "&jobs={job}", since + "&label=team=" + secret, since + "&cluster=cluster-b"},

		"GET /api/v1/jobs/{job}/explain": {period},

		"GET /api/v1/report": {"", "by=team", "by=cluster", "jobs={job}", "label=team=" + secret}, "GET /report": {"", "by=team", "by=cluster"},

		"PUT /api/v1/jobs/{job}":              {definition},
		"POST /api/v1/jobs/{job}/backfills":   {bodies()["backfill-job"]},
		"PUT /api/v1/jobs/{job}/timers/{key}": {`{"in":"1h"}`},
		"POST /api/v1/jobs/{job}/timers":      {`{"requests":[{"type":"cancel","key":"k"}]}`},
		"POST /api/v1/jobs/{job}/hold":        {`{"name":"deploy"}`},
		"POST /api/v1/jobs/{job}/release":     {`{"name":"deploy"}`},
		"POST /api/v1/jobs/{job}/mute":        {`{"until":"` + now.Add(time.Hour).Format(time.RFC3339) + `"}`},
		"POST /api/v1/chains":                 {`{"kind":"repair","jobs":["{job}"],"dry_run":true}`},
		"POST /api/v1/plan":                   {`{"jobs":[` + definition + `],"prune":["a.yaml"],"hours":1}`},
		"POST /api/v1/apply":                  {`{"jobs":[` + definition + `],"dry_run":true}`},
		"POST /api/v1/dead/requeue":           {`{"runs":["{run}"]}`, `{"reason":"a","dry_run":true}`},
		"POST /api/v1/dead/discard":           {`{"runs":["{run}"]}`, `{"reason":"a","dry_run":true}`},
		"POST /act":                           {"action=pause&job={job}", "action=dismiss&confirm=1&job={job}", "action=delete&confirm=1&job={job}", "action=requeue&run={run}", "action=rerun-downstream&run={run}", "action=discard&letters=1", "action=pause&all=1"},
		"POST /ask/chain":                     {"kind=repair&job={job}", "kind=run&downstream=1&job={job}"},
		"GET /edit":                           {"", "copy={job}", "copy={job}&version=0123456789abcdef"},
		"GET /edit/{name...}":                 {"", "version=0123456789abcdef"},
		"POST /edit/preview":                  {"job={job}&" + text},
		"POST /edit/{name...}":                {"seen=0123456789abcdef&" + text},
	}
}

// probes returns the requests for all routes. Changes only name what is hidden.
func (w *world) probes(now time.Time, hidden []run.ID) []probe {
	fill := strings.NewReplacer("{name...}", "{job}", "{id}", "{run}", "{$}", "", "{backfill}", "b", "{chain}", "backfill", "{step}", "pause",
		"{key}", "k", "{worker}", "w", "{token}", "t", "{target}", "t", "{hash}/{name}", "h/n")
	listed := variants(now)
	var all []probe
	for _, route := range w.routes() {
		method, path, _ := strings.Cut(fill.Replace(route), " ")
		require.NotContains(w.t, strings.NewReplacer("{job}", "", "{run}", "").Replace(path), "{", "what stands for it in %s?", route)
		names := []string{"theirs", "gone", "left"}
		if method == http.MethodGet {
			names = append(names, "reused", "arrived")
		}
		more, ok := listed[route]
		if delete(listed, route); !ok {
			more = []string{""}
		}
		for _, variant := range more {
			for i, id := range hidden {
				one := strings.NewReplacer("{job}", names[i%len(names)], "{run}", string(id))
				p := probe{method, one.Replace(path), one.Replace(variant)}
				if method == http.MethodGet {
					p.path, p.body = strings.TrimSuffix(p.path+"?"+p.body, "?"), ""
				}
				if !slices.Contains(all, p) {
					all = append(all, p)
				}
			}
		}
	}
	require.Empty(w.t, listed, "these are no routes")
	return all
}

// seenBy returns what a principal learns from a request.
func (w *world) seenBy(who access.Principal, p probe) string {
	headers := []string{`If-Match: "0123456789abcdef"`}
	if !strings.HasPrefix(p.path, "/api/") {
		headers = []string{"Content-Type: application/x-www-form-urlencoded"}
	}
	a := w.ask(who, p.method, p.path, p.body, headers...)
	require.Less(w.t, a.status, http.StatusInternalServerError, "%v: %s", p, a.body)
	if slices.Contains([]string{"/api/v1/topics", "/api/v1/progress", "/kafka"}, p.path) { // they count all records
		a.body = strings.Join(regexp.MustCompile(secret).FindAllString(a.body, -1), "")
	}
	return fmt.Sprintln(a.status, a.header["Etag"], a.header["Location"], a.header["Set-Cookie"]) + regexp.MustCompile(`data-turn="\d+"`).ReplaceAllString(a.body, "")
}

// TestHiddenLooksLikeMissingOnEveryRoute sends the same requests to an installation with hidden
// jobs and to one without. A principal with a scope must get the same answers from both. It takes
// the routes from the handlers, so it includes new ones.
func TestHiddenLooksLikeMissingOnEveryRoute(t *testing.T) {
	// Ten minutes before a half hour, the hidden skip is of a due time. At 03:50, a backfill reaches into the day before.
	for _, clock := range []time.Duration{3*time.Hour + 50*time.Minute, 12*time.Hour + 20*time.Minute} {
		now := time.Now().UTC().Add(-clock).Truncate(24 * time.Hour).Add(clock)
		t.Run(now.Format("15:04"), func(t *testing.T) {
			t.Parallel()
			testHiddenLooksLikeMissing(t, now)
		})
	}
}

func testHiddenLooksLikeMissing(t *testing.T, now time.Time) {
	for name, c := range scopeCases() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			full, bare := newWorldAt(t, func() time.Time { return now }), newWorldAt(t, func() time.Time { return now })
			hidden := (&past{world: full, now: now}).write(c, true)
			(&past{world: bare, now: now}).write(c, false)
			full.settled()
			bare.settled()
			eve := limited(c.scope)
			for _, p := range full.probes(now, hidden) {
				want, got := bare.seenBy(eve, p), full.seenBy(eve, p)
				if got != want {
					t.Errorf("%v:\n%s", p, cmp.Diff(strings.Split(want, ","), strings.Split(got, ",")))
				}
			}
			period := "from=" + now.Add(-6*time.Hour).Format(time.RFC3339) + "&to=" + now.Format(time.RFC3339)
			for _, path := range []string{"/api/v1/ledger?since=2000-01-01T00:00:00Z&job=left", "/api/v1/jobs/left/explain?" + period} {
				require.Contains(t, bare.ask(eve, "GET", path, "").body, "before leaving", "a deleted job keeps its runs: %s", path)
			}
			for _, path := range []string{"/api/v1/stats?job=left", "/api/v1/calendar?job=left", "/calendar?job=left"} {
				require.Equal(t, http.StatusOK, bare.ask(eve, "GET", path, "").status, path)
			}
			for _, path := range []string{"/api/v1/dead", "/dead", "/api/v1/runs", "/api/v1/notices", "/api/v1/audit", "/api/v1/ledger?since=2000-01-01T00:00:00Z"} {
				require.Contains(t, full.ask(as(access.Editor), "GET", path, "").body, secret, path)
				seen := full.ask(eve, "GET", path, "").body
				for _, text := range []string{"of mine", "before leaving", "backfilled", "staged before arriving"} {
					require.Contains(t, seen, text, path)
				}
			}
		})
	}
}

func TestStreamsLeaveOutHiddenChanges(t *testing.T) {
	c, w := scopeCases()["label"], newWorld(t)
	w.settled()
	s := w.followAs(limited(c.scope), "/api/v1/events", "")
	defer s.close()
	p := &past{world: w, now: time.Now().UTC().Truncate(time.Minute)}
	hidden := p.write(c, true)
	w.settled()
	p.define(visibleJob("last"), 1)
	p.flush()
	s.await(`"job":"last"`)
	require.Contains(t, s.seen, "before leaving")
	for _, text := range []string{secret, strings.ToLower(secret), "theirs", "gone"} {
		require.NotContains(t, s.seen, text)
	}
	for _, id := range hidden {
		require.NotContains(t, s.seen, string(id))
	}
}

// TestScopeAfterCompaction checks a history that only got the latest definition of each job.
func TestScopeAfterCompaction(t *testing.T) {
	c, w := scopeCases()["label"], newWorld(t)
	p := &past{world: w, now: time.Now().UTC()}
	edited, reused := visibleJob("edited"), visibleJob("reused")
	first, former := edited, reused
	first.Command = []string{"old"}
	c.hide(&former)
	p.edited(&first, &edited, 100)
	p.edited(&former, nil, 150)
	p.edited(nil, &reused, 100)
	for _, j := range []job.Job{edited, reused} {
		p.define(j, 100)
	}
	p.ran(first, attempt{200, 200, 199, run.TriggerSchedule}, "before the edit")
	p.ran(former, attempt{200, 200, 199, run.TriggerSchedule}, secret)
	p.flush()
	w.settled()
	seen := w.ask(limited(c.scope), "GET", "/api/v1/dead", "").body
	require.Contains(t, seen, "before the edit")
	require.NotContains(t, seen, secret)
}

// TestScopeIsNotCheckedAgainstAStuckHistory takes a job out of the scope after the history has stopped.
func TestScopeIsNotCheckedAgainstAStuckHistory(t *testing.T) {
	t.Parallel()
	c, w := scopeCases()["label"], newWorld(t)
	p, j, eve := &past{world: w, now: time.Now().UTC()}, visibleJob("a"), limited(c.scope)
	p.define(j, 2)
	p.flush()
	require.Equal(t, http.StatusOK, w.ask(eve, "GET", "/api/v1/jobs/a", "").status, "it waits for the history")
	w.stopHistory()
	c.hide(&j)
	p.define(j, 1)
	p.flush()
	w.problem(w.ask(eve, "GET", "/api/v1/jobs/a", ""), http.StatusServiceUnavailable)
	require.Equal(t, http.StatusServiceUnavailable, w.ask(eve, "GET", "/jobs/a", "").status)
	w.problem(w.ask(eve, "POST", "/api/v1/jobs/a/pause", ""), http.StatusNotFound)
	require.Equal(t, http.StatusOK, w.ask(as(access.Viewer), "GET", "/api/v1/jobs/a", "").status)
}
