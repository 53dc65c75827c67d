package web

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/html"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// upPages sends requests to the pages of a "belfry up", as a browser without scripts does.
type upPages struct {
	t      *testing.T
	base   string
	client *http.Client
}

func newUpPages(t *testing.T, jobs string, flags ...string) *upPages {
	t.Helper()
	once, err := url.Parse(startUp(t, jobs, flags...))
	require.NoError(t, err)
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	u := &upPages{t: t, base: "http://" + once.Host, client: &http.Client{Jar: jar}}
	u.get(once.RequestURI())
	return u
}

func (u *upPages) get(path string) fetched { return u.send(http.MethodGet, path, nil) }

func (u *upPages) post(path string, form url.Values) fetched {
	return u.send(http.MethodPost, path, form)
}

// send returns the page at the end of the redirects.
func (u *upPages) send(method, path string, form url.Values) fetched {
	u.t.Helper()
	r, err := http.NewRequestWithContext(u.t.Context(), method, u.base+path, strings.NewReader(form.Encode()))
	require.NoError(u.t, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	answer, err := u.client.Do(r)
	require.NoError(u.t, err)
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(answer.Body)
	require.NoError(u.t, err)
	root, err := html.Parse(strings.NewReader(string(body)))
	require.NoError(u.t, err)
	return fetched{t: u.t, status: answer.StatusCode, header: answer.Header, text: string(body), root: root}
}

// await returns the page once it contains the text.
func (u *upPages) await(path, text string) (page fetched) {
	u.t.Helper()
	site.Await(u.t, patience, text+" on "+path, func() bool {
		page = u.get(path)
		return strings.Contains(words(page.root), text)
	})
	return page
}

// agree answers a question with yes.
func (u *upPages) agree(asked fetched) fetched {
	u.t.Helper()
	return u.post(formOf(asked.one("#confirm")))
}

// formOf returns the address and the hidden fields of a form.
func formOf(form *html.Node) (action string, fields url.Values) {
	fields = url.Values{}
	for n := range form.Descendants() {
		if n.Data == "input" && attr(n, "type") == "hidden" {
			fields.Add(attr(n, "name"), attr(n, "value"))
		}
	}
	return attr(form, "action"), fields
}

func TestTimerForms(t *testing.T) {
	t.Parallel()
	u := newUpPages(t, `jobs: [{name: plain, command: "true"}, {name: expire, command: "true", timers: {}, params: {count: {type: integer}}}]`)
	u.await("/", "All 2 jobs are fine")

	wrong := u.post("/ask/timer/plain", url.Values{"at": {"someday"}})
	require.Equal(t, http.StatusUnprocessableEntity, wrong.status)
	require.Contains(t, words(wrong.one("[role=alert]")), `"someday" is not a time`)
	require.Equal(t, "someday", attr(wrong.one("[name=at]"), "value"))

	u.post("/ask/timer/plain", url.Values{"at": {"in 2h"}})
	require.Regexp(t, `^at-\w+ pending .*in (1 h 59 min|2 h)`, words(u.await("/timers/plain", "pending").one("tbody")))
	require.Empty(t, u.get("/timers/plain").all("#timer-link"), "the job takes no timers with keys")
	u.await("/audit?job=plain", "started a run")

	form := url.Values{"key": {"order-17"}, "at": {"tomorrow 06:00"}, "param.count": {"many"}}
	require.Equal(t, http.StatusUnprocessableEntity, u.post("/ask/timer/expire", form).status)
	form.Set("param.count", "3")
	u.post("/ask/timer/expire", form)
	require.Regexp(t, `^order-17 count=3 pending .*06:00`, words(u.await("/timers/expire", "order-17 count").one("tbody")))

	asked := u.post("/timers/expire", url.Values{"cancel": {"order-17"}})
	require.Len(t, u.get("/timers/expire").all("[name=cancel]"), 1, "nothing is cancelled before the answer")
	require.Equal(t, "Cancelled timer order-17.", words(u.agree(asked).one("#toast")))
	u.await("/timers/expire", "No timers")
	unknown := u.agree(u.post("/timers/expire", url.Values{"cancel": {"other"}}))
	require.Contains(t, words(unknown.one("#toast")), `expire has no timer "other"`)
}
