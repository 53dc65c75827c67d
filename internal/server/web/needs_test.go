package web

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/html"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/pages/graph"
	"github.com/belfry-cron/belfry/internal/server/web/site"
)

// pipeline is a chain whose latest hourly extract has failed. The job rates is in cluster-b.
type pipeline struct {
	*town
	last time.Time // the latest due time of extract
}

func (w *town) needing(name, schedule string, needs ...job.Need) job.Job {
	j := job.Job{Name: name, Schedule: schedule, Cluster: "cluster-a", Needs: needs, Action: job.Action{Command: shell("true")}}
	switch name {
	case "extract":
		j.Outputs = []string{"rows"}
	case "rates":
		j.Cluster, j.Timezone = "cluster-b", "Europe/Berlin"
	}
	return w.job(j, w.now.AddDate(0, 0, -5), "ci")
}

// waits lets a run wait for its needs, with news of them.
func (w *town) waits(name string, due time.Time, news ...run.NeedStatus) {
	e := run.Event{
		Type: run.EventDeferred, Job: name, Run: run.NewID(name, due, ""), Cluster: "cluster-a", Due: due, At: due, Trigger: run.TriggerSchedule,
		Reason: run.ReasonNeeds, Until: due.Add(24 * time.Hour),
	}
	w.event(e)
	for _, need := range news {
		e.Need = &need
		w.event(e)
	}
}

func news(name string, due time.Time, result run.Result, verdict run.Verdict) run.NeedStatus {
	return run.NeedStatus{Job: name, Due: due, Run: run.NewID(name, due, ""), Result: result, Verdict: verdict}
}

func newPipeline(w *town) pipeline {
	p := pipeline{w, w.now.Add(-time.Minute).Truncate(time.Hour)}
	extract, rates := w.needing("extract", "0 * * * *"), w.needing("rates", "30 * * * *")
	load := w.needing("load", "", job.Need{Job: "extract"}, job.Need{Job: "rates"})
	w.needing("publish", "", job.Need{Job: "load"})
	w.needing("report", "0 6 * * *", job.Need{Job: "load", Match: job.MatchAll}, job.Need{Job: "rates", On: job.OnAlways})
	w.needing("cleanup", "", job.Need{Job: "load", On: job.OnFailure})
	well := way{state: run.StateSucceeded, took: 10 * time.Second}
	for i := 10; i >= 0; i-- {
		due := p.last.Add(-time.Duration(i) * time.Hour)
		w.run(rates, due.Add(-30*time.Minute), well)
		met := news("rates", due.Add(-30*time.Minute), run.ResultSucceeded, run.VerdictMet)
		if i == 0 {
			w.run(extract, due, way{state: run.StateDead, took: 20 * time.Second, exit: 1})
			w.waits("load", due, news("extract", due, run.ResultFailed, run.VerdictWait), met)
			w.waits("publish", due, news("load", due, run.ResultPending, run.VerdictWait))
			continue
		}
		w.run(extract, due, well)
		w.waits("load", due, news("extract", due, run.ResultSucceeded, run.VerdictMet), met)
		w.run(load, due, well)
	}
	w.skip(job.Job{Name: "cleanup", Cluster: "cluster-a"}, p.last.Add(-4*time.Hour), p.last.Add(-time.Hour), 4, run.ReasonPaused)
	return p
}

// runPath returns the address of the run that was due a while before the last.
func (p pipeline) runPath(name string, before time.Duration) string {
	return "/runs/" + string(run.NewID(name, p.last.Add(-before), ""))
}

func (p pipeline) handler(who access.Principal) http.Handler {
	p.fold()
	return as(who, p.site(Options{}))
}

func (p pipeline) screens() []string {
	return []string{
		"/graph/load", "/graph/report?due=2000-01-01", "/graph/ping", "/jobs/load", "/jobs/extract", p.runPath("publish", 0), p.runPath("load", 0),
		"/ask/run/load", "/ask/backfill/load", strings.Replace(p.runPath("extract", 0), "/runs", "/ask/mark", 1),
	}
}

