package httpcall

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/test/harness/executors"
)

func open(t *testing.T, h executor.Host) *Executor {
	h.Registry = prometheus.NewRegistry()
	e, err := Open(t.Context(), h)
	require.NoError(t, err)
	return e.(*Executor)
}

func local(t *testing.T) *Executor { return open(t, executor.Host{Up: true}) }

// service is a server that counts its requests.
type service struct {
	*httptest.Server
	requests atomic.Int32
}

func unstarted(t *testing.T, h http.HandlerFunc) *service {
	s := &service{}
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.requests.Add(1)
		h(w, r)
	}))
	s.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, 0)
	t.Cleanup(s.Close)
	return s
}

func serve(t *testing.T, h http.HandlerFunc) *service {
	s := unstarted(t, h)
	s.Start()
	return s
}

// roots returns the certificate of a service that was started with TLS.
func (s *service) roots() *x509.CertPool {
	roots := x509.NewCertPool()
	roots.AddCert(s.Certificate())
	return roots
}

func answers(code int, body string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		for i := 0; i < len(header); i += 2 {
			w.Header().Set(header[i], header[i+1])
		}
		w.WriteHeader(code)
		_, _ = io.WriteString(w, body)
	}
}

func get(address string) executor.Attempt {
	return executor.Attempt{Action: job.Action{HTTP: &job.HTTP{URL: address}}}
}

type ended struct {
	run.Outcome
	stdout, stderr string
}

func do(ctx context.Context, e *Executor, a executor.Attempt) (r ended) {
	r.Outcome = e.Run(ctx, a, func(stream string, p []byte) {
		if stream == executor.Stdout {
			r.stdout += string(p)
		} else {
			r.stderr += string(p)
		}
	})
	return r
}

func TestExecutorSuite(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0") // a TLS handshake with it never ends
	require.NoError(t, err)
	t.Cleanup(func() { _ = silent.Close() })
	executors.Test(t, local(t), executors.Samples{
		Succeeds: get(serve(t, answers(200, "done")).URL),
		Fails:    get(serve(t, answers(500, "")).URL),
		Hangs:    get("https://" + silent.Addr().String()),
	})
}

func TestRequest(t *testing.T) {
	requests, bodies := make(chan *http.Request, 1), make(chan []byte, 1)
	s := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests <- r
		bodies <- body
	})
	const oldKey, newKey, other = "whsec_b2xkIGtleSBvZiB0aGUgdGVzdA==", "whsec_bmV3IGtleSBvZiB0aGUgdGVzdA==", "whsec_b3RoZXI="
	a := executor.Attempt{
		Action: job.Action{HTTP: &job.HTTP{
			Method: http.MethodPut, URL: s.URL + "/close?month=last", Body: `{"ü": 1}`, Sign: "billing/hook",
			Headers:       map[string]string{"x-team": "billing"},
			SecretHeaders: map[string]string{"Authorization": "billing/token"},
		}},
		SecretValues: map[string]string{"Authorization": "Bearer hush", job.SignSecret: oldKey + "\n" + newKey},
		Values:       run.Values{ParamValues: map[string]string{"region": "eu\r\nX-Forged: 1&a=ü", "dry_run": "true"}},
		Identity: executor.Identity{
			Job: "invoices", RunID: "run-1", Attempt: 2, Fence: 7, Cluster: "cluster-a", Due: time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC),
		},
	}
	require.Equal(t, run.StateSucceeded, do(t.Context(), local(t), a).State)
	r, body := <-requests, <-bodies
	require.Equal(t, "PUT /close?month=last "+a.HTTP.Body, fmt.Sprint(r.Method, " ", r.URL, " ", string(body)))
	for name, want := range map[string]string{
		"Belfry-Job": "invoices", "Belfry-Run-Id": "run-1", "Belfry-Due": "2026-01-02T03:00:00Z", "Belfry-Attempt": "2",
		"Belfry-Fence": "7", "Belfry-Cluster": "cluster-a", "Webhook-Id": "run-1", "X-Team": "billing",
		"Authorization": "Bearer hush", "Content-Type": "application/json", "X-Forged": "", "Accept-Encoding": "",
	} {
		require.Equal(t, want, r.Header.Get(name), name)
	}
	params, err := url.ParseQuery(r.Header.Get("Belfry-Params"))
	require.NoError(t, err)
	require.Equal(t, url.Values{"region": {a.ParamValues["region"]}, "dry_run": {"true"}}, params)

	for key, want := range map[string]error{oldKey: nil, newKey: nil, other: standardwebhooks.ErrNoMatchingSignature} {
		verifier, err := standardwebhooks.NewWebhook(key)
		require.NoError(t, err)
		require.ErrorIs(t, verifier.Verify(body, r.Header), want, key)
	}
}

