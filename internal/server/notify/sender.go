package notify

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/mail"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/internal/core/egress"
)

// maxResponse is the maximum size of a response that is read, and maxQuoted of
// the part quoted in an error, in bytes.
const maxResponse, maxQuoted = 16 << 10, 300

// sender sends messages to targets whose address is allowed.
type sender struct {
	rule      egress.Rule
	proxy     egress.Proxy
	transport *http.Transport
	timeout   time.Duration

	refreshTokens refreshTokens
}

// newSender returns a sender that refuses addresses of this host and of private networks,
// unless they are allowed. Otherwise, people who can edit the settings could use Belfry to
// reach internal services.
func newSender(settings Settings, wait time.Duration) sender {
	s := sender{rule: egress.Rule{Open: []egress.Class{egress.Public}, Allowed: settings.Allowed}, proxy: settings.Proxy, timeout: wait}
	s.transport = &http.Transport{
		DialContext: s.dial, ForceAttemptHTTP2: true,
		MaxIdleConnsPerHost: 1, IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: maxResponse,
	}
	if settings.Dialer != nil {
		s.transport.DialContext = settings.Dialer
	}
	return s
}

// transportFor returns the transport for one request to t. With a proxy, it checks the address first.
func (s sender) transportFor(ctx context.Context, t *Target) (*http.Transport, error) {
	host := t.URL.Hostname()
	proxy := s.proxy.For(host)
	if proxy == nil && t.roots == nil {
		return s.transport, nil
	}
	own := &http.Transport{
		DialContext: s.dial, TLSClientConfig: &tls.Config{RootCAs: t.roots, MinVersion: tls.VersionTLS12},
		DisableKeepAlives: true, MaxResponseHeaderBytes: maxResponse,
	}
	if proxy == nil {
		return own, nil
	}
	own.Proxy = http.ProxyURL(proxy)
	own.DialContext = new(net.Dialer).DialContext // the proxy needs no entry in "allow"
	own.OnProxyConnectResponse = func(_ context.Context, _ *url.URL, _ *http.Request, answer *http.Response) error {
		if answer.StatusCode != http.StatusOK {
			return egress.ProxyRefusal(answer.StatusCode)
		}
		return nil
	}
	lookup, cancel := context.WithTimeout(ctx, egress.ProxiedLookupTimeout)
	defer cancel()
	resolved, _ := net.DefaultResolver.LookupNetIP(lookup, "ip", host) // perhaps only the proxy knows the name
	return own, explainRefusal(s.rule.CheckProxied(host, resolved))
}

// dial checks each address right before it connects, because the address of a name can
// change.
func (s sender) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(address) // the dialer reports the error
	d := net.Dialer{Control: func(_, resolved string, _ syscall.RawConn) error { return s.check(host, resolved) }}
	conn, err := d.DialContext(ctx, network, address)
	if refused, ok := errors.AsType[notPublicError](err); ok {
		return nil, refused // without the dialer's prefix, so that it reads as in precheck
	}
	return conn, err
}

// check returns an error unless the sender may connect to the IP address and port in resolved, which host has led to.
func (s sender) check(host, resolved string) error {
	return explainRefusal(s.rule.Check(host, resolved))
}

// notPublicError says that an address was blocked, and how to allow it.
type notPublicError struct{ refused *egress.RefusedError }

func (e notPublicError) Error() string {
	return fmt.Sprintf(`Belfry blocks %s, because it is not a public address; to permit it, add it to "allow" in the targets file`, e.refused.Address)
}

// explainRefusal turns the refusal of an address into a notPublicError, and returns any other error as it is.
func explainRefusal(err error) error {
	if refused, ok := errors.AsType[*egress.RefusedError](err); ok {
		return notPublicError{refused}
	}
	return err
}

// precheck returns the error with which connecting to t will be refused, if that is certain without a DNS lookup. The
// target is then reported as failing before its first notice.
func (s sender) precheck(t *Target) error {
	host := t.URL.Hostname()
	switch {
	case net.ParseIP(host) != nil:
		return s.check(host, net.JoinHostPort(host, "1"))
	case host == "localhost" && s.check(host, "[::1]:1") != nil:
		return s.check(host, "127.0.0.1:1")
	}
	return nil
}

