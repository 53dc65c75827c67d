package httpcall

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"golang.org/x/oauth2"

	"github.com/belfry-cron/belfry/internal/core/egress"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/tokencache"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

const (
	// connectTimeout bounds the look-up, the connection and the TLS handshake together.
	connectTimeout = 30 * time.Second
	// maxHeaderBytes bounds the headers of an answer.
	maxHeaderBytes = 64 << 10
)

var errTimeout = errors.New("timed out")

// Executor makes HTTP calls.
type Executor struct {
	rule      egress.Rule
	transport *http.Transport
	roots     func() *x509.CertPool // may be nil
	rootsRead func() bool           // likewise
	proxy     egress.Proxy
	tokens    tokencache.Cache
	metrics   *metrics
}

// Open is an executor.Opener.
func Open(_ context.Context, h executor.Host) (executor.Executor, error) {
	rule, err := ruleOf(h.Policy, h.Up)
	if err != nil {
		return nil, fmt.Errorf("the policy's addresses: %w", err)
	}
	e := &Executor{rule: rule, roots: h.Settings.CallRoots, rootsRead: h.Settings.CallRootsRead, proxy: h.Settings.CallProxy, metrics: newMetrics(h.Registry)}
	tlsConfig := &tls.Config{
		MinVersion: tls.VersionTLS12, ClientSessionCache: tls.NewLRUClientSessionCache(0),
		// IIS and Apache ask for a client certificate only after they have read the request, also
		// where it is optional. A connection carries one request, so once is enough.
		Renegotiation: tls.RenegotiateOnceAsClient,
	}
	e.transport = &http.Transport{
		DialContext:            e.dial,
		TLSClientConfig:        tlsConfig,
		Protocols:              &http.Protocols{},
		DisableKeepAlives:      true,
		DisableCompression:     true,
		MaxResponseHeaderBytes: maxHeaderBytes,
	}
	e.transport.Protocols.SetHTTP1(true)
	return e, nil
}

// ruleOf returns the addresses that may be called under p, which may be nil. In `belfry up`
// the services often run on the same host.
func ruleOf(p *policy.Policy, up bool) (egress.Rule, error) {
	if p != nil && p.Addresses != nil {
		listed, err := egress.ParseList(p.Addresses)
		return egress.Rule{Allowed: listed, Strict: true}, err
	}
	open := []egress.Class{egress.Public, egress.Private}
	if up {
		open = append(open, egress.Loopback)
	}
	return egress.Rule{Open: open}, nil
}

// Capabilities implements executor.Executor. A call does not end with its worker, because
// the service may go on working.
func (*Executor) Capabilities() run.Capabilities { return run.Capabilities{Call: true} }

// Health implements executor.HealthReporter. Calls wait for the file of --call-ca, because they would fail without it.
func (e *Executor) Health() error {
	if e.rootsRead != nil && !e.rootsRead() {
		return errors.New("the file of --call-ca cannot be read")
	}
	return nil
}

// Run implements executor.Executor. An attempt is lost if its request may have reached the
// service and no status came back, also after its timeout, or if a body that is checked times out.
func (e *Executor) Run(ctx context.Context, a executor.Attempt, out executor.Output) run.Outcome {
	if ctx.Err() != nil {
		return executor.Cancelled(ctx)
	}
	if err := e.Health(); err != nil {
		return executor.Unavailable(err)
	}
	started := time.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, cmp.Or(a.Timeout, job.DefaultHTTPTimeout), errTimeout)
	defer cancel()
	e.metrics.inFlight.Inc()
	defer e.metrics.inFlight.Dec()

	masked := newOutput(a.SecretValues, out)
	masked.addSecrets(e.proxy.Secrets()...)
	o, result := e.call(ctx, &a, masked)
	o.StartFailure = masked.text(o.StartFailure) // the error about a proxy's malformed response quotes it
	o.ExitCode, o.EndedAt = run.NoExitCode, time.Now().UTC()
	if o.StartFailure == "" {
		o.StartedAt = started.UTC()
	}
	e.metrics.calls.WithLabelValues(string(result)).Inc()
	e.metrics.seconds.Observe(time.Since(started).Seconds())
	return o
}

