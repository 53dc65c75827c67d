package login

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// browser is a headless Chromium with cookies of its own.
type browser struct {
	t   *testing.T
	ctx context.Context
}

// login starts a browser, in which a user opens a page and logs in at Keycloak.
func (w *world) login(t *testing.T, user, page string) *browser {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox, chromedp.DisableGPU, chromedp.IgnoreCertErrors,
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true))
	allocator, end := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(end)
	ctx, closeTab := chromedp.NewContext(allocator, chromedp.WithErrorf(func(string, ...any) {})) // it reports each event that is newer than itself
	t.Cleanup(closeTab)
	require.NoError(t, chromedp.Do(ctx))
	b := &browser{t, ctx}
	b.open(w.url + page)
	b.click(`a[href*="/login/oidc"]`)
	b.until(`document.querySelector("#password") && document.readyState === "complete"`)
	require.NoError(t, b.do(chromedp.SendKeys(chromedp.CSS("#username"), user), chromedp.SendKeys(chromedp.CSS("#password"), "made-up")))
	b.click("#kc-login")
	b.until(`location.protocol === "https:" && document.readyState === "complete"`)
	return b
}

func (b *browser) run[T any](action chromedp.Action[T]) (T, error) {
	limited, cancel := context.WithTimeout(b.ctx, 2*time.Minute)
	defer cancel()
	return chromedp.Run(limited, action)
}

func (b *browser) do(actions ...chromedp.Action[chromedp.Void]) error {
	_, err := b.run(chromedp.Steps(actions...))
	return err
}

func (b *browser) open(url string) {
	b.t.Helper()
	require.NoError(b.t, b.do(chromedp.Navigate(url)))
}

// click also reaches what is in a closed menu.
func (b *browser) click(selector string) {
	b.t.Helper()
	element := "document.querySelector(" + strconv.Quote(selector) + ")"
	b.until(element + ` && document.readyState === "complete"`)
	require.NoError(b.t, b.do(chromedp.Evaluate[chromedp.Void](element+".click()")))
}

// is evaluates a condition. It is false while the browser is between two pages.
func (b *browser) is(condition string) bool {
	is, err := b.run(chromedp.Evaluate[bool]("Boolean(" + condition + ")"))
	return err == nil && is
}

func (b *browser) until(condition string) {
	b.t.Helper()
	defer func() {
		if b.t.Failed() {
			page, _ := b.run(chromedp.Evaluate[string](`location.href + "\n" + document.body.innerText`))
			b.t.Logf("%.2000s", page)
		}
	}()
	site.Await(b.t, 2*time.Minute, condition, func() bool { return b.is(condition) })
}

// sees waits until an element contains a text.
func (b *browser) sees(selector, text string) {
	b.t.Helper()
	b.until("document.querySelector(" + strconv.Quote(selector) + ")?.textContent.includes(" + strconv.Quote(text) + ")")
}