func TestTargetIsSentAsASCII(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.RequestURI) })
	for written, want := range map[string]string{
		"/städte?q=München":           "/st%C3%A4dte?q=M%C3%BCnchen",
		"/a%2Fb/ü":                    "/a%2Fb/%C3%BC",
		`/?q={"a":1}`:                 "/?q=%7B%22a%22:1%7D",
		"//a/../b?z=%c3%bc+1&a[]=;&z": "//a/../b?z=%c3%bc+1&a[]=;&z",
	} {
		require.Equal(t, "HTTP 200 OK\n"+want+"\n", do(t.Context(), local(t), get(s.URL+written)).stdout)
	}
}

func TestSpecialHeadersAreSent(t *testing.T) {
	requests := make(chan *http.Request, 1)
	a := get(serve(t, func(_ http.ResponseWriter, r *http.Request) { requests <- r }).URL)
	a.HTTP.Body, a.HTTP.Headers = "{}", map[string]string{
		"host": "shop.example.org:8080", "user-agent": "cron", "Accept-Encoding": "br", "Expect": "100-continue",
		"content-type": "text/csv", "Keep-Alive": "timeout=5", "Proxy-Authorization": "a", "Cookie": "a=b",
	}
	require.Equal(t, run.StateSucceeded, do(t.Context(), local(t), a).State)
	r := <-requests
	r.Header.Set("Host", r.Host)
	for name, value := range a.HTTP.Headers {
		require.Equal(t, []string{value}, r.Header.Values(name), name)
	}
}

func TestHostHeaderIsChecked(t *testing.T) {
	s := serve(t, answers(200, ""))
	call := func(host, allowed string) ended {
		a := get(strings.Replace(s.URL, "127.0.0.1", "localhost", 1))
		a.HTTP.Headers = map[string]string{"Host": host}
		return do(t.Context(), open(t, executor.Host{Policy: &policy.Policy{Addresses: []string{allowed}}}), a)
	}
	for _, host := range []string{"", "https://shop.example.org", "a b", "a/b"} {
		require.Contains(t, call(host, "127.0.0.1").StartFailure, "Host must be a host", host)
	}
	require.Contains(t, call("shop.example.org", "localhost").StartFailure, "with the job's Host header")
	require.Zero(t, s.requests.Load())
	require.Equal(t, run.StateSucceeded, call("shop.example.org", "127.0.0.1").State)
}

func TestBadSecretIsNotSent(t *testing.T) {
	s := serve(t, answers(200, ""))
	a := get(s.URL)
	a.HTTP.SecretHeaders, a.HTTP.Sign = map[string]string{"Authorization": "token"}, "hook"
	for _, c := range []struct{ header, key, want string }{
		{"hush\nX-Forged: 1", "whsec_a2V5", "header Authorization contains a line break"},
		{"hush", "hush!", "must be whsec_ and a key in base64"},
		{"hush", "", "must be whsec_ and a key in base64"},
	} {
		a.SecretValues = map[string]string{"Authorization": c.header, job.SignSecret: c.key}
		r := do(t.Context(), local(t), a)
		require.Contains(t, r.StartFailure, c.want)
		require.NotContains(t, r.StartFailure, "hush")
	}
	require.Zero(t, s.requests.Load())
}

func TestStatusDecides(t *testing.T) {
	e := local(t)
	retried := run.Outcome{State: run.StateFailed, RetryAfter: 2 * time.Minute}
	permanent := run.Outcome{State: run.StateFailed, Permanent: true}
	for code, want := range map[int]run.Outcome{
		200: {State: run.StateSucceeded}, 204: {State: run.StateSucceeded},
		408: retried, 429: retried, 500: retried, 503: retried,
		403: retried, 409: retried,
		504: {State: run.StateLost, Reason: run.ReasonUnknownOutcome, RetryAfter: 2 * time.Minute},
		425: {State: run.StateFailed}, 502: {State: run.StateFailed},
		304: permanent, 400: permanent, 401: permanent, 404: permanent, 600: permanent,
	} {
		var header []string
		if want.RetryAfter > 0 || code == http.StatusOK {
			header = []string{"Retry-After", "120"}
		}
		r := do(t.Context(), e, get(serve(t, answers(code, "", header...)).URL))
		want.Status, want.ExitCode, want.StartedAt, want.EndedAt = fmt.Sprint("HTTP ", code), run.NoExitCode, r.StartedAt, r.EndedAt
		require.Equal(t, want, r.Outcome)
	}
	for result, want := range map[string]int{"succeeded": 2, "retryable": 8, "permanent": 5, "unknown": 1} {
		require.Equal(t, want, int(testutil.ToFloat64(e.metrics.calls.WithLabelValues(result))), result)
	}
	require.Zero(t, testutil.ToFloat64(e.metrics.inFlight))

	for value, want := range map[string]time.Duration{"Mon, 02 Jan 2006 15:05:00 GMT": 5 * time.Minute, "999999999": run.MaxRetryAfter} {
		s := serve(t, answers(503, "", "Retry-After", value, "Date", "Mon, 02 Jan 2006 15:00:00 GMT"))
		require.Equal(t, want, do(t.Context(), e, get(s.URL)).RetryAfter)
	}
}

