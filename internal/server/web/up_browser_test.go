package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// openUp starts "belfry up", and returns a tab that is logged in.
func openUp(t *testing.T, jobs string, flags ...string) (*browser, *tab) {
	t.Helper()
	b := newBrowser(t)
	once := startUp(t, jobs, flags...)
	p := b.open(t, "", looks()[0])
	p.to(once)
	p.base = value[string](p, "location.origin")
	p.waitFor("#health.ok")
	return b, p
}

// confirm answers the open dialog with yes, and waits for the message.
func (p *tab) confirm(message string) {
	p.t.Helper()
	p.click(dialogSubmit)
	p.shows("#toast", message)
}

// ask clicks on what opens a dialog.
func (p *tab) ask(selector string) {
	p.t.Helper()
	p.until(`document.readyState === "complete" && typeof htmx === "object"`)
	p.click(selector)
	p.until(`document.querySelector("#dialog").open`)
}

func TestPausesOfAGroupInABrowser(t *testing.T) {
	_, p := openUp(t, payJobs)
	p.to("/jobs/pay/a")
	p.ask("button[value=pause]")
	p.shows("#dependants", "books")
	p.confirm("pay/a is paused")
	p.ask("#pause-end")
	p.do(chromedp.SendKeys(chromedp.CSS("#dialog [name=until]"), "in 3d"))
	p.confirm("pay/a is paused until")
	own := p.text("#paused")

	p.to("/jobs?label=team%3Dpay")
	p.ask("#pause-all")
	p.shows("#overrides", "pay/a, paused until")
	require.Empty(t, p.axe())
	p.confirm("Paused 2 of 3 jobs")
	p.ask("[form=do-resume-all]")
	require.Equal(t, []bool{false, true, true}, value[[]bool](p, `[...document.querySelectorAll("#overrides [type=checkbox]")].map((b) => b.checked)`))
	require.Empty(t, p.axe())
	p.click("#overrides label:last-child input")
	p.confirm("Resumed 1 of 3 jobs")

	p.to("/jobs?health=paused")
	require.Equal(t, []string{"job-pay/a", "job-pay/c"}, value[[]string](p, `[...document.querySelectorAll("tbody tr")].map((r) => r.id)`))
	p.to("/jobs/pay/a")
	require.Equal(t, own, p.text("#paused"))
}

func TestBackInTheEditorKeepsAnotherChange(t *testing.T) {
	b := newBrowser(t)
	live := newLive(t)
	p := b.open(t, live.url, looks()[0])
	edit := func(from, to string) {
		p.until(`document.querySelector("#text")?.hidden`)
		p.write(strings.Replace(value[string](p, `document.querySelector("#text").value`), from, to, 1))
	}
	back := func() {
		p.do(chromedp.Evaluate[chromedp.Void](`history.back()`))
		p.until(`location.pathname.startsWith("/edit/") && document.readyState === "complete"`)
	}

	// chromedp does not find the elements of a page that the browser has restored from its cache, and would wait for ever.
	saveWithConflict := func() {
		at := value[[]float64](p, `(() => {
			const save = document.querySelector("#save");
			save.scrollIntoView({block: "center", behavior: "instant"});
			const box = save.getBoundingClientRect();
			return [box.x + box.width / 2, box.y + box.height / 2];
		})()`)
		p.do(chromedp.MouseClickXY(at[0], at[1]))
		p.until(`document.querySelector("#conflict")?.checkVisibility()`)
	}

	// A text that was saved is not restored, so the editor has the other change.
	p.to("/edit/etl/partners")
	edit("*/20", "*/10")
	p.click("#save")
	p.shows("#toast", "Saved")
	live.putByAnother(t, "etl/partners")
	theirs := live.current(t, "etl/partners")
	back()
	edit("retries:", "timeout: 7m\n    retries:")
	p.click("#save")
	p.until(`document.querySelector("#conflict") || location.pathname.startsWith("/jobs/")`)
	p.forgive("409")
	saved := live.current(t, "etl/partners")
	saved.Timeout = theirs.Timeout
	require.Equal(t, theirs.Digest(), saved.Digest())

	// A text that was not saved is restored, with its version.
	p.to("/edit/crm/sync")
	edit("schedule:", "timeout: 9m\n    schedule:")
	require.NoError(t, chromedp.Listen(p.ctx, func(e any) {
		if _, asks := e.(*cdppage.EventJavascriptDialogOpening); asks {
			go p.call(cdppage.HandleJavaScriptDialog, cdppage.HandleJavaScriptDialogParams{Accept: true})
		}
	}))
	p.do(chromedp.Evaluate[chromedp.Void](`void setTimeout(() => location.assign("/jobs"))`))
	p.until(`location.pathname === "/jobs" && document.readyState === "complete"`)
	live.putByAnother(t, "crm/sync")
	back()
	p.until(`document.querySelector("#text").value.includes("timeout: 9m")`)
	saveWithConflict()
	p.forgive("409")

	// Back leads to the text before the refusal, which still has its old version.
	p.do(chromedp.Evaluate[chromedp.Void](`history.back()`))
	p.until(`!document.querySelector("#conflict") && document.querySelector("#text")?.value.includes("timeout: 9m")`)
	saveWithConflict()
	p.forgive("409")
}