// sendError is the reason why a target did not accept a message.
type sendError struct {
	message string
	// retryAfter is how long the target asked to wait. permanent means that it will
	// never accept this message.
	retryAfter time.Duration
	permanent  bool
	// partial means that some recipients have the message, so it may only be sent again to
	// those in deferred. If there are any, rejected names those that will never get it, or is nil.
	partial  bool
	deferred []*mail.Address
	rejected *sendError
}

func (t *sendError) Error() string { return t.message }

// send posts a body. The error is a *sendError.
func (s sender) send(ctx context.Context, t *Target, header http.Header, body []byte) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, t.URL.String(), bytes.NewReader(body))
	if err != nil {
		return &sendError{message: "the URL is invalid", permanent: true}
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "belfry")
	maps.Copy(req.Header, header)
	transport, err := s.transportFor(ctx, t)
	if err != nil {
		return &sendError{message: err.Error()}
	}
	client := http.Client{
		Timeout: s.timeout, Transport: transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	response, err := client.Do(req)
	if blocked, ok := errors.AsType[notPublicError](err); ok {
		return &sendError{message: blocked.Error()}
	}
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		return &sendError{message: fmt.Sprintf("timeout: the target did not answer within %s", s.timeout)}
	}
	if errors.Is(err, io.EOF) {
		return &sendError{message: "the target closed the connection without an answer; check the scheme and the port of its URL"}
	}
	if err != nil {
		return &sendError{message: t.mask(redactURL(err), s.proxy)} // the error about a malformed response quotes it
	}
	defer func() { _ = response.Body.Close() }()
	// An http:// request has no CONNECT that the proxy could refuse.
	if response.StatusCode == http.StatusProxyAuthRequired && transport.Proxy != nil {
		return &sendError{message: egress.ProxyRefusal(response.StatusCode).Error()}
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, maxResponse))
	code, reason, _ := strings.Cut(response.Status, " ")
	if reason != http.StatusText(response.StatusCode) { // the standard words quote nothing
		reason = t.mask(reason, s.proxy)
	}
	response.Status = strings.TrimSpace(code + " " + reason)
	return checkResponse(response, []byte(t.mask(string(text), s.proxy)))
}

// redactURL removes the address from an error, because it can be secret.
func redactURL(err error) string {
	if inner := errors.Unwrap(err); inner != nil {
		err = inner
	}
	return err.Error()
}

// checkResponse returns nil if the target has accepted a message, and otherwise a *sendError that quotes text, the body
// of the response. Only a refusal of the message itself (400, 413 or 422) is permanent. Other errors, such as a wrong
// token, may end when somebody corrects the settings.
func checkResponse(response *http.Response, text []byte) error {
	code := response.StatusCode
	if code >= 200 && code < 300 {
		return nil
	}
	message := "answered " + response.Status
	if quoted := quote(string(text)); quoted != "" {
		message += ": " + quoted
	}
	switch {
	case code >= 300 && code < 400:
		message += "; redirects are not followed, so configure the final URL"
	case response.Header.Get("Retry-After") != "":
	case code == http.StatusBadRequest, code == http.StatusRequestEntityTooLarge, code == http.StatusUnprocessableEntity:
		return &sendError{message: message, permanent: true}
	}
	return &sendError{message: message, retryAfter: retryAfter(response)}
}

// quote returns the beginning of a target's response as one line.
func quote(text string) string {
	return oneLine(strings.ToValidUTF8(text[:min(len(text), maxQuoted)], ""))
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// retryAfter returns the delay that a response asks for, in seconds or as a
// date.
func retryAfter(response *http.Response) time.Duration {
	milliseconds, err := strconv.ParseUint(response.Header.Get("Retry-After"), 10, 32)
	if err == nil && countsMilliseconds(response) {
		return min(time.Duration(milliseconds)*time.Millisecond, maxRetryAfter)
	}
	return egress.RetryAfter(response.Header.Get("Retry-After"), response.Header.Get("Date"), time.Now(), maxRetryAfter)
}

// countsMilliseconds reports whether the Retry-After of a response is in milliseconds. That is so for Discord's API
// before version 8, which also answers for URLs without a version. Other services have similar paths, so it also looks
// for Discord's headers.
func countsMilliseconds(response *http.Response) bool {
	h := response.Header
	if h.Get("X-Ratelimit-Reset-After") == "" && h.Get("X-Ratelimit-Global") == "" {
		return false
	}
	return regexp.MustCompile(`^/api/(v[67]/)?webhooks/`).MatchString(response.Request.URL.Path)
}
