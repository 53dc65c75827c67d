package web

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/html"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// exportJob declares a parameter of each type.
func exportJob() job.Job {
	return job.Job{Name: "export", Schedule: "@daily", Cluster: "cluster-a", Action: job.Action{Command: shell("bin/export"), Params: job.Params{
		"region":  {Type: job.ParamChoice, Options: []string{"eu", "us", script}, Default: "eu", Help: "Whose orders to export."},
		"days":    {Type: job.ParamInteger, Default: "1", Required: true},
		"dry_run": {Type: job.ParamBoolean, Default: "true", Help: "Write nothing."},
		"note":    {Type: job.ParamString, Default: "routine"},
		"ticket":  {Type: job.ParamString, Pattern: "OPS-[0-9]+"},
		"verbose": {Type: job.ParamBoolean},
	}}}
}

func liveWithParams(t *testing.T) *liveTown {
	l := newLive(t)
	l.job(exportJob(), l.now, "ci")
	l.produce(t)
	require.Eventually(t, func() bool { return get(t, as(root(), l.site), "/jobs/export").status == http.StatusOK }, patience, 20*time.Millisecond)
	return l
}

func TestParamsForm(t *testing.T) {
	l := liveWithParams(t)
	h := as(access.Principal{Name: "bob", Role: access.Operator}, l.site)
	require.Equal(t, "/ask/run/export", attr(get(t, h, "/jobs/export").one("#run-link"), "href"))
	p := get(t, h, "/ask/run/export")
	require.Equal(t, "number", attr(p.one("[name=param.days]"), "type"))
	require.Equal(t, "checkbox", attr(p.all("[name=param.dry_run]")[0], "type"))
	require.Equal(t, "eu us "+script, words(p.one("[name=param.region]")))
	require.Equal(t, "(not set) true false", words(p.one("[name=param.verbose]")))
	require.Empty(t, p.all("[name=env]"), "only editors set variables")
	for n := range p.root.Descendants() {
		if n.Type == html.ElementNode {
			requireHarmless(t, n)
		}
	}

	form := url.Values{
		"param.region": {"us"}, "param.days": {"7"}, "param.dry_run": {"false"}, "param.note": {""}, "param.ticket": {script}, "param.verbose": {""},
	}
	p = post(t, h, "/ask/run/export", form)
	require.Equal(t, http.StatusUnprocessableEntity, p.status)
	require.Equal(t, "param.ticket", attr(p.one("[aria-invalid=true]"), "name"))
	require.Equal(t, script, attr(p.one("[name=param.ticket]"), "value"))
	require.Equal(t, "7", attr(p.one("[name=param.days]"), "value"))
	require.Contains(t, p.text, `<option value="us" selected>`)
	require.NotContains(t, p.text, " checked")
	require.Contains(t, words(p.one("#about-ticket")), "must match OPS-")

	form.Set("param.ticket", "OPS-7")
	form.Set("param.removed", "x")
	require.Contains(t, words(post(t, h, "/ask/run/export", form).one("[role=alert]")), "params.removed")
	form.Del("param.removed")
	form.Set("env", "PATH=/tmp")
	require.Equal(t, http.StatusForbidden, post(t, h, "/ask/run/export", form).status)
	form.Del("env")
	require.Empty(t, l.requests(t))

	want := map[string]string{"region": "us", "days": "7", "dry_run": "false", "note": "", "ticket": "OPS-7"}
	require.Equal(t, http.StatusSeeOther, post(t, h, "/ask/run/export", form).status)
	require.Equal(t, want, l.requests(t)[0].Params)

	// The second step of a backfill sends what the first one got.
	form["from"], form["to"], form["parallel"] = []string{"2025-10-26"}, []string{"2025-10-26"}, []string{"1"}
	confirmed := url.Values{}
	for _, n := range post(t, h, "/ask/backfill/export", form).all("input") {
		confirmed.Add(attr(n, "name"), attr(n, "value"))
	}
	require.Equal(t, http.StatusSeeOther, post(t, h, "/ask/backfill/export", confirmed).status)
	require.Equal(t, want, l.requests(t)[1].Params)
}