func TestRedirectIsNotFollowed(t *testing.T) {
	inner := serve(t, answers(200, ""))
	r := do(t.Context(), local(t), get(serve(t, answers(307, "moved", "Location", inner.URL+"?next=hush")).URL))
	require.True(t, r.Permanent)
	require.Regexp(t, "^redirects are not followed.*"+inner.URL+`\?…$`, run.LastLine(r.stderr))
	require.Zero(t, inner.requests.Load())
}

// TestRequestIsNotRepeated has a service hang up on the second GET, which an
// http.Transport would send again because it reused the connection.
func TestRequestIsNotRepeated(t *testing.T) {
	for _, secure := range []bool{false, true} {
		var seen atomic.Int32
		s := unstarted(t, func(_ http.ResponseWriter, r *http.Request) {
			if seen.Add(1) == 2 || r.ProtoMajor != 1 {
				panic(http.ErrAbortHandler)
			}
		})
		h := executor.Host{Up: true}
		if secure {
			s.TLS = &tls.Config{NextProtos: []string{"h2", "http/1.1"}}
			s.StartTLS()
			h.Settings.CallRoots = s.roots
		} else {
			s.Start()
		}
		e := open(t, h)
		require.Equal(t, run.StateSucceeded, do(t.Context(), e, get(s.URL)).State)
		r := do(t.Context(), e, get(s.URL))
		require.Equal(t, run.StateLost, r.State)
		require.Equal(t, run.ReasonUnknownOutcome, r.Reason)
		require.EqualValues(t, 2, s.requests.Load())
	}
}

// TestEndAfterSending ends the context once the request has arrived. The cause errTimeout
// stands for the attempt's timeout, which a busy machine could reach before sending.
func TestEndAfterSending(t *testing.T) {
	for cause, want := range map[error]run.Outcome{
		errTimeout:           {State: run.StateLost, Reason: run.ReasonUnknownOutcome},
		errors.New("edited"): {State: run.StateCancelled, Reason: "edited"},
	} {
		ctx, cancel := context.WithCancelCause(t.Context())
		s := serve(t, func(_ http.ResponseWriter, r *http.Request) {
			cancel(cause)
			<-r.Context().Done()
		})
		r := do(ctx, local(t), get(s.URL))
		require.Equal(t, want, run.Outcome{State: r.State, Reason: r.Reason})
		require.Contains(t, r.stderr, "the request was sent")
	}
}

func TestFailureBeforeSending(t *testing.T) {
	untrusted, mutual := unstarted(t, answers(200, "")), unstarted(t, answers(200, ""))
	untrusted.StartTLS()
	mutual.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	mutual.StartTLS()
	trusting := open(t, executor.Host{Up: true, Settings: executor.Settings{CallRoots: untrusted.roots}})
	for _, c := range []struct {
		e         *Executor
		url, want string
	}{
		{local(t), untrusted.URL, "unknown authority; give the worker the CA's certificate with --call-ca"},
		{trusting, strings.Replace(untrusted.URL, "127.0.0.1", "localhost", 1), "certificate is valid for"},
		{trusting, mutual.URL, "certificate required"},
		{trusting, strings.Replace(serve(t, answers(200, "")).URL, "http", "https", 1), "does not look like a TLS handshake"},
	} {
		r := do(t.Context(), c.e, get(c.url))
		require.Equal(t, run.StateFailed, r.State, r)
		require.False(t, r.Permanent)
		require.Contains(t, r.StartFailure, c.want)
	}
	require.Zero(t, untrusted.requests.Load()+mutual.requests.Load())
}

