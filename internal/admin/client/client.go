package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

const (
	// maxAnswer is the maximum size of a response in bytes.
	// maxRow is that of one row in it, and maxValues the number of its values.
	maxAnswer = 64 << 20
	maxRow    = 8 << 20
	maxValues = 8_000_000
	// maxRows limits each list in it: an apply can remove jobfile.MaxJobs and add as many.
	maxRows = 2 * jobfile.MaxJobs
	// maxWait is how long the server may take to begin a response.
	maxWait = time.Minute
	// allJobsFactor multiplies these limits for responses that list all jobs without pages, so
	// that a million fit.
	allJobsFactor = 16
	// maxHeader is the maximum size of its header in bytes.
	maxHeader = 1 << 20
	// maxProblem is the maximum size of a problem document in bytes, and maxDetails the
	// length of each list in it.
	maxProblem = 1 << 20
	maxDetails = 10_000
	// maxTries is how often a request is sent that the server asks to repeat, and maxRetryAfter the
	// longest wait between two tries.
	maxTries      = 5
	maxRetryAfter = 2 * time.Second
)

// Options are the settings of a Client.
type Options struct {
	// URL is the URL of the server, such as https://belfry.example.org.
	URL string
	// Token is sent with each request.
	Token string
	// CAFile, if set, contains the trusted certificates (PEM), which replace
	// those of the system.
	CAFile string
	// Wait is the timeout for connecting.
	Wait time.Duration
	// Agent is the name of the program, for the User-Agent header.
	Agent string
	// OnTokenExpiry, if set, is called once if the server says that the token expires soon.
	OnTokenExpiry func(at time.Time)
}

// Client is the connection to a server. Its Reader and its Writer send the requests.
type Client struct {
	base string
	o    Options
	http *http.Client
	// allJobs waits longer, because a server reads all jobs before it begins such a response.
	allJobs *http.Client

	expiryNoted sync.Once
	reached     atomic.Bool // a request has succeeded
}

// New returns a client of the server at o.URL, without connecting. It refuses to
// send a token unencrypted, except to this machine.
func New(o Options) (*Client, error) {
	u, err := url.Parse(o.URL)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("--server must be a URL such as https://belfry.example.org, not %q", o.URL)
	}
	if u.Scheme == "http" && o.Token != "" && !loopback(u.Hostname()) {
		return nil, fmt.Errorf("--server %s would send the token unencrypted; use an https URL", o.URL)
	}
	if strings.ContainsFunc(o.Token, func(r rune) bool { return r <= ' ' || r >= 0x7f }) {
		return nil, errors.New("the token contains invalid characters")
	}
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, ResponseHeaderTimeout: maxWait, ForceAttemptHTTP2: true, MaxResponseHeaderBytes: maxHeader,
		HTTP2:               &http.HTTP2Config{SendPingTimeout: maxSilence / 2}, // or a dead connection would be used again
		TLSHandshakeTimeout: o.Wait, DialContext: dialer(o.Wait), TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12},
	}
	if o.CAFile != "" {
		pem, err := textfile.Load(os.Open, o.CAFile)
		if err != nil {
			return nil, fmt.Errorf("--server-ca: %w", err)
		}
		transport.TLSClientConfig.RootCAs = x509.NewCertPool()
		if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("--server-ca: %s contains no PEM certificate", o.CAFile)
		}
	}
	patient := transport.Clone()
	patient.ResponseHeaderTimeout *= allJobsFactor
	return &Client{base: strings.TrimSuffix(o.URL, "/") + routes.Prefix, o: o, http: withoutRedirects(transport), allJobs: withoutRedirects(patient)}, nil
}

// withoutRedirects returns an HTTP client that follows no redirect, so that the
// token only reaches the server that the user has named.
func withoutRedirects(transport *http.Transport) *http.Client {
	return &http.Client{
		Transport: transport,
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return http.ErrUseLastResponse // the token is only for this server
		},
	}
}

// Reader implements admin.Inspector with the API of a server.
type Reader struct{ client *Client }

// Writer implements admin.Writer with the API of a server. It acts for the holder of the client's token.
type Writer struct{ client *Client }

// Reader returns the part of the client that reads.
func (c *Client) Reader() Reader { return Reader{c} }

// Writer returns the part of the client that makes changes.
func (c *Client) Writer() Writer { return Writer{c} }

// Close closes the idle connections.
func (c *Client) Close() {
	c.http.CloseIdleConnections()
	c.allJobs.CloseIdleConnections()
}

// do sends a call, and decodes the response unless into is nil. It repeats a read through an outage if the
// context is one of Following. The error of a change says so if the server may have made it anyway.
func (c *Client) do(ctx context.Context, r call, into any) error {
	err := c.doOnce(ctx, r, into)
	if !r.changesNothing() {
		return ifUnconfirmed(err, r.route)
	}
	var down outage
	for c.waitsOut(ctx, err) {
		if err := down.wait(ctx, err); err != nil {
			return err
		}
		err = c.doOnce(ctx, r, into)
	}
	return err
}