// tangle adds a cycle of three jobs, one of which needs a missing job.
func (w *town) tangle() {
	w.needing("ping", "@hourly", job.Need{Job: "pong"}, job.Need{Job: script})
	w.needing("pong", "", job.Need{Job: "pang"})
	w.needing("pang", "", job.Need{Job: "ping"})
}

func hrefs(n *html.Node) (all []string) {
	for d := range n.Descendants() {
		if href := attr(d, "href"); href != "" {
			all = append(all, href)
		}
	}
	return all
}

func TestGraphShowsTheDueTimesThatCount(t *testing.T) {
	w := newPipeline(newTown(t, noon()))
	w.run(job.Job{Name: "rates", Cluster: "cluster-b"}, w.last.Add(-5*time.Minute), way{state: run.StateDead, trigger: run.TriggerManual})
	h := w.handler(root())
	p := get(t, h, "/graph/load")
	for name, want := range map[string]string{
		"extract": "failed due 12:00", "rates": "succeeded due 11:30", "load": "waiting due 12:00", "publish": "waiting due 12:00",
		"report": "not due yet due 26 Nov 06:00", "cleanup": "no run recorded due 12:00",
	} {
		require.Equal(t, want+" "+name, words(p.one("#node-"+name)))
	}
	require.Equal(t, []string{w.runPath("rates", 30*time.Minute), "/graph/rates?due=2026-11-25T11:30:00Z"}, hrefs(p.one("#node-rates")))
	var labels []string
	for _, n := range p.all("text.label") {
		labels = append(labels, words(n))
	}
	require.ElementsMatch(t, []string{"on: failure", "on: always", "match: all"}, labels)
	require.Len(t, p.all(".edge"), 6)
	require.Len(t, p.all(".edge.good"), 1)
	require.Len(t, p.all(".edge.wait"), 2)
	require.Contains(t, words(p.one("#chain")), "load waits for extract, which failed at 12:00:20: connection refused")
	require.Equal(t, "/changes?all=1", attr(p.one("main"), "data-live"))

	p = get(t, h, attr(p.one("[rel=prev]"), "href"))
	require.Equal(t, "succeeded due 11:00 extract", words(p.one("#node-extract")))
	require.Equal(t, "skipped due 11:00 cleanup", words(p.one("#node-cleanup")))
	require.Equal(t, "/graph/load?due=2026-11-25T12:00:00Z", attr(p.one("[rel=next]"), "href"))
	require.Equal(t, "skipped due 09:00 cleanup", words(get(t, h, "/graph/cleanup?due=2026-11-25T09:59").one("#node-cleanup")))

	// Without news of its need, the latest due time counts, which a requested run is not.
	require.Equal(t, "succeeded due 11:30 rates", words(get(t, h, "/graph/report?due=2026-11-25T12:00").one("#node-rates")))
	require.Equal(t, "not due yet due 26 Nov 05:30 rates", words(get(t, h, "/graph/report").one("#node-rates")))

	for path, status := range map[string]int{"/graph/load?due=soon": 400, "/graph/load?due=0001-01-01": 400, "/graph/nowhere": 404} {
		require.Equal(t, status, get(t, h, path).status, path)
	}
}

func TestGraphShowsTheDueTimeAfterAManualRun(t *testing.T) {
	w := newPipeline(newTown(t, noon()))
	manual := w.last.Add(2 * time.Minute)
	w.run(job.Job{Name: "extract", Cluster: "cluster-a"}, manual, way{state: run.StateSucceeded, trigger: run.TriggerManual})
	h := w.handler(root())
	for _, path := range []string{"/graph/extract", "/graph/extract?due=2026-11-25T12:05"} {
		p := get(t, h, path)
		require.Equal(t, "failed due 12:00 extract", words(p.one("#node-extract")), path)
		require.Equal(t, "waiting due 12:00 load", words(p.one("#node-load")), path)
	}
	next := attr(get(t, h, "/graph/extract").one("[rel=next]"), "href")
	require.Equal(t, "succeeded due 12:02 extract", words(get(t, h, next).one("#node-extract")))
}

