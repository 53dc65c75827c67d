package notify

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/egress"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// TestCheckAddress checks that other addresses must be
// allowed.
func TestCheckAddress(t *testing.T) {
	s := newSender(Settings{Allowed: egress.List{Networks: []netip.Prefix{netip.MustParsePrefix("10.1.0.0/16")}}}, time.Second)
	for _, at := range []string{
		"127.0.0.1", "127.9.9.9", "::1", "0.0.0.0", "::", "10.0.0.1", "172.16.0.1", "192.168.1.1", "169.254.169.254",
		"fe80::1", "fd00::1", "100.64.0.1", "224.0.0.1", "255.255.255.255", "64:ff9b::7f00:1", "2002:7f00:1::",
	} {
		require.Error(t, s.rule.Check("", net.JoinHostPort(at, "443")), at)
	}
	for _, at := range []string{"10.1.2.3", "93.184.216.34", "2606:2800:220:1:248:1893:25c8:1946"} {
		require.NoError(t, s.rule.Check("", net.JoinHostPort(at, "443")), at)
	}
}

// TestSenderRefusesPrivateAddress checks numeric addresses, names and
// redirects.
func TestSenderRefusesPrivateAddress(t *testing.T) {
	inner := newReceiver(t, status(200))
	outer := newReceiver(t, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, inner.URL, http.StatusTemporaryRedirect)
	})
	guarded := newSender(Settings{}, time.Second)
	target := inner.target(t, "hook", KindWebhook)
	err := guarded.send(t.Context(), &target, nil, []byte("{}"))
	require.ErrorContains(t, err, "127.0.0.1, because it is not a public address")
	require.EqualError(t, err, guarded.precheck(&target).Error())
	require.NotContains(t, err.Error(), "http://", "an address may be secret")
	target.URL.Host = "localhost:" + target.URL.Port()
	require.ErrorContains(t, guarded.send(t.Context(), &target, nil, []byte("{}")), "is not a public address")
	byName := newSender(Settings{Allowed: egress.List{Hosts: []string{"localhost"}}}, time.Second)
	require.NoError(t, byName.send(t.Context(), &target, nil, []byte("{}")))
	require.Len(t, inner.all(), 1)

	target = outer.target(t, "hook", KindWebhook)
	err = newSender(localSettings(), time.Second).send(t.Context(), &target, nil, []byte("{}"))
	require.ErrorContains(t, err, "redirects are not followed")
	require.Len(t, inner.all(), 1)
}

// outboxFor returns the outbox of a PagerDuty target that h serves.
func outboxFor(t *testing.T, h http.HandlerFunc) *outbox {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	s, err := Load(writeSettings(t, map[string]string{
		"targets.yaml": `{allow: [127.0.0.1], targets: {a: {kind: pagerduty, secret_file: key, url: "` + server.URL + `/hooks/hush0123456789abcdef"}}}`,
		"key":          "hush/key",
	}))
	require.NoError(t, err)
	return newService(Options{Settings: s}, fastTiming()).outbox["a"]
}

func TestRefusalWithRetryAfterPasses(t *testing.T) {
	o := outboxFor(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Retry-After", "7")
		http.Error(w, r.URL.Path+` hush\/key`, http.StatusBadRequest)
	})
	require.Equal(t, &sendError{message: "answered 400 Bad Request: *** ***", retryAfter: 7 * time.Second},
		o.send(t.Context(), []*item{{notice: failing("n")}}))
}

func TestRefusedIncidentDoesNotKeepOthersOpen(t *testing.T) {
	var requests atomic.Int32
	o := outboxFor(t, func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) == 1 {
			w.WriteHeader(http.StatusBadRequest)
		}
	})
	require.ErrorContains(t, o.send(t.Context(), []*item{{notice: run.Notice{When: job.WhenRecovered, Closes: []string{"a", "b"}}}}), "400")
	require.EqualValues(t, 2, requests.Load())
}

func TestTheLoginOfTheProxyIsMaskedOutsideTheBody(t *testing.T) {
	for name, response := range map[string]string{
		"status line":        "HTTP/1.1 403 denied:hunter2\r\n\r\n",
		"malformed response": "denied:hunter2\r\n\r\n",
		"malformed header":   "HTTP/1.1 407 No\r\n denied:hunter2\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			quoting := newReceiver(t, func(w http.ResponseWriter, _ *http.Request) {
				conn, _, err := http.NewResponseController(w).Hijack()
				if err != nil {
					t.Error(err)
					return
				}
				_, _ = conn.Write([]byte(response))
				_ = conn.Close()
			})
			proxy, err := egress.ParseProxy(strings.Replace(quoting.URL, "//", "//server:hunter2@", 1), nil)
			require.NoError(t, err)
			settings, target := localSettings(), quoting.target(t, "hook", KindWebhook)
			settings.Proxy = proxy
			err = newSender(settings, time.Minute).send(t.Context(), &target, nil, []byte("{}"))
			require.ErrorContains(t, err, "denied:***")
		})
	}
}

func TestRefusedLoginIsBlamedOnTheProxy(t *testing.T) {
	refusing := newReceiver(t, status(http.StatusProxyAuthRequired))
	proxy, err := egress.ParseProxy(refusing.URL, nil)
	require.NoError(t, err)
	settings, target := localSettings(), refusing.target(t, "hook", KindWebhook)
	settings.Proxy = proxy
	err = newSender(settings, time.Minute).send(t.Context(), &target, nil, []byte("{}"))
	require.EqualError(t, err, "the proxy answered with HTTP 407; check the user and the password in its URL")
}

func TestTheLoginOfTheProxyIsMasked(t *testing.T) {
	quoting := newReceiver(t, func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, r.Header.Get("Proxy-Authorization"), http.StatusServiceUnavailable)
	})
	proxy, err := egress.ParseProxy(strings.Replace(quoting.URL, "//", "//server:hunter2@", 1), nil)
	require.NoError(t, err)
	settings, target := localSettings(), quoting.target(t, "hook", KindWebhook)
	settings.Proxy = proxy
	err = newSender(settings, time.Minute).send(t.Context(), &target, nil, []byte("{}"))
	require.EqualError(t, err, "answered 503 Service Unavailable: Basic ***")
}
