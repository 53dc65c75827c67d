package web

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/server/auth"
)

// inEditor is the shadow root that holds CodeMirror, for expressions.
const inEditor = `document.querySelector("#editor").shadowRoot`

// write replaces the editor's text, as pasting does.
func (p *tab) write(text string) {
	p.t.Helper()
	p.do(chromedp.Evaluate[chromedp.Void](inEditor + `.querySelector(".cm-content").focus()`))
	p.key("a", chromedp.ModifierCtrl)
	p.call(input.InsertText, input.InsertTextParams{Text: text})
	p.until(`document.querySelector("#text").value === ` + strconv.Quote(text))
}

// accept types keys, and accepts the completion that must then be the first.
func (p *tab) accept(keys, first string) {
	p.t.Helper()
	p.do(chromedp.KeyEvent(keys))
	p.until(inEditor + `.querySelector(".cm-tooltip-autocomplete:not(.cm-tooltip-autocomplete-disabled) [aria-selected]")?.textContent === "` + first + `"`)
	p.do(chromedp.Evaluate[chromedp.Void](`window.offered = performance.now()`))
	p.until(`performance.now() - offered > 100`) // CodeMirror ignores keys for 75 ms after the list opens
	p.do(chromedp.KeyEvent(kb.Tab))
}

// TestEditorInABrowser makes a job by keyboard, with completion, and with an error on the way.
func TestEditorInABrowser(t *testing.T) {
	b := newBrowser(t)
	live := newLive(t)
	for _, l := range looks() {
		t.Run(l.String(), func(t *testing.T) {
			p := b.open(t, live.url, l)
			p.to("/edit")
			head := "jobs:\n  - name: " + l.String() + "\n    description: 😀\n    schedule: 15 4 * * *\n    command: echo go\n    "
			p.write(head + "retry: 2")
			p.until(inEditor + `.querySelector(".cm-lintRange-error")?.textContent === "retry"`)
			require.Contains(t, value[string](p, inEditor+`.querySelector(".cm-lineNumbers").innerText`), "5\n6")
			require.Contains(t, value[string](p, `document.querySelector("#preview").innerText`), "at 04:15")
			p.click("#findings a")
			p.do(chromedp.KeyEvent("x"))
			p.until(`document.querySelector("#text").value.endsWith("    xretry: 2")`)
			require.Empty(t, p.axe())

			p.write(head + `resources: {memory: 1GiB, 😀😀: 1, uri: x}`) // columns count code points
			p.until(`[...` + inEditor + `.querySelectorAll(".cm-lintRange-error")].some((e) => e.textContent === "uri")`)

			p.write(head)
			p.do(chromedp.KeyEvent("overl"))
			p.until(inEditor + `.querySelector(".cm-completionInfo")?.textContent.includes(document.querySelector("#fields [data-path=overlap]").dataset.help)`)
			require.Empty(t, p.axe())
			p.accept("", "overlap")
			p.accept("sk", "skip")
			p.key("Enter")
			p.accept("catch", "catch_up")
			p.accept("pol", "policy")
			p.accept("no", "none")
			p.key("Enter")
			p.accept(kb.Backspace+"notif", "notify")
			p.accept("{to: [chat], whe", "when")
			p.accept("[recov", "recovered")
			p.do(chromedp.KeyEvent("]}"))
			require.Equal(t, head+"overlap: skip\n    catch_up:\n      policy: none\n    notify:\n      - {to: [chat], when: [recovered]}", value[string](p, `document.querySelector("#text").value`))
			p.until(inEditor + `.querySelector(".cm-lintRange-warning")?.textContent === "chat"`)
			require.LessOrEqual(t, value[int](p, "document.documentElement.scrollWidth"), int(l.width))

			p.do(chromedp.KeyEvent(kb.Escape + kb.Tab))
			require.Equal(t, "save", value[string](p, "document.activeElement.id"))
			p.key("Enter")
			p.until(`location.pathname === "/jobs/` + l.String() + `"`)
			p.forgive("404") // the history may not have the job yet
			require.Equal(t, "😀", live.current(t, l.String()).Description)
		})
	}
}

// TestEditorInABrowserKeepsUnsavedText covers the ways to lose it: leaving, a refresh, and
// leaving after a refused save.
func TestEditorInABrowserKeepsUnsavedText(t *testing.T) {
	b := newBrowser(t)
	live := newLive(t)
	p := b.open(t, live.url, looks()[0])
	warned := make(chan cdppage.DialogType, 1)
	dialogs := chromedp.Events(p.ctx, cdppage.JavascriptDialogOpening)
	go func() {
		for dialog, err := range dialogs {
			if err != nil {
				return
			}
			_, _ = chromedp.Call(p.ctx, cdppage.HandleJavaScriptDialog, cdppage.HandleJavaScriptDialogParams{Accept: false})
			warned <- dialog.Type
		}
	}()
	const wrong = "jobs: [{name: crm/sync, kept: 1}]"
	stay := func() {
		t.Helper()
		p.click("#cancel")
		select {
		case kind := <-warned:
			require.Equal(t, cdppage.DialogTypeBeforeunload, kind)
		case <-time.After(time.Minute):
			require.FailNow(t, "leaving did not warn")
		}
		require.Equal(t, wrong, value[string](p, `document.querySelector("#text").value`))
	}
	p.to("/edit/crm/sync")
	p.click("#cancel")
	p.until(`location.pathname === "/jobs/crm/sync"`)

	p.to("/edit/crm/sync")
	p.write(wrong)
	p.do(chromedp.Evaluate[chromedp.Void](`document.addEventListener("htmx:before:swap", (e) => { window.refreshed ||= e.detail.ctx.select === "#main"; }); htmx.trigger("#main", "belfry:refresh")`))
	p.until(`window.refreshed`)
	stay()
	p.write(wrong)
	p.key("s", chromedp.ModifierCtrl)
	p.until(`document.querySelector("[data-unsaved]")?.hidden`)
	p.forgive("422")
	stay()
}

// TestAPIPageInABrowser opens an operation with a body, behind a proxy and under a path.
func TestAPIPageInABrowser(t *testing.T) {
	b := newBrowser(t)
	proxy, key := proxied(t, village(t, time.Now()).site(Options{}), false, false)
	proxy.Start()
	for _, l := range looks() {
		t.Run(l.String(), func(t *testing.T) {
			p := b.open(t, "", l)
			p.to(auth.OneTimeURL(proxy.URL+mountedAt, key, time.Now().Add(time.Minute)))
			p.click(`footer a[href$="/api/v1/"]`)
			const put = "#operations-Jobs-put-job"
			p.click(put + " .opblock-summary-control")
			p.until(`document.querySelector("` + put + ` .responses-table")`)
			shown := value[string](p, `document.querySelector("`+put+`").innerText`)
			for _, text := range []string{`"timeout_ms": 600000`, `"created": true`, "412 Precondition Failed"} {
				require.Contains(t, shown, text)
			}
			require.Equal(t, 1, strings.Count(shown, "Name of the job."))
			require.Empty(t, p.axe())
			require.LessOrEqual(t, value[int](p, "document.documentElement.scrollWidth"), int(l.width))
			require.Empty(t, value[[]string](p, `performance.getEntriesByType("resource").map((r) => r.name).filter((url) => !url.startsWith(location.origin))`))
		})
	}
}