func TestGraphShowsTheFailureOfARecomputation(t *testing.T) {
	for want, chain := range map[string]*run.Chain{"failed due 12:00 rates": {ID: "c"}, "succeeded due 12:00 rates": nil} {
		w, due := newTown(t, noon()), noon().Truncate(time.Hour)
		rates := job.Default()
		rates.Name, rates.Cluster, rates.Schedule, rates.Command = "rates", "cluster-a", "0 12 * * *", []string{"true"}
		rates = w.job(rates, due.Add(-time.Hour), "ada")
		w.run(rates, due, way{state: run.StateSucceeded})
		w.event(run.Event{Type: run.EventBackfill, Job: "rates", At: w.now, Backfill: "b", Progress: &run.Progress{ID: "b", At: w.now, Chain: chain}})
		again := run.Event{
			Type: run.EventEnqueued, Job: "rates", Run: run.NewID("rates", due, "b"), Due: due, At: w.now,
			Attempt: 1, Fence: 1000, Trigger: run.TriggerBackfill, Backfill: "b",
		}
		w.event(again)
		again.Type, again.State = run.EventEnded, run.StateDead
		w.event(again)
		require.Equal(t, want, words(get(t, pipeline{town: w}.handler(root()), "/graph/rates").one("#node-rates")))
	}
}

func TestGridLinksEachDueTime(t *testing.T) {
	w := newPipeline(newTown(t, noon()))
	again := run.Event{Type: run.EventEnqueued, Job: "extract", Run: run.NewID("extract", w.last, "again"), Due: w.last, At: w.now, Attempt: 1, Trigger: run.TriggerRequeue}
	p := get(t, w.handler(root()), "/graph/load")
	require.Len(t, p.all("th[scope=col]"), graph.GridTimes+1)
	require.Equal(t, "extract ✓ ✓ ✓ ✓ ✓ ✓ ✓ ✕", words(p.one("#times-extract")))
	require.Equal(t, "cleanup – – – –", words(p.one("#times-cleanup")), "a range of skips has no cells at the due times of rates")
	require.Equal(t, w.runPath("extract", 0), hrefs(p.one("#times-extract"))[8])

	w.event(again)
	h := w.handler(root())
	require.Equal(t, "/runs/"+string(again.Run), hrefs(get(t, h, "/graph/load").one("#times-extract"))[8])
	require.Contains(t, words(get(t, h, hrefs(p.one("#times-cleanup"))[2]).one("tbody")), "the job was paused")
	require.Equal(t, "extract ✓ ✓ ✓", words(get(t, h, attr(p.one("a.more"), "href")).one("#times-extract")))
}

func TestGraphShowsCyclesAndMissingJobs(t *testing.T) {
	w := newPipeline(newTown(t, noon()))
	w.tangle()
	h := w.handler(root())
	p := get(t, h, "/graph/ping")
	require.Contains(t, words(p.one(".cycle")), "pang, ping and pong")
	require.Len(t, p.all(".edge.back"), 1)
	require.Equal(t, "missing "+script, words(p.one(".node.missing")))
	require.Empty(t, hrefs(p.one(".node.missing")))
	require.Empty(t, get(t, h, "/graph/load").all(".cycle"))
	require.Contains(t, words(get(t, h, "/").one("#problems")), "pang needs ping needs pong needs pang")
	for _, path := range w.screens() {
		for n := range get(t, h, path).root.Descendants() {
			if n.Type == html.ElementNode {
				requireHarmless(t, n)
			}
		}
	}
}

func TestGraphSaysWhatItLeavesOut(t *testing.T) {
	w := pipeline{town: newTown(t, noon())}
	w.needing("hub", "@hourly")
	for i := range job.MaxDependants + 3 {
		w.needing(fmt.Sprint("spoke-", i), "", job.Need{Job: "hub"})
	}
	h := w.handler(root())
	p := get(t, h, "/graph/hub")
	require.Len(t, p.all(".node"), graph.MaxJobs)
	require.Contains(t, words(p.one("#left")), "Only the 40 nearest jobs are shown, not the other 64.")
	places := map[string]bool{}
	for _, n := range p.all(".node") {
		require.NotContains(t, attr(n, "transform"), "-")
		places[attr(n, "transform")] = true
	}
	require.Len(t, places, graph.MaxJobs)
	require.Contains(t, words(get(t, h, "/jobs/hub").one("[aria-labelledby=h-dependants]")), "and 3 more jobs")
}

