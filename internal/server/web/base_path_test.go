package web

import (
	"cmp"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
	"golang.org/x/net/html"

	"github.com/belfry-cron/belfry/internal/server/api"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/basepath"
	"github.com/belfry-cron/belfry/internal/server/web/site"
)

const mountedAt = "/tools/cron"

// proxied starts a reverse proxy that fails the test on a request outside mountedAt. It
// returns the proxy, not yet started, and the key of one-time URLs.
func proxied(t *testing.T, pages *Site, encrypted, strip bool) (*httptest.Server, []byte) {
	t.Helper()
	who, key, log := root(), make([]byte, 32), slog.New(slog.DiscardHandler)
	var ticks atomic.Int64 // a second for each look at the clock, so that no rate is limited
	now := func() time.Time { return time.Now().Add(time.Duration(ticks.Add(1)) * time.Second) }
	gate, err := auth.New(auth.Options{Key: key, Local: &who, Encrypted: encrypted, UnderPath: true, Now: now, Log: log})
	require.NoError(t, err)
	programs, err := api.New(api.Options{BasePath: mountedAt, Log: log})
	require.NoError(t, err)
	pages.env.Auth = gate
	mux := http.NewServeMux()
	mux.Handle(api.Prefix+"/", programs)
	mux.Handle("/", pages)
	server := httptest.NewServer(basepath.Mount(mountedAt, gate.Wrap(mux)))
	t.Cleanup(server.Close)
	target, err := url.Parse(server.URL)
	require.NoError(t, err)
	var forward http.Handler = httputil.NewSingleHostReverseProxy(target)
	if strip {
		forward = http.StripPrefix(mountedAt, forward)
	}
	proxy := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/favicon.ico" && !strings.HasPrefix(r.URL.Path+"/", mountedAt+"/") { // browsers guess the icon's
			t.Errorf("a request for %s, which is outside the path", r.URL)
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	return proxy, key
}

// crawler follows the addresses in responses and requires them to be below mountedAt.
type crawler struct {
	t      *testing.T
	client *http.Client
	origin string
	queue  []string
	seen   map[string]bool // addresses without their variable parts
	routes map[string]bool // the patterns that were visited
	pages  *Site
}

// route returns the request that the pages get for an address, and its pattern.
func (c *crawler) route(method, address string) (*http.Request, string) {
	r := httptest.NewRequest(method, cmp.Or(strings.TrimPrefix(address, mountedAt), "/"), nil)
	_, pattern := c.pages.mux.Handler(r)
	return r, pattern
}

// add checks an address, and queues it if it is the first of its kind.
func (c *crawler) add(method, address, where string) {
	c.t.Helper()
	require.True(c.t, strings.HasPrefix(address, mountedAt+"/"), "%s leads to %s", where, address)
	require.NotContains(c.t, address[1:], mountedAt, "%s has the path twice", where)
	r, pattern := c.route(method, address)
	kind := r.URL.Path
	if strings.Contains(pattern, "{") && !strings.Contains(pattern, auth.StaticPrefix) {
		kind = pattern
	}
	if kind = method + kind + strings.Join(slices.Sorted(maps.Keys(r.URL.Query())), ","); !c.seen[kind] && method == http.MethodGet {
		c.seen[kind], c.queue = true, append(c.queue, address)
	}
}

// visit sends a request and checks the response. It reads no stream beyond the header.
func (c *crawler) visit(method, address string, form url.Values, header http.Header) (*http.Response, string) {
	c.t.Helper()
	r, err := http.NewRequestWithContext(c.t.Context(), method, c.origin+address, strings.NewReader(form.Encode()))
	require.NoError(c.t, err)
	r.Header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Accept": {"text/html"}}
	maps.Copy(r.Header, header)
	answer, err := c.client.Do(r)
	require.NoError(c.t, err)
	defer func() { _ = answer.Body.Close() }()
	_, pattern := c.route(method, address)
	c.routes[pattern] = true
	for name, values := range answer.Header {
		if strings.HasPrefix(values[0], "/") {
			c.add(http.MethodGet, values[0], address+": "+name)
		}
	}
	for _, cookie := range answer.Cookies() {
		require.Equal(c.t, mountedAt+"/", cookie.Path, cookie.Name)
		require.NotContains(c.t, cookie.Name, "__Host-", "browsers drop it unless its path is /")
	}
	kind := answer.Header.Get("Content-Type")
	if kind == "text/event-stream" {
		return answer, ""
	}
	body, err := io.ReadAll(answer.Body)
	require.NoError(c.t, err)
	if strings.HasPrefix(kind, "text/html") {
		c.read(address, string(body))
	} else if !strings.Contains(address, "htmx") {
		require.Empty(c.t, regexp.MustCompile("(url|fetch|assign|EventSource)\\([\"'`]?/|path=/").FindString(string(body)), address)
	}
	return answer, string(body)
}