// call makes the request of a, with its values and credentials, and sends it.
func (e *Executor) call(ctx context.Context, a *executor.Attempt, out *output) (run.Outcome, result) {
	call, err := filled(a)
	if err != nil {
		o := executor.NotStarted(err)
		o.Permanent = true
		return o, resultNotSent
	}
	req, err := newRequest(ctx, a, call, time.Now())
	if err != nil {
		return executor.NotStarted(err), resultNotSent
	}
	transport, err := e.transportOf(a)
	if err != nil {
		return executor.NotStarted(err), resultNotSent
	}
	if call.OAuth == nil {
		return e.send(ctx, transport, req, &call, out)
	}

	key := tokenKey(a)
	token, err := e.tokens.Get(ctx, key, func(ctx context.Context) (*oauth2.Token, error) { return e.fetchToken(ctx, transport, a) })
	if err != nil {
		o, result := notSent(ctx, fmt.Errorf("getting a token from oauth.token_url: %w", err), out)
		if refused, ok := errors.AsType[*providerError](err); ok {
			o.RetryAfter = refused.retryAfter
		}
		return o, result
	}
	out.addSecrets(token)
	req.Header.Set("Authorization", "Bearer "+token)
	o, result := e.send(ctx, transport, req, &call, out)
	switch o.Status {
	case statusOf(http.StatusUnauthorized): // the token may have been revoked, so a new one can help
		e.tokens.LimitAge(key, 0)
		o.Permanent = false
		return o, resultRetryable
	case statusOf(http.StatusForbidden): // a role that is granted now will only be in a new token
		e.tokens.LimitAge(key, forbiddenAge)
	}
	return o, result
}

// send sends a request on a connection of its own, and reads the answer.
func (e *Executor) send(ctx context.Context, transport *http.Transport, req *http.Request, call *job.HTTP, out *output) (run.Outcome, result) {
	conn, err := e.connect(ctx, transport, req)
	if err != nil {
		return notSent(ctx, err, out)
	}
	defer func() { _ = conn.Close() }() // the outcome is decided

	// No service can act on a request before the end of its headers.
	var sent atomic.Bool
	trace := &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }}
	answer, err := conn.RoundTrip(req.WithContext(httptrace.WithClientTrace(ctx, trace)))
	switch {
	case err != nil && !sent.Load(), err != nil && refusesCertificate(err):
		return notSent(ctx, err, out)
	case err != nil && cancelled(ctx):
		out.note("the request was sent, so the service may still be processing it")
		return executor.Cancelled(ctx), resultCancelled
	case err != nil:
		out.note("the request was sent, but there was no response: " + cmp.Or(context.Cause(ctx), err).Error())
		return run.Outcome{State: run.StateLost, Reason: run.ReasonUnknownOutcome, Status: "no answer"}, resultUnknown
	}
	defer func() { _ = answer.Body.Close() }()
	if e.proxyWantsLogin(req, answer) {
		return notSent(ctx, egress.ProxyRefusal(answer.StatusCode), out)
	}
	return receive(ctx, answer, call, out)
}

// receive reads an answer, and decides the attempt by its status and by the patterns of call.
func receive(ctx context.Context, answer *http.Response, call *job.HTTP, out *output) (run.Outcome, result) {
	o, result := outcomeOf(answer, time.Now())
	body := &searchedBody{ReadCloser: answer.Body}
	checksBody := o.State == run.StateSucceeded && call.ChecksBody()
	if checksBody {
		answer.Body = body
	}
	// The body of a 101 is the connection itself, whose Read ignores ctx.
	defer context.AfterFunc(ctx, func() { _ = body.Close() })()
	out.answer(ctx, answer)

	if checksBody {
		switch failure := body.failure(call, answer); {
		case failure != "" && cancelled(ctx):
			return executor.Cancelled(ctx), resultCancelled
		case body.incomplete() && ctx.Err() != nil:
			out.note("the response did not end within the timeout, so the service may still be processing the request")
			o.State, o.Reason = run.StateLost, run.ReasonUnknownOutcome
			return o, resultUnknown
		case failure != "":
			o.State, o.Reason, result = run.StateFailed, failure, resultRetryable
		case body.truncated:
			out.note(fmt.Sprintf("only the first %d MiB of the body was checked", maxSearched>>20))
		}
	}
	if o.State != run.StateSucceeded {
		out.cause(answer)
	}
	return o, result
}

// cancelled reports whether ctx has ended for another cause than the attempt's timeout.
func cancelled(ctx context.Context) bool {
	return ctx.Err() != nil && !errors.Is(context.Cause(ctx), errTimeout)
}

// notSent returns the outcome of an attempt whose request has not reached the service.
func notSent(ctx context.Context, err error, out *output) (run.Outcome, result) {
	switch {
	case cancelled(ctx):
		return executor.Cancelled(ctx), resultCancelled
	case ctx.Err() != nil:
		out.note("the request was not sent: " + err.Error())
		return run.Outcome{State: run.StateTimedOut, Status: "not sent"}, resultNotSent
	case errors.As(err, new(*egress.RefusedError)):
		const remedy = `add it to "addresses" in a policy file, and start the worker with --policy FILE. Only "belfry up" allows loopback without one`
		return executor.NotStarted(fmt.Errorf("%w; %s", err, remedy)), resultRefused
	case errors.As(err, new(x509.UnknownAuthorityError)):
		err = fmt.Errorf("%w; give the worker the CA's certificate with --call-ca", err)
	case refusesCertificate(err):
		err = fmt.Errorf("%w; the job needs a client_cert that the service trusts", err)
	}
	return executor.CannotStart(err), resultNotSent
}