func TestHiddenJobsLookMissingInTheGraph(t *testing.T) {
	w := newPipeline(newTown(t, noon()))
	w.job(job.Job{Name: "payroll", Cluster: "cluster-b", Needs: []job.Need{{Job: "load"}}, Action: job.Action{Command: shell("true")}}, w.now, "ci")
	require.Contains(t, get(t, w.handler(root()), "/graph/load").text, "payroll")
	h := w.handler(access.Principal{Name: "eve", Role: access.Viewer, Scope: access.Scope{Clusters: []string{"cluster-a"}}})
	require.Equal(t, "missing or hidden rates", words(get(t, h, "/graph/load").one("#node-rates")))
	require.Equal(t, http.StatusNotFound, get(t, h, "/graph/rates").status)
	for _, path := range []string{"/", "/graph/load", "/graph/report", "/jobs/load", w.runPath("load", 0)} {
		p := get(t, h, path)
		require.Equal(t, http.StatusOK, p.status)
		for _, hidden := range []string{"payroll", "due 11:30", "due time 11:30", "/jobs/rates", "no job rates", w.runPath("rates", 30*time.Minute)} {
			require.NotContains(t, p.text, hidden, path)
		}
	}
}

func TestFollowersHaveDueTimesOnEveryPage(t *testing.T) {
	w := newPipeline(newTown(t, noon()))
	h := w.handler(root())
	p := get(t, h, "/jobs/load")
	require.Equal(t, "Needs waits at most 24 h extract same due times rates", words(p.one("[aria-labelledby=h-needs]")))
	require.Equal(t, "Needed by cleanup on: failure same due times publish same due times report match: all", words(p.one("[aria-labelledby=h-dependants]")))
	require.Contains(t, words(p.one("[aria-labelledby=h-up]")), "13:00 in 57 min")
	require.Contains(t, words(p.one("[aria-labelledby=h-runs]")), "waiting for extract, which it depends on")
	require.Contains(t, words(get(t, h, "/jobs/extract").one("[aria-labelledby=h-outputs]")), "rows $BELFRY_NEEDS_EXTRACT_ROWS")
	require.Contains(t, words(get(t, h, "/jobs").one("#job-publish")), "after load, "+strings.TrimPrefix(words(get(t, h, "/jobs/extract").one(".two")), "Schedule "))
	require.Contains(t, words(get(t, h, "/").one("[aria-labelledby=h-hour]")), "publish")
	require.Contains(t, get(t, h, "/calendar?day=2026-11-26&job=publish").text, "24 scheduled")
	require.Contains(t, get(t, h, "/load").text, "after load")
}

func TestRunShowsItsNeeds(t *testing.T) {
	w := newPipeline(newTown(t, noon()))
	h := w.handler(root())
	chain := get(t, h, w.runPath("publish", 0)).one("#chain")
	require.Contains(t, words(chain), "publish waits for load, which waits for extract, which failed at 12:00:20: connection refused")
	require.Contains(t, words(chain), "not met by 26 Nov 12:00")
	require.Equal(t, []string{w.runPath("extract", 0)}, hrefs(chain))
	require.Equal(t, "±0 due 12:00:00 by its schedule ±0 waits for dependencies 12:00:00 ±0 needs rates 12:00:00 met: its run for 11:30 succeeded "+
		"+20 s needs extract 12:00:20 not met: its run for 12:00 failed", words(get(t, h, w.runPath("load", 0)).one(".steps")))

	w.event(run.Event{
		Type: run.EventMarked, Job: "extract", Run: run.NewID("extract", w.last, ""), Due: w.last, At: w.now, AskedBy: "bob", State: run.StateSucceeded,
		Outcome: &run.Outcome{State: run.StateSucceeded, Outputs: map[string]string{"rows": script}},
	})
	h = w.handler(root())
	p := get(t, h, w.runPath("extract", 0))
	require.Contains(t, words(p.one("#marked")), "Marked as succeeded by bob at 12:03")
	require.Contains(t, words(p.one("#outputs")), script)
	require.Equal(t, "marked succeeded due 12:00 extract", words(get(t, h, attr(p.one("#graph-link"), "href")).one("#node-extract")))
	require.Contains(t, words(get(t, h, "/dead?all=1").one("tbody")), "marked as succeeded")
}

