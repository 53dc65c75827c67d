package web

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestFiltersKeepTheirInputInABrowser(t *testing.T) {
	b := newBrowser(t)
	l := newLive(t)
	p := b.open(t, l.url, looks()[0])
	p.to("/runs")
	p.do(chromedp.SendKeys(chromedp.CSS("[name=job]"), "partners"))
	id := l.run(l.current(t, "crm/sync"), time.Now().UTC(), way{state: run.StateStarted})
	l.produce(t)
	p.until(`document.querySelector('[data-open="/runs/` + string(id) + `"]')`)
	require.Equal(t, "partners", value[string](p, `document.activeElement.value`), "the list is updated, and the form is not")
	p.click(`.pills a[href*="state=failed"]`)
	p.until(`location.search.includes("state=failed") && location.search.includes("job=partners")`)
}

func TestSearchOfALongLiveLogInABrowser(t *testing.T) {
	b := newBrowser(t)
	gate := filepath.Join(t.TempDir(), "gate")
	once := startUp(t, `jobs: [{name: talk, command: "seq 40000; until [ -e `+gate+` ]; do sleep 0.1; done; echo needle; exec tail -f /dev/null"}]`, "--drain", "1s")
	p := b.open(t, "", looks()[0])
	p.to(once)
	p.base = value[string](p, "location.origin")
	p.waitFor("#health.ok")
	p.to("/jobs/talk")
	p.click("button[value=run]")
	p.shows("#log", "40000")
	p.shows("#log", "Load earlier lines")
	p.do(chromedp.SendKeys(chromedp.CSS("#log-text"), "needle"))
	p.shows("#log-found", "0 lines")
	require.NoError(t, os.WriteFile(gate, nil, 0o600))
	p.shows("#log-found", "1 line")

	p.do(chromedp.Evaluate[chromedp.Void](`document.querySelector("#log-text").value = ""`), chromedp.SendKeys(chromedp.CSS("#log-text"), "12345"))
	p.click(`#log [data-pos="12345"]`)
	p.click("#log [data-after]")
	p.until(`document.querySelector('#log [data-pos="12345"]') && document.querySelector('#log [data-pos="14000"]')`)
}