// doOnce sends a call, reads the response within its limits, and decodes it unless into is nil.
func (c *Client) doOnce(ctx context.Context, r call, into any) error {
	answer, err := c.sendPatiently(ctx, r)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }() // everything needed has been read
	chunks, err := routes.ReadJSON(answer.Body, r.limits())
	if errors.As(err, new(*routes.JSONLimitError)) {
		return fmt.Errorf("the response of %s %w; ask for less, for example with --cluster or --limit", c.o.URL, err)
	}
	if err != nil {
		return &UnreachableError{err}
	}
	fromBelfry := isFromBelfry(r.route, answer.StatusCode, chunks)
	if into != nil {
		err = topic.UnmarshalRead(&chunks, into)
	}
	isPage := strings.HasPrefix(answer.Header.Get("Content-Type"), "text/html")
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF): // a proxy has ended the response
		return &UnreachableError{err}
	case !fromBelfry && isPage:
		return fmt.Errorf("%s responded with a web page%s Check the URL, and whether a proxy shows its own login", c.o.URL, notBelfry)
	case !fromBelfry:
		return fmt.Errorf("%s responded with %s, but not with the answer of Belfry%s Check the URL, and the routes of a proxy in front of the server",
			c.o.URL, answer.Status, notBelfry)
	case err != nil:
		return fmt.Errorf("reading the response of %s: %w", c.o.URL, err)
	}
	return nil
}

// asksToRepeat reports whether the server has not acted on a request, and asks for a short wait with Retry-After.
// Commands about many jobs reach its rate limit, and many commands at once its budget for reads.
func (p *ProblemError) asksToRepeat(method string) bool {
	busy := p.Status == http.StatusServiceUnavailable && method == http.MethodGet
	refused := busy || p.Status == http.StatusTooManyRequests
	return refused && p.retryAfter > 0 && p.retryAfter <= maxRetryAfter
}

// sendPatiently sends a call, and returns the open response of a success. If the server is
// busy and asks for a short wait, it tries again, up to five times.
func (c *Client) sendPatiently(ctx context.Context, r call) (*http.Response, error) {
	via := c.http
	if r.listsAllJobs() {
		via = c.allJobs
	}
	for try := 1; ; try++ {
		request, err := c.request(ctx, r)
		if err != nil {
			return nil, err
		}
		answer, err := c.send(via, request)
		p, ok := errors.AsType[*ProblemError](err)
		if !ok || !p.asksToRepeat(request.Method) || try == maxTries {
			return answer, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(p.retryAfter):
		}
	}
}

// request returns the HTTP request of a call, with the token.
func (c *Client) request(ctx context.Context, r call) (*http.Request, error) {
	var content io.Reader
	if r.body != nil {
		value, err := topic.Marshal(r.body)
		if err != nil {
			return nil, fmt.Errorf("encoding the request: %w", err)
		}
		content = bytes.NewReader(value)
	}
	request, err := http.NewRequestWithContext(ctx, r.route.Method(), c.base+r.target(), content)
	if err != nil {
		return nil, err
	}
	if r.body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	request.Header.Set("User-Agent", c.o.Agent)
	if c.o.Token != "" {
		request.Header.Set("Authorization", "Bearer "+c.o.Token)
	}
	maps.Copy(request.Header, r.header)
	return request, nil
}

// send sends one HTTP request, and returns the open response if it is a success. Otherwise the error says whether the server
// was unreachable, a proxy has answered, or Belfry has refused. It also reports once if the token expires soon.
func (c *Client) send(via *http.Client, r *http.Request) (*http.Response, error) {
	answer, err := via.Do(r)
	if err != nil {
		if r.Context().Err() != nil {
			return nil, r.Context().Err()
		}
		return nil, &UnreachableError{err}
	}
	if at, err := time.Parse(time.RFC3339, answer.Header.Get(routes.TokenExpiresHeader)); err == nil && c.o.OnTokenExpiry != nil {
		c.expiryNoted.Do(func() { c.o.OnTokenExpiry(at) })
	}
	if answer.StatusCode >= 200 && answer.StatusCode < 300 {
		c.reached.Store(true)
		return answer, nil
	}
	defer func() { _ = answer.Body.Close() }() // as above
	chunks, _ := routes.ReadJSON(answer.Body, routes.JSONLimits{Bytes: maxProblem, ItemBytes: maxProblem, Items: maxDetails, Values: maxValues})
	p := &ProblemError{etag: answer.Header.Get("ETag")}
	p.retryAfter, _ = time.ParseDuration(answer.Header.Get("Retry-After") + "s") // zero if there is none
	err = topic.Unmarshal(bytes.Join(chunks, nil), p)
	if err != nil || p.Status == 0 || p.Title+p.Detail == "" {
		return nil, c.proxyError(answer, p.retryAfter)
	}
	return nil, c.ifUnknownRoute(p, r)
}
