package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/pages/runs"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

func TestRunPageSaysWhatItWaitsFor(t *testing.T) {
	w := newTown(t, noon())
	full := member.Heartbeat{ID: "worker-c1", Role: member.RoleWorker, Cluster: "cluster-c", Incarnation: 1, Seq: 1, At: w.now, Runs: member.Slots{Total: 8}}
	value, err := topic.EncodeHeartbeat(full)
	w.add(w.names.Members(), 0, full.ID, value, err, w.now)
	path := func(name string, due time.Duration, state run.State) string {
		j := w.job(job.Job{Name: name, Cluster: full.Cluster, Action: job.Action{Command: shell("true")}}, w.now.Add(-time.Hour), "ci")
		return "/runs/" + string(w.run(j, w.now.Add(due), way{state: state, worker: full.ID}))
	}
	hog, overdue, coming := path("hog", -5*time.Minute, run.StateStarted), path("team/late", -3*time.Minute, run.StateClaimed), path("soon", 4*time.Second, run.StateClaimed)
	w.fold()
	h := as(root(), w.site(Options{}))

	p := get(t, h, overdue)
	require.Equal(t, "team/late Wed 25 Nov 2026 12:00:00 UTC", words(p.one("h1")))
	require.Equal(t, "waiting", words(p.one(".state")))
	require.Equal(t, "Waiting for a slot: all 8 on worker-c1 are busy with hog. Show workers", words(p.one("#wait")))
	require.NotRegexp(t, "staged|claimed|Run again", words(p.one(".run-page")))
	p = get(t, h, coming)
	require.Equal(t, "scheduled", words(p.one(".state")))
	require.Contains(t, words(p.one("#wait")), "Waiting for its due time. It starts at 12:03:04")
	p = get(t, h, hog)
	require.Empty(t, p.all("#wait"))
	require.Contains(t, words(p.one(".figures")), "Running for 5 min")
}

// TestRunNowHasAPageAtOnce has no scheduler, so the run never reaches the history.
func TestRunNowHasAPageAtOnce(t *testing.T) {
	h := as(root(), newLive(t).site)
	for _, sent := range []fetched{post(t, h, "/act", url.Values{"action": {"run"}, "job": {"crm/sync"}}), post(t, h, "/ask/run/crm/sync", nil)} {
		path := sent.header.Get("Location")
		cookies := (&http.Response{Header: sent.header}).Cookies()
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil)
		r.AddCookie(cookies[slices.IndexFunc(cookies, func(c *http.Cookie) bool { return c.Path == path })])
		p := ask(t, h, r)
		require.Equal(t, http.StatusOK, p.status)
		require.Equal(t, "crm/sync starting", words(p.one(".head")))
		require.Len(t, p.all("#wait[data-poll]"), 1)
		require.Equal(t, http.StatusNotFound, get(t, h, path).status, "for other readers")
	}
}

func TestPauseDialogTakesAReason(t *testing.T) {
	l := newLive(t)
	h := as(root(), l.site)
	asked := post(t, h, "/act", url.Values{"action": {"pause"}, "job": {"crm/sync"}, "ask": {"1"}})
	require.Len(t, asked.all("input[name=reason]"), 1)
	require.Empty(t, l.requests(t))
	post(t, h, "/act", url.Values{"action": {"pause"}, "job": {"crm/sync"}, "confirm": {"1"}, "reason": {"new disk"}})
	page, err := direct.NewReader(l.topics).Audit(t.Context(), auditlog.Filter{Job: "crm/sync", By: root().Name})
	require.NoError(t, err)
	require.Contains(t, string(page.Entries[0].Record), `"reason":"new disk"`)
}

