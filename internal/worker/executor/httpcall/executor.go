package httpcall

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/net/idna"

	"github.com/belfry-cron/belfry/internal/core/egress"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

const (
	// connectTimeout bounds the look-up, the connection and the TLS handshake together.
	connectTimeout = 30 * time.Second
	// maxHeaderBytes bounds the headers of an answer.
	maxHeaderBytes = 64 << 10
)

var errTimeout = errors.New("the timeout has passed")

// Executor makes HTTP calls.
type Executor struct {
	rule      egress.Rule
	transport *http.Transport
	metrics   *metrics
}

// Open is an executor.Opener.
func Open(_ context.Context, h executor.Host) (executor.Executor, error) {
	rule, err := ruleOf(h.Policy, h.Up)
	if err != nil {
		return nil, fmt.Errorf("the policy's addresses: %w", err)
	}
	e := &Executor{rule: rule, metrics: newMetrics(h.Registry)}
	e.transport = &http.Transport{
		DialContext:            e.dial,
		TLSClientConfig:        &tls.Config{RootCAs: h.Settings.CallRoots, MinVersion: tls.VersionTLS12, ClientSessionCache: tls.NewLRUClientSessionCache(0)},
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

// Run implements executor.Executor. An attempt is lost if its request may have reached the
// service and no status came back, also after its timeout.
func (e *Executor) Run(ctx context.Context, a executor.Attempt, out executor.Output) run.Outcome {
	if ctx.Err() != nil {
		return executor.Cancelled(ctx)
	}
	started := time.Now()
	ctx, cancel := context.WithTimeoutCause(ctx, cmp.Or(a.Timeout, job.DefaultHTTPTimeout), errTimeout)
	defer cancel()
	e.metrics.inFlight.Inc()
	defer e.metrics.inFlight.Dec()

	o, result := e.call(ctx, &a, newOutput(a.SecretValues, out))
	o.ExitCode, o.EndedAt = run.NoExitCode, time.Now().UTC()
	if o.StartFailure == "" {
		o.StartedAt = started.UTC()
	}
	e.metrics.calls.WithLabelValues(string(result)).Inc()
	e.metrics.seconds.Observe(time.Since(started).Seconds())
	return o
}

// call sends the request of a and reads the answer.
func (e *Executor) call(ctx context.Context, a *executor.Attempt, out *output) (run.Outcome, result) {
	req, err := newRequest(ctx, a, time.Now())
	if err != nil {
		return executor.NotStarted(err), resultNotSent
	}
	conn, err := e.connect(ctx, req)
	if err != nil {
		return notSent(ctx, err, out)
	}
	defer func() { _ = conn.Close() }() // the outcome is decided

	// No service can act on a request before the end of its headers.
	var sent atomic.Bool
	trace := &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }}
	answer, err := conn.RoundTrip(req.WithContext(httptrace.WithClientTrace(ctx, trace)))
	switch {
	case err != nil && (!sent.Load() || wantsCertificate(err)):
		return notSent(ctx, err, out)
	case err != nil && cancelled(ctx):
		out.note("the request was sent, so the service may go on with it")
		return executor.Cancelled(ctx), resultCancelled
	case err != nil:
		out.note("the request was sent, and no answer came: " + cmp.Or(context.Cause(ctx), err).Error())
		return run.Outcome{State: run.StateLost, Reason: run.ReasonUnknownOutcome, Status: "no answer"}, resultUnknown
	}
	defer func() { _ = answer.Body.Close() }()
	// The body of a 101 is the connection itself, whose Read ignores ctx.
	defer context.AfterFunc(ctx, func() { _ = answer.Body.Close() })()
	o, result := outcomeOf(answer, time.Now())
	out.answer(ctx, answer, o.State == run.StateSucceeded)
	return o, result
}

// connect opens a connection for req alone.
func (e *Executor) connect(ctx context.Context, req *http.Request) (*http.ClientConn, error) {
	host, err := idna.Punycode.ToASCII(strings.ToLower(req.URL.Hostname()))
	if err != nil {
		return nil, err
	}
	if req.Header.Get("Host") != "" && e.rule.Strict {
		site, err := idna.Punycode.ToASCII(strings.ToLower((&url.URL{Host: req.Host}).Hostname()))
		if err != nil {
			return nil, err
		}
		ctx = context.WithValue(ctx, hostHeaderKey{}, site)
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := e.transport.NewClientConn(ctx, req.URL.Scheme, net.JoinHostPort(host, req.URL.Port()))
	if err != nil && ctx.Err() != nil {
		return nil, fmt.Errorf("connecting to %s took too long", req.URL.Host)
	}
	return conn, err
}

// hostHeaderKey is the context key of the name in a job's Host header. A policy that allows one
// site of a shared proxy by its name does not allow the others.
type hostHeaderKey struct{}

// dial checks each address right before it connects, because the address of a name can
// change.
func (e *Executor) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(address) // the dialer reports the error
	d := net.Dialer{Control: func(_, resolved string, _ syscall.RawConn) error {
		if site, ok := ctx.Value(hostHeaderKey{}).(string); ok {
			if err := e.rule.Check(site, resolved); err != nil {
				return fmt.Errorf("with the job's Host header: %w", err)
			}
		}
		return e.rule.Check(host, resolved)
	}}
	return d.DialContext(ctx, network, address)
}

// cancelled reports whether ctx has ended for another cause than the attempt's timeout.
func cancelled(ctx context.Context) bool {
	return ctx.Err() != nil && !errors.Is(context.Cause(ctx), errTimeout)
}

// wantsCertificate reports whether the service refused the handshake for lack of a client
// certificate. In TLS 1.3 a client learns that only after it has written its request.
func wantsCertificate(err error) bool {
	return strings.HasSuffix(err.Error(), "remote error: tls: certificate required")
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
		return executor.NotStarted(fmt.Errorf(`%w; add it to "addresses" in the worker's policy`, err)), resultRefused
	case errors.As(err, new(x509.UnknownAuthorityError)):
		err = fmt.Errorf("%w; give the worker the CA's certificate with --call-ca", err)
	}
	return executor.NotStarted(err), resultNotSent
}
