package web

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// liveCity returns the live pipeline with 3,000 more jobs. The only worker of cluster-b is full.
func liveCity(t *testing.T) (*liveTown, pipeline, []job.Job) {
	t.Helper()
	l, p := livePipeline(t)
	l.full = "worker-b1"
	jobs := l.city(3000)
	l.produce(t)
	require.Eventually(t, func() bool {
		ahead, err := l.site.env.Forecasts.Current(t.Context())
		return err == nil && len(ahead.CommonLabels(cityTeams+1)) > cityTeams && len(ahead.Jobs) > 3020 && l.site.env.Ingester.Progress().Behind == 0
	}, time.Minute, 100*time.Millisecond)
	return l, p, jobs
}

// text returns the visible text of the first element that a selector names, once there is one.
func (p *tab) text(selector string) string {
	p.t.Helper()
	p.waitFor(selector)
	return value[string](p, fmt.Sprintf("document.querySelector(%q).innerText", selector))
}

// waitFor waits until a page with such an element has run its script.
func (p *tab) waitFor(selector string) {
	p.t.Helper()
	p.until(fmt.Sprintf(`document.readyState === "complete" && document.querySelector(%q)`, selector))
}

// requestsOf returns the jobs for which somebody has sent a request of that type.
func (l *liveTown) requestsOf(t *testing.T, kind run.RequestType) (jobs []string) {
	t.Helper()
	for _, r := range l.requests(t) {
		if r.Type == kind {
			jobs = append(jobs, r.Job)
		}
	}
	return jobs
}

// TestEverydayTasksInABrowser does each task in at most three clicks from the overview, without
// typing, among 3,000 jobs. Axe checks each page on the way, and the tab fails on a console error.
func TestEverydayTasksInABrowser(t *testing.T) {
	b := newBrowser(t)
	l, pipe, jobs := liveCity(t)
	task := func(name string, check func(*testing.T, *tab), clicks ...string) {
		t.Run(name, func(t *testing.T) {
			require.LessOrEqual(t, len(clicks), 3)
			l.heartbeat(t)
			p := b.open(t, l.url, looks()[0])
			p.call(emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "UTC"})
			p.to("/?label=") // the tabs share the label that an earlier task has chosen
			for _, selector := range clicks {
				p.waitFor(selector)
				if !value[bool](p, `document.querySelector("main").dataset.page === "overview"`) || name == "which worker is full" {
					require.Empty(t, p.axe(), selector)
				}
				l.heartbeat(t)
				p.click(selector)
			}
			check(t, p)
			require.Empty(t, p.axe())
			require.LessOrEqual(t, value[int64](p, "document.documentElement.scrollWidth"), looks()[0].width)
		})
	}
	team := func(name string) (names []string) {
		for i := range jobs {
			if jobs[i].Labels["team"] == name {
				names = append(names, jobs[i].Name)
			}
		}
		return names
	}

	task("why did it fail", func(t *testing.T, p *tab) {
		require.Contains(t, p.text("#log"), "connection refused by sftp.example.org")
		require.Contains(t, p.text("#why"), "exit code 7")
	}, `[aria-labelledby=h-fail] li:has(a[href="/jobs/etl/partners"]) a[href^="/runs"]`)

	task("why has it not started", func(t *testing.T, p *tab) {
		require.Contains(t, p.text("#wait"), "for a slot: all 8 on worker-b1 are busy with billing/invoices")
	}, `[aria-labelledby=h-late] li:has(a[href="/jobs/ml/train"]) a[href^="/runs"]`, `[data-page=runs] tbody a[href^="/runs/"]`)

	tomorrow, toCalendar := time.Now().UTC().AddDate(0, 0, 1), []string{`#pages a[href="/calendar"]`}
	if tomorrow.Day() == 1 {
		toCalendar = append(toCalendar, "[data-page=calendar] [rel=next]")
	}
	task("what runs at 02:00", func(t *testing.T, p *tab) {
		require.Regexp(t, `(?s)^\d{4} jobs due.*02:00\s+backup/postgres.*1–50 of \d{4}`, p.text("[data-page=hour] [aria-labelledby=h-agenda]"))
	}, append(toCalendar, fmt.Sprintf(`rect[data-href*="%sT02%%3A00"]`, tomorrow.Format(time.DateOnly)))...)

	paused := func(teams ...string) func(*testing.T, *tab) {
		return func(t *testing.T, p *tab) {
			p.waitFor(notRefused)
			var want []string
			for _, name := range teams {
				want = append(want, team(name)...)
			}
			require.ElementsMatch(t, want, l.requestsOf(t, run.RequestPause))
		}
	}
	task("pause a team by label", paused("team07"), `a[href="/jobs?label=team%3Dteam07"]`, "#pause-all", dialogSubmit)
	task("pause a team by folder", paused("team07", "team02"), `#pages a[href="/jobs"]`, `[form=do-pause-all][value="team02/"]`, dialogSubmit)

	task("run again from the failed job", func(t *testing.T, p *tab) {
		p.waitFor(notRefused)
		require.Equal(t, []string{"extract"}, l.requestsOf(t, run.RequestRequeue))
		for _, r := range l.requests(t) {
			require.True(t, r.Job != "extract" || r.Due.Equal(pipe.last), "the due time for which its dependants wait")
		}
	}, `[aria-labelledby=h-fail] li:has(a[href="/jobs/extract"]) a[href^="/runs"]`, "#rerun")

	task("which worker is full", func(t *testing.T, p *tab) {
		require.Equal(t, "worker-b1", p.text(`tr:has([data-full]) a[href^="/hosts/"]`))
		require.Equal(t, 1, value[int](p, `document.querySelectorAll("[data-full]").length`))
	}, `[aria-labelledby=h-slots] a[href="/members"]`)
}