// slowLink returns the address of a proxy that delays each request and each answer by 100 ms.
func slowLink(t *testing.T, server string) string {
	t.Helper()
	target, err := url.Parse(server)
	require.NoError(t, err)
	const oneWay = 100 * time.Millisecond
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) {} // the browser drops requests
	proxy.ModifyResponse = func(*http.Response) error {
		<-time.After(oneWay)
		return nil
	}
	link := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		<-time.After(oneWay)
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(func() {
		link.CloseClientConnections()
		link.Close()
	})
	return link.URL
}

func TestFormsActOnceOnASlowLink(t *testing.T) {
	var notices atomic.Int32
	chat := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { notices.Add(1) }))
	t.Cleanup(chat.Close)
	targets := filepath.Join(t.TempDir(), "targets.yaml")
	require.NoError(t, os.WriteFile(targets, fmt.Appendf(nil, "targets: {chat: {kind: slack, url: %q}}\nallow: [127.0.0.1]", chat.URL), 0o600))
	b, first := openUp(t, `jobs: [{name: plain, command: "true"}]`, "--notices", targets, "--hosts-listen", "127.0.0.1:0")
	link := slowLink(t, first.base) // cookies are the same for all ports
	p := b.open(t, link, looks()[0])

	// The page's script drops later clicks. submit() goes around it, as a browser without scripts does.
	for round, send := range []string{`form.querySelector("button").click()`, `form.submit()`} {
		repeat := func(selector string) {
			p.do(chromedp.Evaluate[chromedp.Void](`{ const form = document.querySelector('` + selector + `'); for (const ms of [0, 150, 300]) setTimeout(() => ` + send + `, ms); }`))
		}
		fill := func(fields string) {
			p.do(chromedp.Evaluate[chromedp.Void](`for (const [name, value] of Object.entries(` + fields + `)) document.querySelector("details.new [name=" + name + "]").value = value`))
		}
		p.to("/tokens")
		fill(fmt.Sprintf(`{name: "ci%d"}`, round))
		repeat("#new-token")
		p.waitFor("#secret")
		p.to("/tokens")
		require.Equal(t, round+1, value[int](p, `document.querySelectorAll("tr[id^=token-]").length`))

		p.to("/hosts")
		fill(fmt.Sprintf(`{host: "web%d", cluster: "web"}`, round))
		repeat("#new-host")
		p.shows("#secret", fmt.Sprintf("web%d", round))

		p.to("/notices")
		repeat(`[action="/notices/test"]`)
		p.shows("#toast", "Sent a test")
		require.EqualValues(t, round+1, notices.Load())
	}
	p.to("/audit?subject=web")
	require.Equal(t, 2, value[int](p, `document.querySelectorAll("tbody tr").length`))
	p.forgive("net::ERR_")
}

func TestOutputFollowsThreeAttempts(t *testing.T) {
	gates := t.TempDir()
	_, p := openUp(t, `
jobs:
  - name: flaky
    retries: 2
    retry_backoff: {initial: 1s, max: 1s}
    working_dir: `+gates+`
    command: until [ -e "$BELFRY_RUN_ID" ]; do sleep 0.05; done; echo "try $BELFRY_ATTEMPT"; test "$BELFRY_ATTEMPT" = 3 || exit 1; sleep 2.1; echo done
`)
	for range 20 {
		p.to("/jobs/flaky")
		p.click("button[value=run]")
		p.waitFor("#log-follow")
		id := strings.TrimPrefix(value[string](p, "location.pathname"), "/runs/")
		require.NoError(t, os.WriteFile(filepath.Join(gates, id), nil, 0o600))
		p.until(`document.querySelector("#log").dataset.ended`)
		require.Equal(t, "try 1 attempt 2 try 2 attempt 3 try 3 done", strings.Join(strings.Fields(value[string](p, `document.querySelector("#log").innerText`)), " "))
		p.shows("#state", "succeeded")
	}
}

