package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	maxResponse  = 8 << 20
	firstRetry   = 250 * time.Millisecond
	lastRetry    = 2 * time.Second
	maxRedirects = 10
)

// Client talks to a Belfry server. It is safe for concurrent use. All its requests are safe to repeat,
// and it retries them while the server is unreachable or busy.
type Client struct {
	// URL is that of the server, such as https://belfry.example.org.
	URL string
	// Token comes from "belfry token create".
	Token string
	// HTTP sends the requests. The default has a timeout of a minute.
	HTTP *http.Client
	// RetryFor is how long a request is retried, unless its context ends sooner. The default is a
	// minute, which outlasts a restart of the server. A negative value turns retries off.
	RetryFor time.Duration
}

// Error is a refusal by the server.
type Error struct {
	Status int    `json:"status"`
	Detail string `json:"detail"`
	Fields []struct {
		Location string `json:"location"`
		Message  string `json:"message"`
	} `json:"errors"`
}

// byProxy begins the Detail of a response that is no problem document.
const byProxy = "a proxy in front of the server responded with "

// Error implements error.
func (e *Error) Error() string {
	parts := []string{"belfry: " + cmp.Or(e.Detail, http.StatusText(e.Status))}
	for _, f := range e.Fields {
		parts = append(parts, f.Location+": "+f.Message)
	}
	return strings.Join(parts, "; ")
}

func jobPath(job string) string { return "/jobs/" + url.PathEscape(job) }

// request is a call of the API.
type request struct {
	method, path string
	header       http.Header
	// body is sent as JSON, unless it is nil.
	body any
}

// do sends a request with an optional idempotency key, and decodes the response. One without a body is a GET.
func (c *Client) do(ctx context.Context, path, key string, body, into any) error {
	r := request{method: http.MethodGet, path: path, body: body}
	if body != nil {
		r.method = http.MethodPost
	}
	if key != "" {
		r.header = http.Header{"Idempotency-Key": {key}}
	}
	return c.retry(ctx, r, into)
}

// retry sends a request until the server answers it. It decodes the response, unless into is nil.
func (c *Client) retry(ctx context.Context, call request, into any) (err error) {
	var content []byte
	if call.body != nil {
		content, err = marshal(call.body)
	}
	if err != nil {
		return fmt.Errorf("belfry: %w", err)
	}
	until := time.Now().Add(cmp.Or(c.RetryFor, time.Minute))
	for backoff := firstRetry; ; backoff = min(2*backoff, lastRetry) {
		r, err := http.NewRequestWithContext(ctx, call.method, strings.TrimSuffix(c.URL, "/")+"/api/v1"+call.path, bytes.NewReader(content))
		if err != nil {
			return fmt.Errorf("belfry: %w", err)
		}
		r.Header = http.Header{"Authorization": {"Bearer " + c.Token}, "Content-Type": {"application/json"}}
		maps.Copy(r.Header, call.header)
		wait, err := c.send(r, into)
		if wait == 0 || time.Until(until) < wait {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w (%w)", ctx.Err(), err)
		case <-time.After(max(wait, backoff)):
		}
	}
}

// httpClient returns a client that follows no redirect which would drop the body or the token.
func (c *Client) httpClient() *http.Client {
	client := *cmp.Or(c.HTTP, &http.Client{Timeout: time.Minute})
	own := client.CheckRedirect
	client.CheckRedirect = func(next *http.Request, via []*http.Request) error {
		switch {
		case next.Method != via[0].Method:
			return http.ErrUseLastResponse
		case own != nil:
			return own(next, via)
		case len(via) >= maxRedirects, c.Token != "" && next.Header.Get("Authorization") == "":
			return http.ErrUseLastResponse
		}
		return nil
	}
	return &client
}

// send sends r once. If a retry may help, it also returns the least time to wait.
func (c *Client) send(r *http.Request, into any) (time.Duration, error) {
	response, err := c.httpClient().Do(r)
	if errors.As(err, new(*tls.CertificateVerificationError)) || err != nil && r.URL.Host == "" {
		return 0, fmt.Errorf("belfry: %w", err)
	}
	if err != nil {
		return firstRetry, fmt.Errorf("belfry: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	body := io.LimitReader(response.Body, maxResponse)
	if response.StatusCode < http.StatusMultipleChoices {
		if into == nil {
			_, _ = io.Copy(io.Discard, body) // so that the connection is reused
			return 0, nil
		}
		if err := json.UnmarshalRead(body, into); err != nil {
			return firstRetry, fmt.Errorf("belfry: reading the response: %w", err)
		}
		return 0, nil
	}
	refusal := &Error{Status: response.StatusCode}
	if json.UnmarshalRead(body, refusal) != nil || refusal.Detail == "" {
		refusal = &Error{Status: response.StatusCode, Detail: byProxy + response.Status}
	}
	if to, err := response.Location(); err == nil && response.StatusCode < http.StatusBadRequest {
		refusal.Detail = fmt.Sprintf("the server redirects to %s (%s); correct Client.URL", to.Redacted(), response.Status)
	}
	if response.StatusCode != http.StatusTooManyRequests && response.StatusCode < http.StatusBadGateway {
		return 0, refusal
	}
	seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
	return max(min(time.Duration(seconds)*time.Second, time.Minute), firstRetry), refusal
}
