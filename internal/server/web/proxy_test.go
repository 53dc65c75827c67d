package web

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestFaultyProxyInABrowser follows a run through a proxy that ends each response after some seconds,
// and that for a while answers requests for pages with an empty 502, as Caddy does.
func TestFaultyProxyInABrowser(t *testing.T) {
	b := newBrowser(t)
	done := filepath.Join(t.TempDir(), "done")
	once, err := url.Parse(startUp(t, `jobs: [{name: talk, command: "echo first; until [ -e `+done+` ]; do sleep 0.1; done; echo last"}]`))
	require.NoError(t, err)
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: once.Scheme, Host: once.Host})
	var failing atomic.Bool
	var streams, refused atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if filepath.Base(r.URL.Path) == "follow" {
			streams.Add(1)
		}
		if failing.Load() && r.Header.Get("Hx-Request") != "" {
			refused.Add(1)
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), 4*time.Second)
		defer cancel()
		forward.ServeHTTP(w, r.WithContext(ctx))
	}))
	t.Cleanup(proxy.Close)

	p := b.open(t, proxy.URL, looks()[0])
	t.Cleanup(func() { p.forgive(proxy.URL) })
	p.to(once.RequestURI())
	p.waitFor("#health.ok")
	p.to("/jobs/talk")
	p.click("button[value=run]")
	p.until(`document.querySelector("#log")?.innerText.includes("first")`)
	site.Await(t, patience, "a second connection", func() bool { return streams.Load() > 1 })

	failing.Store(true)
	require.NoError(t, os.WriteFile(done, nil, 0o600))
	p.until(`document.querySelector("#log")?.innerText.includes("last")`)
	site.Await(t, patience, "a repeated request for the page", func() bool { return refused.Load() > 2 })
	failing.Store(false)
	p.until(`document.querySelector("#state").innerText === "succeeded"`)

	p.to("/jobs/talk")
	failing.Store(true)
	p.click("button[value=pause]")
	p.until(`document.querySelector("#toast [role=alert]")?.innerText.includes("whether the change was made")`)
}