func livePipeline(t *testing.T) (*liveTown, pipeline) {
	l := newLive(t)
	w := newPipeline(l.town)
	w.tangle()
	l.produce(t)
	require.Eventually(t, func() bool {
		h := as(root(), l.site)
		p := get(t, h, "/graph/load")
		return len(p.all(".edge")) == 6 && len(p.all(".edge.wait")) == 2 && len(p.all("#node-rates.good")) == 1 && len(get(t, h, "/graph/ping").all(".node")) == 4 &&
			len(get(t, h, w.runPath("extract", 0)).all("#mark-link")) == 1
	}, patience, 100*time.Millisecond)
	return l, w
}

func TestNeedsForms(t *testing.T) {
	l, w := livePipeline(t)
	h, viewer := as(access.Principal{Name: "bob", Role: access.Operator}, l.site), as(access.Principal{Name: "eve", Role: access.Viewer}, l.site)
	requestsOf := func(name string) (all []run.Request) {
		for _, r := range l.requests(t) {
			if r.Job == name {
				all = append(all, r)
			}
		}
		return all
	}

	mark := attr(get(t, h, w.runPath("extract", 0)).one("#mark-link"), "href")
	require.Empty(t, get(t, h, w.runPath("extract", time.Hour)).all("#mark-link"))
	require.Empty(t, get(t, viewer, w.runPath("extract", 0)).all("#mark-link"))
	require.Equal(t, http.StatusForbidden, post(t, viewer, mark, nil).status)
	p := post(t, h, mark, url.Values{"output.rows": {"7"}, "output.other": {"x"}})
	require.Contains(t, words(p.one("[role=alert]")), `"other" is not an output of extract`)
	require.Equal(t, "7", attr(p.one("[name=output.rows]"), "value"))
	p = post(t, h, mark, url.Values{"output.rows": {"7"}})
	require.Equal(t, w.runPath("extract", 0), p.header.Get("Location"), words(p.root))
	require.Equal(t, map[string]string{"rows": "7"}, requestsOf("extract")[0].Outputs)

	require.Len(t, get(t, h, "/ask/run/load").all("[type=checkbox]"), 2)
	require.Equal(t, "downstream", attr(get(t, h, "/ask/run/extract").one("[type=checkbox]"), "name"))
	form := url.Values{"downstream": {"1"}, "ignore_needs": {"1"}}
	require.Equal(t, http.StatusSeeOther, post(t, h, "/ask/run/load", form).status)
	require.True(t, requestsOf("load")[0].IgnoreNeeds)
	require.NotNil(t, requestsOf("publish")[0].Chain)

	day := l.now.AddDate(0, 0, -2).Format(time.DateOnly)
	form["from"], form["to"], form["parallel"], form["missed"] = []string{day}, []string{day}, []string{"1"}, []string{"1"}
	p, form = post(t, h, "/ask/backfill/load", form), url.Values{}
	require.Equal(t, "cleanup: 24 due times publish: 24 due times", words(p.one("#downstream")))
	require.Regexp(t, `report \(2 runs due .*\) is left out, because it needs load \(24 runs due`, words(p.one("#confirm")))
	for _, n := range p.all("input") {
		form.Add(attr(n, "name"), attr(n, "value"))
	}
	require.Equal(t, "72", form.Get("confirm"))
	require.Equal(t, http.StatusSeeOther, post(t, h, "/ask/backfill/load", form).status)
	require.True(t, requestsOf("load")[1].IgnoreNeeds)
	require.Equal(t, run.RequestBackfill, requestsOf("publish")[1].Type)
}