func TestRunAgainFromTheFailedJob(t *testing.T) {
	l, w := livePipeline(t)
	h, failed := as(root(), l.site), run.NewID("extract", w.last, "")
	press := func(path, action string) {
		require.Eventually(t, func() bool { return len(get(t, h, path).all("#rerun[value="+action+"]")) == 1 }, patience, 50*time.Millisecond, path)
		button, form := get(t, h, path).one("#rerun"), url.Values{"action": {action}}
		require.Equal(t, "Run again from extract", words(button))
		for field := range button.Parent.ChildNodes() {
			if field.Data == "input" && attr(field, "name") != "seen" {
				form.Set(attr(field, "name"), attr(field, "value"))
			}
		}
		require.Equal(t, string(failed), form.Get("run"))
		require.Equal(t, http.StatusSeeOther, post(t, h, "/act", form).status)
	}
	sent := func() (all []string) {
		for _, q := range l.requests(t) {
			all = append(all, fmt.Sprint(q.Type, " ", q.Job))
		}
		return all
	}
	press(w.runPath("extract", 0), forms.RequeueDead)
	press(w.runPath("publish", 0), forms.RequeueDead)
	require.Equal(t, []string{"requeue extract", "requeue extract"}, sent())
	require.Equal(t, l.requests(t)[0].ID, l.requests(t)[1].ID, "so the scheduler runs it once")

	l.event(run.Event{
		Type: run.EventSkipped, Job: "load", Run: run.NewID("load", w.last, ""), Due: w.last, At: l.now, Reason: run.Detailed(run.ReasonUpstreamFailed, "extract"),
	})
	l.produce(t)
	press(w.runPath("load", 0), forms.RerunDownstream)
	press(w.runPath("extract", 0), forms.RerunDownstream)
	require.Subset(t, sent(), []string{"backfill extract", "backfill load", "backfill publish"})
}

// longLog is a failed run that wrote a warning, the numbers from 2 to 30,000 and an error.
func longLog() way {
	var numbers []byte
	for n := 2; n <= 30000; n++ {
		numbers = fmt.Appendln(numbers, n)
	}
	how := way{state: run.StateDead, took: time.Second, exit: 1, output: []run.Output{chunk("stderr", "\x1b[33mDisk\x1b[0m <a> & low\n")}}
	for part := range slices.Chunk(numbers, 16<<10) {
		how.output = append(how.output, chunk("stdout", string(part)))
	}
	how.output = append(how.output, chunk("stderr", "no space left"), run.Output{Last: true})
	return how
}

// failsLoudly returns the path of a run with the longLog, once the pages have all of it.
func (l *liveTown) failsLoudly(t testing.TB) string {
	t.Helper()
	path := "/runs/" + string(l.run(l.current(t, "crm/sync"), l.now.Add(-7*time.Second), longLog()))
	l.produce(t)
	require.Eventually(t, func() bool { return strings.Contains(get(t, as(root(), l.site), path).text, "no space left") }, patience, 50*time.Millisecond)
	return path
}

func TestLogPagesCoverTheWholeLog(t *testing.T) {
	l := newLive(t)
	h, path := as(root(), l.site), l.failsLoudly(t)
	lines := func(query string) (p fetched, all []string) {
		p = get(t, h, path+"/lines?"+query)
		for _, line := range p.all("[data-n]") {
			all = append(all, attr(line, "data-n")+": "+words(line))
		}
		return p, all
	}
	p, found := lines("text=12345")
	require.Equal(t, []string{"12345: 12345"}, found)
	require.Equal(t, "1", p.header.Get("Belfry-Matches"))
	_, found = lines("stderr=1")
	require.Equal(t, []string{"1: Disk <a> & low", "30001: no space left"}, found)
	_, found = lines("text=" + url.QueryEscape("disk <A> &"))
	require.Len(t, found, 1, "across colours, in any case")
	_, found = lines("text=span")
	require.Empty(t, found, "markup is no text")

	p, found = lines("")
	require.Len(t, found, runs.LogPageLines)
	require.Equal(t, []string{"28002: 28002", "false"}, []string{found[0], p.header.Get("Belfry-Later")})
	p, found = lines("before=" + attr(p.one("button"), "data-before"))
	require.Equal(t, []string{"28001: 28001", "true"}, []string{found[len(found)-1], p.header.Get("Belfry-Later")})
	p, found = lines("before=3")
	require.Len(t, found, 2)
	require.Equal(t, "Load later lines", words(p.one("button")))
	require.Equal(t, http.StatusBadRequest, get(t, h, path+"/lines?before=x").status)
}

func TestSearchSaysThatTheLogIsCut(t *testing.T) {
	l := newLive(t)
	h, whole := as(root(), l.site), l.failsLoudly(t)
	require.Empty(t, get(t, h, whole+"/lines?text=x").header.Get("Belfry-Missing"))
	require.Equal(t, view.Size(3<<20), get(t, h, l.cutLog(t)+"/lines?text=x").header.Get("Belfry-Missing"))
}

// cutLog returns the path of a run that has lost 3 MiB of its output.
func (l *liveTown) cutLog(t testing.TB) string {
	t.Helper()
	how := way{state: run.StateDead, took: time.Second, exit: 1, output: []run.Output{
		chunk("stdout", "first\n"), {CutBytes: 3 << 20}, chunk("stdout", "the very end\n"), {Last: true},
	}}
	path := "/runs/" + string(l.run(l.current(t, "crm/sync"), l.now.Add(-9*time.Second), how))
	l.produce(t)
	require.Eventually(t, func() bool { return strings.Contains(get(t, as(root(), l.site), path).text, "are left out here") }, patience, 50*time.Millisecond)
	return path
}

