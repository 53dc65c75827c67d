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

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/web/forecast"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
)

// texts returns the words of each element.
func texts(nodes []*html.Node) (all []string) {
	for _, n := range nodes {
		all = append(all, words(n))
	}
	return all
}

// link returns the address of the first link with that text.
func (f fetched) link(text string) string {
	f.t.Helper()
	links := f.all("a")
	i := slices.Index(texts(links), text)
	require.GreaterOrEqual(f.t, i, 0, "no link %q in %s", text, words(f.root))
	return attr(links[i], "href")
}

// allRows returns the names in the rows of a list, on all its pages.
func allRows(t *testing.T, h http.Handler, path string) (names []string) {
	t.Helper()
	for {
		p := get(t, h, path)
		require.Equal(t, http.StatusOK, p.status, words(p.root))
		names = append(names, texts(p.all("[data-row]"))...)
		if !slices.Contains(texts(p.all("a")), "Next page") {
			return names
		}
		path = p.link("Next page")
	}
}

func TestCalendarListsEveryDueJob(t *testing.T) {
	w := newTown(t, noon())
	jobs := w.city(330)
	w.fold()
	h := as(root(), w.site(Options{}))
	sunday := time.Date(2026, 11, 29, 0, 0, 0, 0, time.UTC)
	due := func(from time.Time, length time.Duration) (names []string, runs int) {
		for i := range jobs {
			d, err := plan.DueOf(job.NewCompiler(), &jobs[i])
			require.NoError(t, err)
			if times := periods.DueIn(d, plan.Window{From: from, To: from.Add(length)}, 2000); !times.First.IsZero() {
				names, runs = append(names, jobs[i].Name), runs+times.Count
			}
		}
		return names, runs
	}

	names, runs := due(sunday.Add(2*time.Hour), time.Hour)
	require.Greater(t, len(names), 2*listing.PageRows)
	hour := "/calendar?hour=" + url.QueryEscape("2026-11-29T02:00:00Z") + "&zone=UTC"
	month := get(t, h, "/calendar")
	require.Contains(t, month.one("rect[data-href="+hour+"]").FirstChild.FirstChild.Data, fmt.Sprintf("Sun 29 Nov 02:00–03:00: %d scheduled", runs))
	require.ElementsMatch(t, names, allRows(t, h, hour))
	p := get(t, h, hour)
	require.Contains(t, words(p.one("[aria-labelledby=h-agenda]")), fmt.Sprintf("%d jobs due %d runs", len(names), runs))
	require.Contains(t, words(p.one("[aria-labelledby=h-agenda]")), `skipped: the run was due during the blackout "sundays"`)
	require.Equal(t, "Sunday 29 November 2026, 02:00–03:00 UTC", words(p.one("h1")))

	names, _ = due(sunday, 24*time.Hour)
	require.ElementsMatch(t, names, allRows(t, h, month.link("Sun 29")))
	require.Equal(t, hour, get(t, h, month.link("Sun 29")).link("02:00"))
	require.Equal(t, []string{jobs[3].Name}, allRows(t, h, hour+"&job="+jobs[3].Name))
	require.Equal(t, http.StatusBadRequest, get(t, h, "/calendar?hour=soon").status)

	require.Contains(t, words(month.root), "Nothing ran before 25 November.")
	require.NotContains(t, texts(month.all("a")), "Tue 24")
}

func TestCalendarSaysWhenItStopsCounting(t *testing.T) {
	w := newTown(t, noon())
	w.job(job.Job{Name: "a", Schedule: "@every 1s", Action: job.Action{Command: shell("true")}}, w.now, "ci")
	w.job(job.Job{Name: "b", Schedule: "0 2 24 12 *", Action: job.Action{Command: shell("true")}}, w.now, "ci")
	w.fold()
	h := as(root(), w.site(Options{}))
	p := get(t, h, "/calendar?month=2026-12")
	require.Contains(t, words(p.one("#cut")), "too many")
	require.Contains(t, p.text, "Thu 24 Dec 02:00–03:00: 1 scheduled", "a job after the limit still counts")
	require.Empty(t, get(t, h, "/calendar?month=2026-12&job=b").all("#cut"))
}

