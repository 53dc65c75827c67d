package web

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestMistakeIsExplainedAtItsField(t *testing.T) {
	l := newLive(t)
	h := as(root(), l.site)
	for _, c := range []struct{ path, form, field, says string }{
		{"/act", "action=mute&job=etl/partners&confirm=1&until=next+week", "until", "is not a time"},
		{"/act", "action=mute&job=etl/partners&confirm=1&until=2020-01-01", "until", "in the past"},
		{"/act", "action=pause&job=crm/sync&job=dwh/vacuum&confirm=2&reason=disk&until=soon", "until", "is not a time"},
		{"/ask/timer/crm/sync", "at=soon", "at", "is not a time"},
		{"/ask/timer/crm/sync", "at=2099-01-01", "at", "more than 366 days"},
		{"/ask/timer/crm/sync", "at=in+2h&key=", "key", "is missing"},
		{"/ask/backfill/crm/sync", "from=yesterday&to=soon&parallel=1", "to", "is not a time"},
		{"/ask/backfill/crm/sync", "from=yesterday&to=today&parallel=many", "parallel", "must be a number"},
		{"/ask/repair/crm/sync", "since=soon", "since", "is not a time"},
		{"/ask/repair/crm/sync", "since=0001-01-01", "since", "is the zero time"},
	} {
		form, err := url.ParseQuery(c.form)
		require.NoError(t, err)
		page := post(t, h, c.path, form)
		require.NotEqual(t, http.StatusSeeOther, page.status, c.form)
		input := page.one("[aria-invalid]")
		require.Equal(t, c.field, attr(input, "name"))
		require.Equal(t, form.Get(c.field), attr(input, "value"))
		require.Contains(t, words(page.one("#"+attr(input, "aria-describedby"))), c.says)
		require.Len(t, page.all("[role=alert]"), 1, "it is said once")
	}
	require.Empty(t, l.requests(t))
}

func TestMistakeKeepsTheDialogInABrowser(t *testing.T) {
	b := newBrowser(t)
	l := newLive(t)
	p := b.open(t, l.url, looks()[0])
	p.to("/jobs/crm/sync")
	p.click("button[value=pause]")
	p.waitFor("#dialog[open]")
	p.do(chromedp.SendKeys(chromedp.CSS("#dialog [name=reason]"), "a new disk"), chromedp.SendKeys(chromedp.CSS("#dialog [name=until]"), "in 2"))
	p.click(dialogSubmit)
	p.waitFor("#dialog[open] #mistake-until")
	p.forgive("status of 422")
	require.Equal(t, "until", value[string](p, "document.activeElement.name"))
	require.Equal(t, "a new disk", value[string](p, `document.querySelector("#dialog [name=reason]").value`))
	require.Empty(t, p.axe())

	value[string](p, `document.activeElement.value = "in 2h"`)
	p.click(dialogSubmit)
	p.waitFor(notRefused)
	require.Equal(t, []string{"crm/sync"}, l.requestsOf(t, run.RequestPause))
}
