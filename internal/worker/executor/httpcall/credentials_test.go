package httpcall

import (
	"crypto/tls"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/egress"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/test/harness/kafkaauth"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func withOAuth(address string, p *kafkaauth.Provider, secret string) executor.Attempt {
	a := get(address)
	a.HTTP.OAuth = &job.OAuth{TokenURL: p.TokenURL, ClientID: kafkaauth.ClientID, ClientSecret: "s", Scopes: []string{kafkaauth.Scope}}
	a.SecretValues = map[string]string{job.OAuthSecret: secret}
	return a
}

func TestTokensAreCachedAndMasked(t *testing.T) {
	e, p := local(t), kafkaauth.NewProvider(t, "jobs", time.Hour)
	echo := serve(t, func(w http.ResponseWriter, r *http.Request) { answers(200, r.Header.Get("Authorization"))(w, r) })
	for range 3 {
		require.Equal(t, "HTTP 200 OK\nBearer ***\n", do(t.Context(), e, withOAuth(echo.URL, p, kafkaauth.ClientSecret)).stdout)
	}
	require.EqualValues(t, 1, p.Issued.Load())

	wrong := do(t.Context(), e, withOAuth(echo.URL, p, "hush"))
	require.Equal(t, run.StateFailed, wrong.State)
	require.Contains(t, wrong.StartFailure, "invalid_client")
	require.NotContains(t, wrong.StartFailure, "hush")

	revoked := do(t.Context(), e, withOAuth(serve(t, answers(401, "")).URL, p, kafkaauth.ClientSecret))
	require.False(t, revoked.Permanent)
	do(t.Context(), e, withOAuth(echo.URL, p, kafkaauth.ClientSecret))
	require.EqualValues(t, 2, p.Issued.Load())
}

func TestAddressRulesHoldForTokensAndBehindAProxy(t *testing.T) {
	p, target, proxyServer := kafkaauth.NewProvider(t, "jobs", time.Hour), serve(t, answers(200, "")), serve(t, answers(200, ""))
	proxy, err := egress.ParseProxy(proxyServer.URL, nil)
	require.NoError(t, err)
	for _, settings := range []executor.Settings{{}, {CallProxy: proxy}} {
		e := open(t, executor.Host{Settings: settings, Policy: &policy.Policy{Addresses: []string{}}})
		require.Contains(t, do(t.Context(), e, get(target.URL)).StartFailure, "is not allowed")
		require.Regexp(t, "token_url: .*is not allowed", do(t.Context(), e, withOAuth(target.URL, p, kafkaauth.ClientSecret)).StartFailure)
	}
	require.Zero(t, proxyServer.requests.Load())
	require.Zero(t, p.Issued.Load())
}

func TestRefusalOfAProxyIsNoUnknownOutcome(t *testing.T) {
	target := serve(t, answers(200, "")).Listener.Addr().String()
	for address, status := range map[string]int{"https://" + target: 504, "http://" + target: 407} {
		proxy, err := egress.ParseProxy(serve(t, answers(status, "")).URL, nil)
		require.NoError(t, err)
		r := do(t.Context(), open(t, executor.Host{Up: true, Settings: executor.Settings{CallProxy: proxy}}), get(address))
		require.Equal(t, run.StateFailed, r.State)
		require.Contains(t, r.StartFailure, "the proxy answered with "+statusOf(status))
	}
}

func TestRefusalOfAProxyIsNotBlamedOnTheProvider(t *testing.T) {
	p, target := kafkaauth.NewProvider(t, "jobs", time.Hour), serve(t, answers(200, ""))
	proxy, err := egress.ParseProxy(serve(t, answers(407, "")).URL, nil)
	require.NoError(t, err)
	e := open(t, executor.Host{Up: true, Settings: executor.Settings{CallProxy: proxy}})
	r := do(t.Context(), e, withOAuth(target.URL, p, kafkaauth.ClientSecret))
	require.Contains(t, r.StartFailure, "token_url: the proxy answered with "+statusOf(407))
}

func TestClientCertificateServesOnlyItsJob(t *testing.T) {
	trusted, roots := site.ClientCertificate(t)
	unknown, _ := site.ClientCertificate(t)
	s := unstarted(t, answers(200, ""))
	s.TLS = &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: roots}
	s.StartTLS()
	e := open(t, executor.Host{Up: true, Settings: executor.Settings{CallRoots: s.roots}})
	with := func(certificate string) executor.Attempt {
		a := get(s.URL)
		a.HTTP.ClientCert, a.SecretValues = "c", map[string]string{job.ClientCertSecret: certificate}
		return a
	}
	require.Equal(t, run.StateSucceeded, do(t.Context(), e, with(trusted)).State)
	for _, a := range []executor.Attempt{get(s.URL), with(unknown), with("no PEM")} {
		r := do(t.Context(), e, a)
		require.Equal(t, run.StateFailed, r.State, r.stderr)
		require.NotEmpty(t, r.StartFailure)
	}
	require.EqualValues(t, 1, s.requests.Load())
}

