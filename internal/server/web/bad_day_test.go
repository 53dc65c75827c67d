package web

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// badDay adds five failing jobs and many other problems to a village.
func (w *town) badDay() {
	add := func(j job.Job) job.Job {
		j.Command = shell("true")
		return w.job(j, w.now.AddDate(0, 0, -9), "ci")
	}
	for _, name := range []string{"crm/export", "shop/feed", "mail/bounces"} {
		w.failing(name)
	}
	broken := add(job.Job{Name: "always/broken", Cluster: "cluster-a"})
	for i := range 35 {
		w.run(broken, w.now.Add(-time.Duration(i+1)*time.Minute), way{state: run.StateDead, exit: 1, took: time.Second})
	}
	add(job.Job{Name: "payroll", Cluster: "finance"})
	add(job.Job{Name: "sandboxed", Cluster: "cluster-a", Action: job.Action{Isolation: job.IsolationMicroVM}})
	add(job.Job{Name: "fast", Cluster: "cluster-a", Action: job.Action{RunsOn: map[string]string{"disk": "ssd"}}})
	add(job.Job{Name: "summary", Cluster: "cluster-a", Needs: []job.Need{{Job: "missing"}}})
	holidays := job.Calendar{Name: "holidays", Days: w.now.AddDate(0, 0, 2).Format(time.DateOnly)}
	add(job.Job{Name: "payments", Cluster: "cluster-a", Schedule: "0 9 * * *", ExceptOn: []job.Calendar{holidays}})
	held := jobstate.JobState{Job: "payments"}
	held.Adjust(&run.Request{Type: run.RequestHold, Job: "payments", Hold: "migration", By: "bob", At: w.now.Add(-time.Hour)})
	value, err := topic.EncodeState(held)
	w.add(w.names.State(), w.shard(held.Job), held.Job, value, err, w.now)
}

func TestOverviewOnABadDay(t *testing.T) {
	w := unfolded(t, noon())
	w.badDay()
	w.fold()
	h := as(root(), w.site(Options{}))
	page := get(t, h, "/")
	require.Less(t, strings.Index(page.text, `id="h-late"`), strings.Index(page.text, `id="problems"`))
	lines := page.all("details.problem")
	require.Greater(t, len(lines), 5)
	for i, line := range lines {
		require.Regexp(t, "^[A-Z]", words(line))
		require.Equal(t, i >= 3, attr(line.Parent, "id") == "more-problems", words(line))
	}
	require.Empty(t, page.all("details[open]"))
	require.Contains(t, page.text, `<code class="command">belfry resume payments --hold migration</code>`)
	require.Contains(t, words(page.one("#problems")), `The calendar "holidays" in except_on expires`)

	require.Contains(t, words(page.one("[aria-labelledby=h-fail]")), "always/broken 30+ failures in a row")
	require.Contains(t, words(get(t, h, "/jobs?text=broken").one("tbody")), "30+ in a row")
	require.Contains(t, words(get(t, h, "/jobs/always/broken").one(".figures")), "Failures in a row 30+")
	require.NotContains(t, words(get(t, h, "/jobs/shop/feed").one(".figures")), "+")
}

func TestReportByTeamBeginsWithTheTeams(t *testing.T) {
	h := as(root(), village(t, noon()).site(Options{}))
	page := get(t, h, "/report?by=label:team")
	require.Len(t, page.all("#h-worst"), 1)
	var names []string
	for _, cell := range page.all("td.name")[:5] {
		names = append(names, words(cell))
	}
	require.ElementsMatch(t, []string{"(none)", "data", "ops", "web", "Total"}, names)
}

func TestFailingJobsAreOnTheFirstScreen(t *testing.T) {
	b := newBrowser(t)
	w := unfolded(t, noon())
	w.badDay()
	w.fold()
	server := httptest.NewServer(as(root(), w.site(Options{})))
	t.Cleanup(server.Close)
	top := func(selector string) string {
		return fmt.Sprintf("document.querySelector(%q).getBoundingClientRect().top", selector)
	}
	for _, l := range looks() {
		p := b.open(t, server.URL, l)
		p.to("/")
		require.True(t, value[bool](p, top("[aria-labelledby=h-fail] li")+" < innerHeight - 100"), l)
		require.True(t, value[bool](p, top("#problems")+" < "+top("#h-fires")), l)

		p.do(chromedp.Evaluate[chromedp.Void](`document.querySelectorAll("#problems details").forEach((d) => { d.open = true; })`))
		require.Empty(t, p.axe(), l)
		require.LessOrEqual(t, value[int](p, "document.documentElement.scrollWidth"), int(l.width))
	}
}

func TestAnOpenedProblemStaysOpenAndCurrent(t *testing.T) {
	b := newBrowser(t)
	live := newLive(t)
	live.job(job.Job{Name: "payroll", Cluster: "finance", Action: job.Action{Command: shell("true")}}, live.now, "ci")
	live.produce(t)
	p := b.open(t, live.url, looks()[0])
	p.to("/")
	p.until(`document.querySelector("#live").dataset.liveState === "on" && document.querySelector("#problems")?.textContent.includes("payroll")`)
	p.do(chromedp.Evaluate[chromedp.Void](`window.line = () => [...document.querySelectorAll(".problem")].find((d) => d.textContent.includes("payroll")); line().open = true`))
	live.job(job.Job{Name: "pensions", Cluster: "finance", Action: job.Action{Command: shell("true")}}, live.now, "ci")
	live.produce(t)
	p.until(`line().textContent.includes("pensions") && line().open`)
}

func TestFocusStaysAfterAnAction(t *testing.T) {
	b := newBrowser(t)
	once := startUp(t, `jobs: [{name: a, schedule: "@daily", command: "true"}, {name: b, schedule: "@daily", command: "true"}]`)
	p := b.open(t, "", looks()[0])
	p.to(once)
	p.until(`location.pathname === "/"`)
	p.base = value[string](p, "location.origin")
	press := func(selector string) {
		p.until(`typeof htmx === "object" && document.readyState === "complete"`)
		p.waitFor(selector)
		p.do(chromedp.Focus(chromedp.CSS(selector)))
		p.key("Enter")
	}
	p.until(`document.querySelector(".figures")`)

	p.to("/jobs/b")
	press("button[value=pause]")
	press(dialogSubmit)
	p.until(`document.activeElement.value === "resume"`)
	p.key("Enter")
	p.until(`document.activeElement.value === "pause"`)

	p.to("/jobs")
	press("#job-b summary")
	press("#job-b [form=do-pause]")
	press(dialogSubmit)
	p.until(`document.querySelector("#toast .ok") && document.activeElement.matches("#job-b summary")`)

	p.to("/jobs/a")
	press("button[value=run]")
	p.until(`location.pathname.startsWith("/runs/") && document.activeElement.id === "main"`)
}