// TestRule only asks the rule. Nothing connects to these addresses.
func TestRule(t *testing.T) {
	addresses := []string{"203.0.113.7:80", "10.0.0.1:80", "127.0.0.1:80", "169.254.169.254:80"}
	for i, c := range []struct {
		up      bool
		policy  *policy.Policy
		allowed []string
	}{
		{false, nil, addresses[:2]},
		{true, nil, addresses[:3]},
		{true, &policy.Policy{}, addresses[:3]},
		{true, &policy.Policy{Addresses: []string{}}, nil},
		{true, &policy.Policy{Addresses: []string{"10.0.0.0/8"}}, addresses[1:2]},
		{false, &policy.Policy{Addresses: []string{"0.0.0.0/0"}}, addresses[:2]},
		{false, &policy.Policy{Addresses: []string{"169.254.169.254"}}, addresses[3:]},
	} {
		rule, err := ruleOf(c.policy, c.up)
		require.NoError(t, err)
		var allowed []string
		for _, address := range addresses {
			if rule.Check("service", address) == nil {
				allowed = append(allowed, address)
			}
		}
		require.Equal(t, c.allowed, allowed, "case %d", i)
	}
}

func TestAddressIsCheckedWhenConnecting(t *testing.T) {
	s := serve(t, answers(200, ""))
	byName := strings.Replace(s.URL, "127.0.0.1", "localhost", 1)
	for _, address := range []string{s.URL, byName} {
		r := do(t.Context(), open(t, executor.Host{}), get(address))
		require.Regexp(t, `the loopback address \S+ is not allowed; add it to "addresses"`, r.StartFailure)
	}
	require.Zero(t, s.requests.Load())
	listed := open(t, executor.Host{Policy: &policy.Policy{Addresses: []string{"localhost"}}})
	require.Equal(t, run.StateSucceeded, do(t.Context(), listed, get(byName)).State)
	require.Nil(t, listed.transport.Proxy, "the check would see only the proxy's address")
}

func TestOutput(t *testing.T) {
	const token = "SECRET-0123456789"
	var bomb bytes.Buffer
	zipper := gzip.NewWriter(&bomb)
	_, _ = zipper.Write(make([]byte, 1<<20))
	require.NoError(t, zipper.Close())
	almostAll := strings.Repeat("x", maxKept-10)
	for name, c := range map[string]struct {
		handler        http.HandlerFunc
		stdout, stderr string
	}{
		"short": {answers(200, "done S"), "HTTP 200 OK\ndone S\n", ""},
		"failure": {
			answers(401, "{\n  \"bad\": \""+token+"\"\n}\n"), "HTTP 401 Unauthorized\n{\n  \"bad\": \"***\"\n}\n", "{ \"bad\": \"***\" }\n",
		},
		"secret at the bound": {answers(200, almostAll+token), "HTTP 200 OK\n" + almostAll + "\n", "7 bytes of the body are left out\n"},
		"secret at a break": {
			answers(200, "is "+token[:10], "Content-Length", "99"), "HTTP 200 OK\nis \n", "the body is incomplete: unexpected EOF\n",
		},
		"gzip": {
			answers(200, bomb.String(), "Content-Encoding", "gzip"), "HTTP 200 OK\n", "the body is left out, because it is encoded with gzip\n",
		},
		"without end": {
			func(w http.ResponseWriter, _ *http.Request) {
				for err := error(nil); err == nil; {
					_, err = io.WriteString(w, almostAll)
				}
			},
			"HTTP 200 OK\n" + strings.Repeat("x", maxKept) + "\n", "the body is truncated: the connection was closed after 16 MiB\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := get(serve(t, c.handler).URL)
			a.SecretValues = map[string]string{"Authorization": "Bearer " + token}
			r := do(t.Context(), local(t), a)
			require.Equal(t, c.stdout, r.stdout)
			require.Equal(t, c.stderr, r.stderr)
			require.Equal(t, name != "failure", r.State == run.StateSucceeded)
		})
	}
}

// TestTimeoutEndsStalledBody checks that the status still decides.
func TestTimeoutEndsStalledBody(t *testing.T) {
	for head, want := range map[string]run.State{
		"200 OK": run.StateSucceeded,
		"101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket": run.StateFailed,
	} {
		s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_, _ = io.WriteString(conn, "HTTP/1.1 "+head+"\r\n\r\n")
				_, _ = io.Copy(io.Discard, conn)
				_ = conn.Close()
			}
		})
		ctx, cancel := context.WithCancelCause(t.Context())
		var last string
		o := local(t).Run(ctx, get(s.URL), func(_ string, p []byte) {
			last = string(p)
			cancel(errTimeout)
		})
		require.Equal(t, want, o.State)
		require.Equal(t, "the body is incomplete: timed out\n", last)
	}
}