func TestPlaceholders(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, r *http.Request) { answers(200, r.RequestURI)(w, r) })
	call := func(on bool, value string) ended {
		a := get(s.URL + "/ü/{params.id}")
		a.HTTP.Placeholders, a.HTTP.Headers = on, map[string]string{"X-Id": "{params.id}"}
		a.ParamValues = map[string]string{"id": value}
		return do(t.Context(), local(t), a)
	}
	require.Contains(t, call(false, "1").stdout, "/%C3%BC/%7Bparams.id%7D\n")
	require.Contains(t, call(true, "a/b?c").stdout, "/%C3%BC/a%2Fb%3Fc\n")
	for _, value := range []string{"..", "1\r\nX-Other: 2"} {
		require.True(t, call(true, value).Permanent, value)
	}
	require.EqualValues(t, 2, s.requests.Load())
}

func TestARetryWaitsAsLongAsTheProviderAsks(t *testing.T) {
	busy := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "40")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	call := withOAuth(busy.URL, kafkaauth.NewProvider(t, "jobs", time.Hour), kafkaauth.ClientSecret)
	call.HTTP.OAuth.TokenURL = busy.URL
	require.Equal(t, 40*time.Second, do(t.Context(), local(t), call).RetryAfter)
}

func TestAForbiddenTokenIsReplacedSoon(t *testing.T) {
	e, p := local(t), kafkaauth.NewProvider(t, "jobs", time.Hour)
	a := withOAuth(serve(t, answers(403, "")).URL, p, kafkaauth.ClientSecret)
	require.True(t, do(t.Context(), e, a).Permanent)
	require.Equal(t, 5*time.Second, e.tokens.KeptFor(tokenKey(&a)))
}

func TestTheErrorIsThatOfTheLoginWhichTheProviderTakes(t *testing.T) {
	type answer struct {
		status int
		code   string
	}
	noLogin, wrongScope := answer{401, "invalid_client"}, answer{400, "invalid_scope"}
	for _, c := range []struct {
		basic, form answer
		want        string
	}{
		{wrongScope, noLogin, "check scopes"},
		{noLogin, wrongScope, "check scopes"},
		{answer{403, "access_denied"}, noLogin, "check scopes"},
		{answer{429, ""}, noLogin, "HTTP 429"},
		{answer{400, "invalid_request"}, noLogin, "check client_id and client_secret"},
		{noLogin, noLogin, "check client_id and client_secret"},
	} {
		provider := serve(t, func(w http.ResponseWriter, r *http.Request) {
			a := c.form
			if r.Header.Get("Authorization") != "" {
				a = c.basic
			}
			answers(a.status, `{"error": "`+a.code+`"}`, "Content-Type", "application/json")(w, r)
		})
		call := withOAuth(provider.URL, &kafkaauth.Provider{TokenURL: provider.URL}, "hush")
		require.Contains(t, do(t.Context(), local(t), call).StartFailure, c.want, c)
	}
}

func TestTheLoginOfTheProxyIsMaskedInStartFailures(t *testing.T) {
	malformed := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		_, _ = conn.Write([]byte("HTTP/1.1 407 No\r\nbad login hunter2\r\n\r\n"))
		_ = conn.Close()
	})
	proxy, err := egress.ParseProxy(strings.Replace(malformed.URL, "//", "//worker:hunter2@", 1), nil)
	require.NoError(t, err)
	e := open(t, executor.Host{Up: true, Settings: executor.Settings{CallProxy: proxy}})
	r := do(t.Context(), e, get(strings.Replace(malformed.URL, "http:", "https:", 1)))
	require.Contains(t, r.StartFailure, "bad login ***")
}

func TestTheLoginOfTheProxyIsMasked(t *testing.T) {
	quoting := serve(t, func(w http.ResponseWriter, r *http.Request) {
		answers(503, r.Header.Get("Proxy-Authorization")+" for worker:hunter@2")(w, r)
	})
	proxy, err := egress.ParseProxy(strings.Replace(quoting.URL, "//", "//worker:hunter%402@", 1), nil)
	require.NoError(t, err)
	r := do(t.Context(), open(t, executor.Host{Up: true, Settings: executor.Settings{CallProxy: proxy}}), get(quoting.URL))
	require.Equal(t, "HTTP 503 Service Unavailable\nBasic *** for worker:***\n", r.stdout)
	require.Equal(t, "Basic *** for worker:***\n", r.stderr)
}