// read takes every attribute that begins with a slash for an address, except the values of
// fields, which only the server reads.
func (c *crawler) read(address, page string) {
	c.t.Helper()
	root, err := html.Parse(strings.NewReader(page))
	require.NoError(c.t, err)
	for n := range root.Descendants() {
		for _, a := range n.Attr {
			method := http.MethodGet
			if a.Key == "hx-post" || a.Key == "action" && attr(n, "method") == "post" {
				method = http.MethodPost
			}
			if a.Key != "value" && a.Val != address && strings.HasPrefix(a.Val, "/") {
				c.add(method, a.Val, address+": <"+n.Data+" "+a.Key+">")
			}
		}
	}
}

// TestPagesStayUnderPath crawls the pages behind a proxy that passes the path on, and behind
// one that removes it.
func TestPagesStayUnderPath(t *testing.T) {
	l := newLive(t)
	running := l.start(t, "shop/stock")
	h := as(root(), l.site)
	confirm := attr(post(t, h, "/ask/repair/etl/partners", nil).one("[name=confirm]"), "value")
	repair := post(t, h, "/ask/repair/etl/partners", url.Values{"confirm": {confirm}}).header.Get("Location")
	for name, strip := range map[string]bool{"passed on": false, "removed": true} {
		t.Run(name, func(t *testing.T) {
			pages := l.site
			proxy, key := proxied(t, pages, true, strip)
			proxy.StartTLS()
			c := &crawler{t: t, client: proxy.Client(), origin: proxy.URL, seen: map[string]bool{}, routes: map[string]bool{}, pages: pages}
			c.client.Jar, _ = cookiejar.New(nil)
			c.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
			htmx := http.Header{site.HtmxRequest: {"true"}}
			redirects := func(to, method, address string, form url.Values, header http.Header) {
				answer, _ := c.visit(method, mountedAt+address, form, header)
				require.Equal(t, mountedAt+to, answer.Header.Get("Location")+answer.Header.Get("Hx-Redirect"), address)
			}
			if !strip {
				redirects("/", http.MethodGet, "", nil, nil)
			}
			redirects("/login?next=%2Fjobs", http.MethodGet, "/jobs", nil, nil)
			redirects("/login?next=%2Fjobs", http.MethodGet, "/jobs", nil, htmx)
			c.visit(http.MethodGet, mountedAt+auth.OneTimePath, nil, nil) // the page of a refusal
			redirects("/", http.MethodGet, auth.OneTimeURL("", key, time.Now().Add(time.Minute)), nil, nil)
			pause := url.Values{"action": {"pause"}, "job": {"crm/sync"}, "next": {"/jobs"}}
			redirects("/jobs", http.MethodPost, "/act", pause, nil)
			redirects("/jobs", http.MethodPost, "/act", pause, htmx)
			pause.Add("job", "dwh/vacuum")
			c.visit(http.MethodPost, mountedAt+"/act", pause, nil) // the question
			for _, path := range append(screens(l.town), "/find?q=crm", "/labels", "/favicon.ico", "/runs/"+string(running), repair) {
				c.visit(http.MethodGet, mountedAt+path, nil, nil)
			}
			for ; len(c.queue) > 0; c.queue = c.queue[1:] {
				answer, _ := c.visit(http.MethodGet, c.queue[0], nil, nil)
				require.Less(t, answer.StatusCode, http.StatusBadRequest, c.queue[0])
			}
			for _, pattern := range pages.Patterns() {
				require.True(t, c.routes[pattern] || strings.HasPrefix(pattern, "POST"), "no page leads to %s; add it to screens", pattern)
			}
			_, document := c.visit(http.MethodGet, mountedAt+api.Prefix+"/openapi.json", nil, nil)
			require.Contains(t, document, `"servers":[{"url":"`+mountedAt+api.Prefix+`"}]`)
			redirects("/login", http.MethodPost, "/logout", nil, nil)
			redirects("/login?next=%2F", http.MethodGet, "/", nil, nil)
		})
	}
}

// TestUnderPathInABrowser covers the addresses that the script makes.
func TestUnderPathInABrowser(t *testing.T) {
	b := newBrowser(t)
	proxy, key := proxied(t, village(t, time.Now()).site(Options{}), false, false)
	proxy.Start()
	p := b.open(t, "", looks()[0])
	p.to(auth.OneTimeURL(proxy.URL+mountedAt, key, time.Now().Add(time.Minute)))
	at := func(path string) {
		p.until(`location.pathname === "` + mountedAt + path + `" && document.readyState === "complete"`)
	}
	at("/")
	p.key("g")
	p.key("r")
	at("/runs")
	p.click("#open-palette")
	p.click("#option-1")
	at("/jobs")
	p.click("#open-palette")
	p.do(chromedp.SendKeys(chromedp.CSS("#palette-text"), "crm/sy"))
	p.click(`#palette-list [data-href$="crm/sync"]`)
	at("/jobs/crm/sync")
}