func TestForecastFollowsChanges(t *testing.T) {
	w := newTown(t, noon())
	jobs := w.city(3)
	w.fold()
	site := w.site(Options{})
	site.env.Forecasts.Reuse = 0
	current := func() *forecast.Forecast {
		ahead, err := site.env.Forecasts.Current(access.With(t.Context(), root()))
		require.NoError(t, err)
		return ahead
	}
	listed := func() []string {
		w.fold()
		return allRows(t, as(root(), site), "/calendar?day=2026-11-26&sort=job")
	}
	require.Len(t, listed(), 3)
	before := current()
	listed()
	require.Same(t, before, current())

	state, err := topic.EncodeState(jobstate.JobState{Job: jobs[0].Name, Paused: true})
	w.add(w.names.State(), w.shard(jobs[0].Name), jobs[0].Name, state, err, w.now)
	require.Equal(t, []string{jobs[1].Name, jobs[2].Name}, listed())
	jobs[1].Schedule = "0 0 1 1 *"
	w.job(jobs[1], w.now, "ci")
	require.Equal(t, []string{jobs[2].Name}, listed())
	require.Same(t, before.Jobs[2].Job, current().Jobs[2].Job, "it is not decoded again")

	two, err := w.db.Catalog(t.Context(), nil, 2)
	require.NoError(t, err)
	require.True(t, two.Cut && !before.Cut)
	require.Len(t, two.Jobs, 2)
}

func TestJobsFoldByFolder(t *testing.T) {
	w := unfolded(t, noon())
	w.city(240)
	w.job(job.Job{Name: "team010", Action: job.Action{Command: shell("true")}}, w.now, "ci")
	w.fold()
	h := as(root(), w.site(Options{Writer: func(access.Principal) admin.Writer { return nil }}))
	p := get(t, h, "/jobs")
	require.Equal(t, "etl/ 2 jobs 1 failing Pause all…", words(p.one("#folder-etl/")))
	require.Equal(t, "dwh/ 3 jobs 1 paused Resume all… Pause all…", words(p.one("#folder-dwh/")))
	require.Len(t, p.all("#job-crm/sync"), 1, "a folder with one job is not folded")

	team := get(t, h, p.link("team01/"))
	require.Equal(t, "team01/ 8", words(team.one("h1")))
	require.Equal(t, "team01/", attr(team.one("#pause-all"), "value"))
	require.Equal(t, "/jobs", attr(team.one(".crumbs").FirstChild, "href"))
	require.Equal(t, []string{"dwh/load/", "dwh/vacuum"}, allRows(t, h, "/jobs?folder=dwh&view=folders"))
	asked := post(t, h, "/act", url.Values{"action": {"pause"}, "all": {"1"}, "folder": {"team01/"}})
	require.Contains(t, words(asked.one("#confirm")), "Pause 8 jobs?")

	flat := allRows(t, h, p.link("list"))
	require.Len(t, flat, 21+240+1)
	slices.Reverse(flat)
	require.Equal(t, flat, allRows(t, h, p.link("Job")), "the heading reverses the list")
}

func TestListsAreSorted(t *testing.T) {
	w := village(t, noon())
	h := as(root(), w.site(Options{}))
	jobs := get(t, h, "/jobs")
	require.Equal(t, []string{"etl/partners", "ml/train"}, allRows(t, h, jobs.link("Health"))[:2])
	require.Equal(t, []string{"ml/train", "ml/features"}, allRows(t, h, jobs.link("Health")+"&text=ml/"))
	byNext := allRows(t, h, jobs.link("Next run"))
	require.Equal(t, []string{"backup/verify", "dwh/load/users"}, []string{byNext[0], byNext[20]}, "due at 12:05, and paused")

	longest := get(t, h, get(t, h, "/runs").link("Duration"))
	require.Equal(t, "descending", attr(longest.one("[aria-sort]"), "aria-sort"))
	require.Equal(t, "ml/train", texts(longest.all("[data-row]"))[0])
	require.Contains(t, words(longest.one("#cut")), "Only the latest 500 runs are sorted.")
	require.Equal(t, "/runs?sort=took", longest.link("Duration"))
	require.Equal(t, "/runs?sort=-took&state=failed", longest.link("failed"))
	require.Empty(t, get(t, h, longest.link("failed")).all("#cut"))
	require.Contains(t, words(get(t, h, "/runs?sort=job&page=99").one(".pager")), "451–500 of 500")

	require.True(t, slices.IsSorted(allRows(t, h, "/dead?sort=job")))
	require.False(t, slices.IsSorted(allRows(t, h, "/dead")))
	require.Equal(t, []string{"crm/sync", "billing/invoices"}, allRows(t, h, "/audit?sort=-who"))
	require.Equal(t, []string{script, "billing/invoices", "etl/partners"}, allRows(t, h, "/notices?sort=job"))
	for _, path := range []string{"/jobs?sort=colour", "/runs?sort=colour", "/dead?sort=colour", "/audit?sort=colour", "/notices?page=0"} {
		require.Equal(t, http.StatusBadRequest, get(t, h, path).status, path)
	}
}

