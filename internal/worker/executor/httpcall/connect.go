package httpcall

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/net/idna"

	"github.com/belfry-cron/belfry/internal/core/egress"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// transportOf returns a transport with the current CA certificates. It presents the client certificate of a, if it has one.
func (e *Executor) transportOf(a *executor.Attempt) (*http.Transport, error) {
	if a.HTTP.ClientCert == "" && e.roots == nil {
		return e.transport, nil
	}
	own := e.transport.Clone()
	if e.roots != nil {
		own.TLSClientConfig.RootCAs = e.roots()
	}
	if a.HTTP.ClientCert == "" {
		return own, nil
	}
	chain := a.SecretValues[job.ClientCertSecret]
	key := cmp.Or(a.SecretValues[job.ClientKeySecret], chain)
	certificate, err := tls.X509KeyPair([]byte(chain), []byte(key))
	if err != nil {
		return nil, fmt.Errorf("client_cert and client_key must be a certificate and its key, as PEM without a password: %w", err)
	}
	own.TLSClientConfig.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certificate, nil }
	own.TLSClientConfig.ClientSessionCache = nil // another job that resumed the session would have this identity
	return own, nil
}

// refusesCertificate reports whether the service refused the handshake because of the client's
// certificate. In TLS 1.3 a client learns that only after it has written its request.
func refusesCertificate(err error) bool {
	_, alert, _ := strings.Cut(err.Error(), "remote error: tls: ")
	return slices.Contains([]string{
		"certificate required", "bad certificate", "unsupported certificate", "revoked certificate", "expired certificate",
		"unknown certificate", "unknown certificate authority", "access denied", "error decrypting message",
	}, alert)
}

// connect opens a connection for req alone.
func (e *Executor) connect(ctx context.Context, transport *http.Transport, req *http.Request) (*http.ClientConn, error) {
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
	if proxy := e.proxy.For(host); proxy != nil {
		if err := e.checkProxied(ctx, req, host); err != nil {
			return nil, err
		}
		transport = throughProxy(transport, proxy)
	}
	conn, err := transport.NewClientConn(ctx, req.URL.Scheme, net.JoinHostPort(host, req.URL.Port()))
	if err != nil && ctx.Err() != nil {
		return nil, fmt.Errorf("connecting to %s timed out", req.URL.Host)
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

// checkProxied applies the address rules to a request whose connection a proxy makes.
func (e *Executor) checkProxied(ctx context.Context, req *http.Request, host string) error {
	if req.URL.Scheme == "http" && req.Host != req.URL.Host {
		return errors.New("the proxy would connect to the job's Host header, not to its url; use https://, or list the host in --call-no-proxy")
	}
	lookup, cancel := context.WithTimeout(ctx, egress.ProxiedLookupTimeout)
	defer cancel()
	resolved, _ := net.DefaultResolver.LookupNetIP(lookup, "ip", host) // perhaps only the proxy knows the name
	if site, ok := ctx.Value(hostHeaderKey{}).(string); ok {
		if err := e.rule.CheckProxied(site, resolved); err != nil {
			return fmt.Errorf("with the job's Host header: %w", err)
		}
	}
	return e.rule.CheckProxied(host, resolved)
}

// throughProxy returns a copy of direct that connects only to the proxy. The operator has chosen
// that address, so no rule applies to it.
func throughProxy(direct *http.Transport, proxy *url.URL) *http.Transport {
	t := direct.Clone()
	t.Proxy = http.ProxyURL(proxy)
	t.DialContext = new(net.Dialer).DialContext
	t.OnProxyConnectResponse = func(_ context.Context, _ *url.URL, _ *http.Request, answer *http.Response) error {
		if answer.StatusCode != http.StatusOK {
			return egress.ProxyRefusal(answer.StatusCode)
		}
		return nil
	}
	return t
}

// proxyWantsLogin reports whether the proxy has answered instead of the service. An http:// request
// has no CONNECT that the proxy could refuse.
func (e *Executor) proxyWantsLogin(req *http.Request, answer *http.Response) bool {
	return answer.StatusCode == http.StatusProxyAuthRequired && e.proxy.For(req.URL.Hostname()) != nil
}