func TestEarlierLinesAndDeletionInABrowser(t *testing.T) {
	gate := filepath.Join(t.TempDir(), "gate")
	b, p := openUp(t, `jobs: [{name: talk, command: "seq 21000; printf half; until [ -e `+gate+` ]; do sleep 0.1; done; echo ' way'; printf 'İİ ab\\033[31mcd\\n'"}]`)
	p.to("/jobs/talk")
	p.click("button[value=run]")
	p.shows("#log", "half")
	p.click("#log [data-before]")
	p.waitFor(`#log [data-pos="21000"]`)
	require.NoError(t, os.WriteFile(gate, nil, 0o600))
	p.until(`document.querySelector("#log").dataset.ended`)
	require.Equal(t, []string{"21000", "half way", "İİ abcd"}, value[[]string](p, `[...document.querySelector("#log").children].slice(-3).map((l) => l.textContent)`))

	p.do(chromedp.SendKeys(chromedp.CSS("#log-text"), "bc"))
	p.until(`[...document.querySelectorAll("#log mark")].map((m) => m.textContent).join() === "b,c"`)

	other := b.open(t, p.base, looks()[0])
	other.to(value[string](p, "location.pathname"))
	other.click("#more summary")
	other.ask("#delete-output")
	other.confirm("The output is deleted")
	p.call(cdppage.BringToFront, cdp.Empty{})
	p.shows("#log", "deleted the output of this run")
	require.NotContains(t, p.text("#log"), "abcd")
}

func TestRemovedHostAndBackfillInABrowser(t *testing.T) {
	dir := t.TempDir()
	_, p := openUp(t, `jobs: [{name: hourly, schedule: "0 3 * * *", working_dir: `+dir+`, command: "mkdir first || exec tail -f /dev/null"}]`,
		"--hosts-listen", "127.0.0.1:0", "--drain", "1s")
	p.to("/ask/backfill/hourly")
	p.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`document.querySelector("[name=from]").value = %q; document.querySelector("[name=parallel]").value = 1`,
		time.Now().AddDate(0, 0, -5).Format(time.DateOnly))))
	p.click("#confirm button.primary")
	p.shows("#confirm", "will be run")
	p.click("#confirm button.primary")
	p.shows("[aria-labelledby=h-back]", "2 runs started, 1 succeeded")

	p.to("/hosts")
	p.do(chromedp.SendKeys(chromedp.CSS("#new-host [name=host]"), "web1"), chromedp.SendKeys(chromedp.CSS("#new-host [name=cluster]"), "web\r"))
	p.waitFor("#secret")
	file := filepath.Join(dir, "web1.join")
	require.NoError(t, os.WriteFile(file, []byte(value[string](p, `document.querySelector("#secret").textContent`)), 0o600))
	program, err := site.Binary(t.Context(), dir)
	require.NoError(t, err)
	hosts := &site.Site{Bin: program, Dir: dir}
	t.Cleanup(hosts.Stop)
	_, err = hosts.Start("web1", "worker", "--join", file, "--allow-root")
	require.NoError(t, err)

	p.to("/members")
	p.waitFor(`a[href="/hosts/web1"]`)
	p.to("/hosts/web1")
	p.ask(".head .actions button")
	p.confirm("web1 is drained")
	p.to("/hosts")
	p.click("#host-web1 summary")
	p.ask("#host-web1 [form=remove]")
	p.confirm("Removed host web1")
	p.to("/hosts/web1")
	p.shows("#state", "removed")
	p.until(`!document.querySelector("main").innerText.includes("drained")`)
}

// tabTo presses Tab until an element has the focus.
func (p *tab) tabTo(selector string) {
	p.t.Helper()
	p.until(`document.readyState === "complete" && typeof htmx === "object"`)
	for range 100 {
		if value[bool](p, `document.activeElement.matches('`+selector+`')`) {
			return
		}
		p.do(chromedp.KeyEvent(kb.Tab))
	}
	require.FailNow(p.t, "Tab does not lead to "+selector)
}

func TestPauseRunAndEditByKeyboard(t *testing.T) {
	_, p := openUp(t, `jobs: [{name: talk, command: "echo hello"}]`)
	openJob := func() {
		p.until(`document.readyState === "complete" && typeof htmx === "object"`)
		p.key("k", chromedp.ModifierCtrl)
		p.do(chromedp.KeyEvent("talk"))
		p.until(`document.querySelector("#palette-list [aria-selected=true]")?.dataset.href === "/jobs/talk"`)
		p.key("Enter")
		p.until(`location.pathname === "/jobs/talk"`)
	}
	openJob()
	p.tabTo("button[value=pause]")
	p.key("Enter")
	p.until(`document.activeElement.name === "reason"`)
	p.do(chromedp.KeyEvent("by keys" + kb.Enter))
	p.shows("#paused", "by keys")

	p.tabTo("button[value=run]")
	p.key("Enter")
	p.shows("#log", "hello")

	openJob()
	p.tabTo("#edit-link")
	p.key("Enter")
	p.until(`document.querySelector("#text")?.hidden`)
	p.tabTo("#editor")
	p.do(chromedp.KeyEvent(kb.End, chromedp.KeyModifiers(chromedp.ModifierCtrl)), chromedp.KeyEvent("    retries: 2"))
	p.key("s", chromedp.ModifierCtrl)
	p.shows("[aria-labelledby=h-def]", "retries: 2")
}
