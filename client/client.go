package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	maxResponse = 8 << 20
	maxTries    = 4
	firstRetry  = 250 * time.Millisecond
)

// Client talks to a Belfry server. It is safe for concurrent use. All its requests are safe to repeat,
// and it retries them a few times while the server is unreachable or busy.
type Client struct {
	// URL is that of the server, such as https://belfry.example.org.
	URL string
	// Token comes from "belfry token create".
	Token string
	// HTTP sends the requests. The default has a timeout of a minute.
	HTTP *http.Client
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

// Error implements error.
func (e *Error) Error() string {
	parts := []string{"belfry: " + cmp.Or(e.Detail, http.StatusText(e.Status))}
	for _, f := range e.Fields {
		parts = append(parts, f.Location+": "+f.Message)
	}
	return strings.Join(parts, "; ")
}

func jobPath(job string) string { return "/jobs/" + url.PathEscape(job) }

// do sends a request with an optional idempotency key, and decodes the response. One without a body is a GET.
func (c *Client) do(ctx context.Context, path, key string, body, into any) (err error) {
	method, content := http.MethodGet, []byte(nil)
	if body != nil {
		method = http.MethodPost
		if content, err = json.Marshal(body); err != nil {
			return fmt.Errorf("belfry: %w", err)
		}
	}
	for try := 1; ; try++ {
		r, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(c.URL, "/")+"/api/v1"+path, bytes.NewReader(content))
		if err != nil {
			return fmt.Errorf("belfry: %w", err)
		}
		r.Header = http.Header{"Authorization": {"Bearer " + c.Token}, "Content-Type": {"application/json"}}
		if key != "" {
			r.Header.Set("Idempotency-Key", key)
		}
		wait, err := c.send(r, into)
		if wait == 0 || try == maxTries {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w (%w)", ctx.Err(), err)
		case <-time.After(max(wait, firstRetry<<(try-1))):
		}
	}
}

// send sends r once. If a retry may help, it also returns the least time to wait.
func (c *Client) send(r *http.Request, into any) (time.Duration, error) {
	response, err := cmp.Or(c.HTTP, &http.Client{Timeout: time.Minute}).Do(r)
	if err != nil {
		return firstRetry, fmt.Errorf("belfry: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	body := json.NewDecoder(io.LimitReader(response.Body, maxResponse))
	if response.StatusCode < http.StatusMultipleChoices {
		if err := body.Decode(into); err != nil {
			return firstRetry, fmt.Errorf("belfry: reading the response: %w", err)
		}
		return 0, nil
	}
	refusal := &Error{Status: response.StatusCode}
	_ = body.Decode(refusal) // a proxy sends no problem document
	if response.StatusCode != http.StatusTooManyRequests && response.StatusCode < http.StatusBadGateway {
		return 0, refusal
	}
	seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
	return max(min(time.Duration(seconds)*time.Second, time.Minute), firstRetry), refusal
}