func TestRepairLeadsToThePageOfItsChain(t *testing.T) {
	l, _ := livePipeline(t)
	h, viewer := as(access.Principal{Name: "bob", Role: access.Operator}, l.site), as(access.Principal{Name: "eve", Role: access.Viewer}, l.site)
	path := attr(get(t, h, "/jobs/extract").one("#repair-link"), "href")
	require.Empty(t, get(t, h, "/jobs/rates").all("#repair-link"))
	require.Equal(t, http.StatusForbidden, get(t, viewer, path).status)
	p := post(t, h, path, url.Values{"confirm": {"99"}})
	require.Regexp(t, `^extract.*load.*publish`, words(p.one("#parts")))
	require.Empty(t, l.requests(t))

	page := post(t, h, path, url.Values{"confirm": {attr(p.one("[name=confirm]"), "value")}}).header.Get("Location")
	p = get(t, h, page)
	require.Regexp(t, `^extract.*load.*publish`, words(p.one("#steps")))
	require.Contains(t, words(p.one("#progress")), "0 of ")
	parts := len(l.requests(t))
	require.Equal(t, http.StatusForbidden, post(t, viewer, page+"/stop", nil).status)
	require.Equal(t, page, post(t, h, page+"/stop", nil).header.Get("Location"))
	require.Len(t, slices.DeleteFunc(l.requests(t), func(r run.Request) bool { return r.Type != run.RequestBackfillCancel }), parts)
}

func TestEditorKnowsNeeds(t *testing.T) {
	l, _ := livePipeline(t)
	text := url.Values{"text": {"jobs:\n  - name: new\n    needs: [rates]\n    command: \"true\"\n"}}
	require.Contains(t, post(t, as(root(), l.site), "/edit/preview", text).text, "Europe/Berlin")
	eve := access.Principal{Name: "eve", Role: access.Editor, Scope: access.Scope{Clusters: []string{"cluster-a"}}}
	require.Contains(t, post(t, as(eve, l.site), "/edit/preview", text).text, "<b>after rates</b>", "a hidden schedule stays hidden")

	refused := post(t, as(root(), l.site), "/act", url.Values{"action": {"delete"}, "job": {"extract"}, "confirm": {"1"}})
	require.Equal(t, "extract", l.current(t, "extract").Name)
	require.Contains(t, refused.header.Get("Set-Cookie"), site.FlashCookie)
}

// TestNeedsInABrowser is like TestEveryScreenInABrowser, and also sees the graph change.
func TestNeedsInABrowser(t *testing.T) {
	b := newBrowser(t)
	l, w := livePipeline(t)
	var p *tab
	for _, look := range looks() {
		p = b.open(t, l.url, look)
		for _, path := range w.screens() {
			p.to(path)
			require.Empty(t, p.axe(), path)
			require.LessOrEqual(t, value[int64](p, "document.documentElement.scrollWidth"), look.width, path)
		}
	}
	p = b.open(t, l.url, looks()[0])
	p.to("/graph/load")
	p.until(`document.querySelector("#live").dataset.liveState === "on"`)
	l.event(run.Event{Type: run.EventMarked, Job: "extract", Run: run.NewID("extract", w.last, ""), Due: w.last, At: time.Now(), State: run.StateSucceeded})
	l.produce(t)
	p.until(`document.querySelector("#node-extract.good") && document.querySelector("#times-extract").innerText.includes("✓*")`)
}

func TestFailedJobWithoutDependantsOffersARun(t *testing.T) {
	p := get(t, as(root(), newLive(t).site), "/jobs/etl/partners")
	require.Contains(t, p.text, "failing")
	require.Empty(t, p.all("#repair-link"))
	require.Contains(t, p.text, `class="primary">Run now<`)
	require.Contains(t, words(p.one("#failure")), "failed: ", "a phone shows the cause first")
}
