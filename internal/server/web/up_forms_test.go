package web

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/html"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/host"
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

// formOf returns the address, the hidden fields and the ticked boxes of a form.
func formOf(form *html.Node) (action string, fields url.Values) {
	fields = url.Values{}
	for n := range form.Descendants() {
		ticked := slices.ContainsFunc(n.Attr, func(a html.Attribute) bool { return a.Key == "checked" })
		hidden := n.Data == "input" && attr(n, "type") == "hidden"
		if hidden || ticked {
			fields.Add(attr(n, "name"), attr(n, "value"))
		}
	}
	return attr(form, "action"), fields
}

func TestTimerForms(t *testing.T) {
	t.Parallel()
	u := newUpPages(t, `jobs: [{name: plain, command: "true"}, {name: expire, command: "true", timers: {}, params: {count: {type: integer}}}]`)
	site.Await(t, patience, "both jobs", func() bool {
		return len(u.get("/jobs").all("td.name")) == 2 && len(u.get("/").all(".health.ok")) == 1
	})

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

func TestTokenForms(t *testing.T) {
	t.Parallel()
	u := newUpPages(t, "jobs: []")
	form := url.Values{"name": {"deploy"}, "role": {"editor"}, "clusters": {"web, db"}, "labels": {"team=data"}, "expires": {"soon"}}
	wrong := u.post("/tokens", form)
	require.Equal(t, http.StatusUnprocessableEntity, wrong.status)
	require.Contains(t, words(wrong.one("[role=alert]")), `"soon" is not a duration`)
	require.Equal(t, "editor", words(wrong.one("option[selected]")))

	require.Contains(t, words(u.post("/tokens", url.Values{"name": {"x"}, "role": {"viewer"}, "clusters": {"Bad Name!"}, "expires": {"1d"}}).one("#mistake-clusters")), "not a valid cluster name")

	form.Set("expires", "30d")
	form.Set("seen", attr(wrong.one("input[name=seen]"), "value"))
	made := u.post("/tokens", form)
	require.Equal(t, made.text, u.post("/tokens", form).text, "a second click shows the same token")
	form.Set("expires", "31d") // to this server it is another form, as a repetition is to a second server
	require.Contains(t, words(u.post("/tokens", form).one("#mistake-name")), "You have already created")
	require.Equal(t, "no-store", made.header.Get("Cache-Control"))
	secret := words(made.one("#secret"))
	id, ok := access.IDOf(secret)
	require.True(t, ok, secret)
	list := u.get("/tokens")
	require.NotContains(t, list.text, secret)
	require.Regexp(t, `editor of web, db with team=data not recorded .* in (29 d 23 h|30 d)`, words(list.one("#token-"+id)))

	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	user := &upPages{t: t, base: u.base, client: &http.Client{Jar: jar}}
	require.Contains(t, words(user.post("/login", url.Values{"token": {secret}}).one("#who")), "token:deploy")
	site.Await(t, patience, "the last use", func() bool { return !strings.Contains(u.get("/tokens").text, "not recorded") })

	asked := u.post("/tokens/revoke", url.Values{"token": {id}})
	require.Equal(t, http.StatusOK, user.get("/api/v1/jobs").status, "nothing is revoked before the answer")
	require.Empty(t, u.agree(asked).all("#token-"+id))
	require.Equal(t, http.StatusUnauthorized, user.get("/api/v1/jobs").status)
	require.Regexp(t, "via web.* revoked a token .*via web.* created a token", words(u.await("/audit", "revoked a token").one("tbody")))
}

func TestTokenIsRotatedInTheBrowser(t *testing.T) {
	t.Parallel()
	u := newUpPages(t, "jobs: []")
	old := words(u.post("/tokens", url.Values{"name": {"deploy"}, "role": {"viewer"}, "expires": {"30d"}}).one("#secret"))
	id, _ := access.IDOf(old)
	asked := u.post("/tokens/rotate", url.Values{"token": {id}})
	require.Equal(t, http.StatusUnprocessableEntity, u.post("/tokens/rotate", url.Values{"token": {id}, "grace": {""}}).status)
	require.NotContains(t, words(u.get("/tokens").one("#token-"+id)), "rotated", "nothing is rotated before the answer")

	action, fields := formOf(asked.one("#confirm"))
	fields.Set("grace", "24h")
	rotated := u.post(action, fields)
	require.Equal(t, "no-store", rotated.header.Get("Cache-Control"))
	next, ok := access.IDOf(words(rotated.one("#secret")))
	require.True(t, ok)
	list := u.get("/tokens")
	require.Regexp(t, `rotated .* in (23 h|1 d|24 h)`, words(list.one("#token-"+id)))
	require.Contains(t, words(list.one("#token-"+next)), "Rotate…")
}

func TestHostForms(t *testing.T) {
	t.Parallel()
	u := newUpPages(t, "jobs: []", "--hosts-listen", "127.0.0.1:0")
	form := url.Values{"host": {"web 1"}, "cluster": {"web"}, "labels": {"role=web"}, "expires": {"10d"}}
	require.Contains(t, words(u.post("/hosts", form).one("[role=alert]")), "is not a valid host name")

	joinFile := func(page fetched) host.File {
		f, err := host.ParseFile([]byte(page.one("#secret").FirstChild.Data))
		require.NoError(t, err)
		return f
	}
	form.Set("host", "web1")
	first := joinFile(u.post("/hosts", form))
	require.Equal(t, []string{"web1", "web", "web"}, []string{first.Name, first.Cluster, first.Labels["role"]})
	require.Contains(t, words(u.get("/hosts").one("#host-web1")), "the join file of host web1 expires at")
	require.Regexp(t, `^web1 down web .* in 36[45] d`, words(u.post("/hosts/renew", url.Values{"host": {"web1"}}).one("#host-web1")))

	require.Contains(t, words(u.post("/hosts", form).one("#confirm")), "--replace --grace 24h")
	afterNo := u.get(attr(u.post("/hosts", form).one("[data-close]"), "href"))
	require.Equal(t, "role=web", attr(afterNo.one("input[placeholder=role=web]"), "value"))

	form.Set("expires", "1000d")
	u.agree(u.post("/hosts", form))
	newFile := u.post("/hosts", url.Values{"host": {"web1"}})
	second := joinFile(u.agree(newFile))
	require.Equal(t, first.Labels, second.Labels)
	require.NotEqual(t, first.Key, second.Key)
	require.Equal(t, second.Key, joinFile(u.agree(newFile)).Key, "a repeated form gets the same file")
	require.Regexp(t, `in (999|1000) d`, words(u.post("/hosts/renew", url.Values{"host": {"web1"}}).one("#host-web1")))
	newFile = u.post("/hosts", url.Values{"host": {"web1"}})

	asked := u.post("/hosts/remove", url.Values{"host": {"web1"}})
	require.Contains(t, words(asked.one("#confirm")), "This is the last host of web.")
	require.Len(t, u.get("/hosts").all("#host-web1"), 1, "nothing is removed before the answer")
	require.Empty(t, u.agree(asked).all("#host-web1"))
	require.Contains(t, words(u.agree(asked).one("#toast")), `there is no host "web1"`)
	require.Contains(t, words(u.agree(newFile).one("#toast")), "host web1 was removed")
	require.Regexp(t, "via web.* removed host web1 .*made a new join file for host web1 .*renewed host web1 .*added host web1", words(u.await("/audit?subject=web1", "removed host").one("tbody")))
	require.Empty(t, u.get("/audit?subject=web2").all("tbody"))
}

func TestOnlyAdminsManageTokensAndHosts(t *testing.T) {
	t.Parallel()
	l := liveOf(t, newTown(t, time.Now().UTC()))
	form := url.Values{"name": {"x"}, "role": {"admin"}, "expires": {"never"}, "host": {"x"}, "cluster": {"x"}, "confirm": {"1"}}
	for _, who := range []access.Principal{
		{Name: "editor", Role: access.Editor},
		{Name: "scoped", Role: access.Admin, Scope: access.Scope{Clusters: []string{"x"}}},
	} {
		h := as(who, l.site)
		for _, path := range []string{"/tokens", "/hosts"} {
			require.Equal(t, http.StatusForbidden, get(t, h, path).status, path)
			require.Empty(t, get(t, h, "/").all("a[href="+path+"]"))
		}
		for _, path := range []string{"/tokens", "/tokens/rotate", "/tokens/revoke", "/hosts", "/hosts/renew", "/hosts/remove"} {
			require.Equal(t, http.StatusForbidden, post(t, h, path, form).status, path)
		}
	}
	onKafka := post(t, as(root(), l.site), "/hosts", form)
	require.Equal(t, http.StatusUnprocessableEntity, onKafka.status)
	require.Contains(t, words(onKafka.one("#no-form")), "With an external Kafka, use belfry host add")
}

func TestAutomaticPauseAndRequeueAreShown(t *testing.T) {
	t.Parallel()
	u := newUpPages(t, `jobs: [{name: broken, pause_after_failures: 1, command: "echo 'error: no route' >&2; seq 30000; exit 1"}]`)
	u.await("/", "fine")
	u.post("/act", url.Values{"action": {"run"}, "job": {"broken"}})
	require.Contains(t, words(u.await("/audit?job=broken", "paused after failed runs").one("tbody")), "belfry automatically")

	found := u.await("/runs?text=no+route", "no route")
	requeue := url.Values{"action": {"requeue-dead"}, "run": {attr(found.one("button[form=do-requeue-dead]"), "value")}}
	require.Contains(t, words(u.post("/act", url.Values{"action": {"discard"}, "run": requeue["run"]}).one("#confirm")), "broken, due ")
	u.post("/act", requeue)
	for _, button := range u.await("/runs?job=broken", "requeued;").all("button[form=do-requeue-dead]") {
		require.NotEqual(t, requeue.Get("run"), attr(button, "value"))
	}
	require.Equal(t, 1, strings.Count(u.get("/audit").text, "paused after failed runs"))
}