// TestListsInABrowser uses the actions in a row, the values of filters, and the tabs of a phone.
func TestListsInABrowser(t *testing.T) {
	b := newBrowser(t)
	l := newLive(t)
	p := b.open(t, l.url, looks()[0])
	p.to("/jobs")
	p.click(`[id="job-crm/sync"] summary`)
	require.Empty(t, p.axe())
	p.click(`[form=do-run][value="crm/sync"]`)
	p.waitFor(notRefused)
	require.Equal(t, []string{"crm/sync"}, l.requestsOf(t, run.RequestRun))

	p.to("/runs")
	p.click("input[name=job]")
	for key := range strings.SplitSeq("partn", "") {
		p.key(key)
	}
	p.until(`[...document.querySelector("#values-job").options].map((o) => o.value).join() === "etl/partners"`)

	p.to("/dead")
	p.until(`document.querySelector("#live").dataset.liveState === "on"`)
	before := value[int](p, `Number(document.querySelector("#dead-count").textContent)`)
	l.run(l.current(t, "crm/sync"), l.now.Add(-time.Second), way{state: run.StateDead, exit: 1})
	l.produce(t)
	p.until(fmt.Sprintf(`document.querySelector("#dead-count").textContent === "%d"`, before+1))

	phone := b.open(t, l.url, looks()[2])
	for _, path := range []string{"/calendar", "/audit", "/jobs"} {
		phone.to(path)
		require.True(t, value[bool](phone, `((r) => r.left >= 0 && r.right <= innerWidth)(document.querySelector("#pages [aria-current]").getBoundingClientRect())`), path)
	}
	require.Less(t, value[float64](phone, `document.querySelector("table").getBoundingClientRect().top`), 844.0/2, "the list begins in the upper half")
	require.GreaterOrEqual(t, value[int](phone, `[...document.querySelectorAll("tbody tr")].filter((r) => r.getBoundingClientRect().bottom <= innerHeight).length`), 6, "jobs on the first screen")
}