func TestLogPageWithoutKafka(t *testing.T) {
	w := newTown(t, noon())
	j := w.job(job.Job{Name: "a", Cluster: "cluster-a", Action: job.Action{Command: shell("true")}}, w.now.Add(-time.Hour), "ci")
	id := w.run(j, w.now.Add(-time.Minute), longLog())
	w.fold()
	h, path := as(root(), w.site(Options{})), "/runs/"+string(id)+"/lines"
	shown := slices.Collect(get(t, h, "/runs/"+string(id)).one("#log").ChildNodes())
	require.Len(t, shown, 1+runs.LogPageLines)
	require.Equal(t, []string{"Load earlier lines", "no space left"}, []string{words(shown[0]), words(shown[runs.LogPageLines])})
	require.Contains(t, get(t, h, path).text, "no space left")
	require.Contains(t, get(t, h, path+"?before=2").text, "are no longer kept")
	require.NotEmpty(t, get(t, h, path+"?text=disk").header.Get("Belfry-Missing"))
}

func TestLongLogInABrowser(t *testing.T) {
	b := newBrowser(t)
	l := newLive(t)
	path := l.failsLoudly(t)
	p := b.open(t, l.url, looks()[2])
	p.to(path)
	p.until(`document.querySelector('#log [data-n="30001"]')`)
	require.True(t, value[bool](p, `((r, l) => r.top >= l.top && r.bottom <= Math.min(innerHeight, l.bottom))(
		document.querySelector("#log").lastElementChild.getBoundingClientRect(), document.querySelector("#log").getBoundingClientRect())`), "the error is in view on a phone")
	p.click("#log [data-before]")
	p.until(`document.querySelectorAll("#log [data-n]").length === 4000`)

	p.do(chromedp.SendKeys(chromedp.CSS("#log-text"), "12345"))
	p.until(`document.querySelector("#log-found").textContent === "1 line" && document.querySelector("#log mark")`)
	require.Empty(t, p.axe())
	p.click("#log [data-pos]")
	p.until(`document.querySelector("#log .chosen")?.previousSibling.textContent === "12344"`)
	p.click("#log-end")
	p.until(`document.querySelector('#log [data-n="30001"]') && document.querySelector("#log-end").hidden`)
	p.click("#log-stderr")
	p.until(`document.querySelector("#log-found").textContent === "2 lines" && document.querySelectorAll("#log > .e").length === 2`)

	p.to(l.cutLog(t))
	p.do(chromedp.SendKeys(chromedp.CSS("#log-text"), "middle"))
	p.until(`document.querySelector("#log-found").textContent.startsWith("0 lines. The log is cut: 3")`)
}

func TestDeleteOutputInABrowser(t *testing.T) {
	b := newBrowser(t)
	l := newLive(t)
	path := l.failsLoudly(t)
	p := b.open(t, l.url, looks()[2])
	p.to(path)
	p.click("#more summary")
	p.click("#delete-output")
	p.until(`document.querySelector("#dialog").open`)
	require.Empty(t, p.axe())
	require.True(t, value[bool](p, `document.documentElement.scrollWidth <= innerWidth`), "the page fits a phone")
	p.click("#confirm button")
	p.until(`document.querySelector("#log")?.textContent.includes("alice@example.org")`) // who has deleted it
	require.NotContains(t, value[string](p, `document.body.textContent`), "no space left")
}

func TestDownloadSaysThatTheLogIsCut(t *testing.T) {
	l := newLive(t)
	h := as(root(), l.site)
	path := l.cutLog(t)
	require.Equal(t, "first\nthe very end\n", get(t, h, path+"/log").text, "scripts get only the command's bytes")
	link := attr(get(t, h, path).one("a[download]"), "href")
	require.Equal(t, "first\n\n[belfry: 3145728 bytes are missing here]\nthe very end\n", get(t, h, link).text)
}

func TestSearchOfRunsSaysWhatItCovers(t *testing.T) {
	h := as(root(), newTown(t, noon()).site(Options{}))
	require.Empty(t, get(t, h, "/runs").all("#search-limits"))
	require.Contains(t, words(get(t, h, "/runs?text=x").one("#search-limits")), "only the last 64 KiB")
}