func TestParamsFormInABrowser(t *testing.T) {
	b := newBrowser(t)
	l := liveWithParams(t)
	for i, look := range looks() {
		p := b.open(t, l.url, look)
		p.to("/ask/backfill/export")
		require.Empty(t, p.axe())
		p.to("/jobs/export")
		p.click("#run-link")
		p.until(`document.querySelector("#dialog").open`)
		require.Empty(t, p.axe())
		value[string](p, `document.querySelector("[name='param.ticket']").value = "7"`)
		p.click("#dialog [type=checkbox]")
		p.click(dialogSubmit)
		p.until(`document.querySelector("[aria-invalid]")?.value === "7" && document.readyState === "complete"`)
		p.forgive("status of 422")
		require.Empty(t, p.axe())
		require.LessOrEqual(t, value[int64](p, "document.documentElement.scrollWidth"), look.width)
		value[string](p, `document.querySelector("[name='param.ticket']").value = "OPS-7"`)
		p.click("#confirm " + submitButton)
		p.until(`location.pathname.startsWith("/runs/")`)
		p.to("/jobs") // no scheduler answers, so the run's page would reload for ever
		p.forgive("status of 404")
		require.Equal(t, map[string]string{"region": "eu", "days": "1", "dry_run": "false", "note": "routine", "ticket": "OPS-7"}, l.requests(t)[i].Params)
	}
}

func TestPagesShowAnHTTPJob(t *testing.T) {
	w := newTown(t, noon())
	action := job.Action{
		HTTP:   &job.HTTP{Method: "POST", URL: "https://billing.internal/close", Headers: map[string]string{"X-Key": "header-value"}, Body: "body-value"},
		RunsOn: map[string]string{"zone": "eu"}, Params: exportJob().Params,
	}
	j := w.job(job.Job{Name: "invoices", Cluster: "cluster-a", Action: action}, w.now.Add(-time.Hour), "ci")
	due, params := w.now.Add(-time.Minute), map[string]string{"region": "us"}
	outcome := &run.Outcome{State: run.StateFailed, ExitCode: run.NoExitCode, Status: "HTTP 404", Permanent: true, StartedAt: due, EndedAt: due}
	e := run.Event{
		Type: run.EventEnqueued, Job: j.Name, Run: run.NewID(j.Name, due, "r"), Cluster: j.Cluster, Due: due, At: due,
		Attempt: 1, Fence: 1, Version: j.Version(), Params: params,
	}
	w.event(e)
	e.Type, e.State, e.Reason, e.Outcome, e.Params = run.EventEnded, run.StateDead, run.ReasonPermanent, outcome, nil
	w.event(e)
	w.deadLetter(run.DeadLetter{At: due, Reason: e.Reason, Outcome: outcome, Run: &run.Run{
		ID: e.Run, Job: j.Name, Cluster: j.Cluster, Due: due, Attempt: 1, Action: action, Values: run.Values{ParamValues: params},
	}})
	w.fold()
	h := as(access.Principal{Name: "bob", Role: access.Viewer}, w.site(Options{}))
	const does = "POST https://billing.internal/close, on workers with zone=eu"
	why := run.Words(run.ReasonPermanent)
	for path, shown := range map[string][]string{
		"/jobs?text=billing.internal": {does},
		"/jobs/invoices":              {does, "HTTP 404", why, "X-Key"},
		"/runs/" + string(e.Run):      {does, "Status HTTP 404", why, "Parameters region=us"},
		"/dead":                       {does, "HTTP 404", why, "with region=us"},
	} {
		p := get(t, h, path)
		for _, text := range shown {
			require.Contains(t, words(p.one("#main")), text, path)
		}
		require.NotContains(t, p.text, "header-value", path)
		require.NotContains(t, p.text, "body-value", path)
	}
	require.Equal(t, "/ask/run/a%20b/c?param.region=us", view.RunFormPath("a b/c", params))
}