func TestFiltersOfferValues(t *testing.T) {
	w := village(t, noon())
	site := w.site(Options{})
	h := as(root(), site)
	require.Equal(t, "all cluster-a cluster-b gone", words(get(t, h, "/jobs?cluster=gone").one("select[name=cluster]")))
	require.Equal(t, "team=web 6 jobs", words(get(t, h, "/labels").one("button[value=team=web]")))
	require.Contains(t, words(get(t, h, "/runs").one("select[name=worker]")), "worker-a1 worker-a2 worker-b1")
	require.Equal(t, "no attempts left", words(get(t, h, "/dead").one("option[value=attempts_used]")))
	require.Len(t, get(t, h, "/audit").all("option[value=bob@example.org]"), 1)
	require.Equal(t, "All 21 matching jobs page", texts(get(t, h, "/find").all("li"))[12])

	web := as(access.Principal{Role: access.Viewer, Scope: access.Scope{Labels: map[string]string{"team": "web"}}}, site)
	for _, path := range []string{"/", "/jobs", "/labels"} {
		require.Contains(t, get(t, web, path).text, "team=web")
		require.NotContains(t, get(t, web, path).text, "team=data")
	}
}

func TestRunsMatchPartOfJobName(t *testing.T) {
	w := newTown(t, noon())
	for i, name := range []string{"sync", "crm/sync", "other"} {
		j := w.job(job.Job{Name: name, Cluster: "cluster-a", Action: job.Action{Command: shell("true")}}, w.now.Add(-time.Hour), "ci")
		w.run(j, w.now.Add(-time.Duration(i+1)*time.Minute), way{state: run.StateSucceeded})
	}
	w.fold()
	h := as(root(), w.site(Options{}))
	require.Equal(t, []string{"sync", "crm/sync"}, texts(get(t, h, "/runs?job=SYN").all("td.name")))
	p := get(t, h, "/runs?job=sync")
	require.Equal(t, []string{"sync"}, texts(p.all("td.name")), "a whole name means that job")
	require.Equal(t, "/runs/"+string(run.NewID("sync", w.now.Add(-time.Minute), "")), p.link("sync"))
	require.Contains(t, words(p.one("tbody")), "12:02:00")
}

func TestRowActionsNeedTheRole(t *testing.T) {
	w := village(t, noon())
	site := w.site(Options{Writer: func(access.Principal) admin.Writer { return nil }})
	for _, path := range []string{"/jobs", "/jobs?view=folders", "/jobs/etl/partners", "/runs", "/dead"} {
		require.Empty(t, get(t, as(access.Principal{Role: access.Viewer}, site), path).all("button[form]"), path)
		p := get(t, as(access.Principal{Role: access.Operator}, site), path)
		require.NotEmpty(t, p.all("button[form]"), path)
		for _, button := range p.all("button[form]") {
			p.one("form#" + attr(button, "form"))
		}
	}
}

func TestChartsHaveAxes(t *testing.T) {
	w := village(t, noon())
	h := as(root(), w.site(Options{}))
	p := get(t, h, "/jobs/ml/train")
	require.Equal(t, "40 min 20 min 0", words(p.one(".scale")))
	p = get(t, h, "/")
	require.Equal(t, []string{"11:03 11:18 11:33 11:48 12:03", "12:03 12:18 12:33 12:48 13:03"}, texts(p.all(".axis")))
	require.Equal(t, "10 5 0", texts(p.all(".scale"))[1], "10 jobs are due at 12:30")
}

// TestEverydayPagesUsePlainWords: the engine's words are for details.
func TestEverydayPagesUsePlainWords(t *testing.T) {
	w := village(t, noon())
	j := w.job(job.Job{Name: "soon", Cluster: "cluster-a", Action: job.Action{Command: shell("true")}}, w.now.Add(-time.Hour), "ci")
	w.run(j, w.now.Add(4*time.Second), way{state: run.StateClaimed})
	w.fold()
	h := as(root(), w.site(Options{}))
	require.Equal(t, []string{"scheduled", "waiting"}, texts(get(t, h, "/runs?state=unstarted").all(".state")))
	for _, path := range []string{"/", "/jobs", "/jobs/soon", "/jobs/etl/partners", "/runs", "/dead", "/calendar", "/load", "/notices", "/audit"} {
		text := strings.ReplaceAll(strings.ToLower(words(get(t, h, path).root)), "dead letter", "")
		text = strings.ReplaceAll(text, "belfry dead list", "") // the name of a command
		require.NotRegexp(t, `\b(staged|claimed|queued|dead|beat|fence|shards?|tick(ed)?|in force|attempts_used)\b`, text, path)
	}
}
