package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/util/flowcontrol"
)

const (
	// requestTimeout bounds every request except those for logs.
	requestTimeout = 15 * time.Second
	// maxAnswer bounds an answer of the API server, and maxMessage what users see of its
	// messages, in bytes.
	maxAnswer  = 16 << 20
	maxMessage = 1000
	// readRate and readBurst bound the reads of all attempts together, per second and at once.
	readRate  = 100
	readBurst = 200
	// maxRetryAfter bounds the pause that an answer can ask for.
	maxRetryAfter = time.Minute
)

// client sends requests to an API server.
type client struct {
	http  *http.Client
	base  string
	reads flowcontrol.RateLimiter
	// throttled is the latest answer that asked for a pause.
	throttled atomic.Pointer[apiError]
}

// loadConfig reads a kubeconfig, or with "" the service account of this pod. Unlike kubectl, it
// never falls back from one to the other, or to ~/.kube/config.
func loadConfig(kubeconfig string) (*rest.Config, error) {
	if kubeconfig == "" {
		config, err := rest.InClusterConfig()
		if err != nil {
			return nil, fmt.Errorf("--in-cluster needs a pod with the token of a service account: %w", err)
		}
		return config, nil
	}
	file, err := clientcmd.LoadFromFile(kubeconfig)
	if err == nil {
		err = clientcmd.ResolveLocalPaths(file)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the kubeconfig %s: %w", kubeconfig, err)
	}
	config, err := clientcmd.NewNonInteractiveClientConfig(*file, "", &clientcmd.ConfigOverrides{}, nil).ClientConfig()
	if clientcmd.IsEmptyConfig(err) {
		return nil, fmt.Errorf("the kubeconfig %s has no current context with a cluster", kubeconfig)
	}
	return config, err
}

func newClient(config *rest.Config) (*client, error) {
	config.UserAgent = "belfry"
	if config.Proxy == nil { // only a kubeconfig's proxy-url counts, not the environment
		config.Proxy = func(*http.Request) (*url.URL, error) { return nil, nil }
	}
	base, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return nil, err
	}
	h, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, err
	}
	return &client{http: h, base: strings.TrimSuffix(base.String(), "/"), reads: flowcontrol.NewTokenBucketRateLimiter(readRate, readBurst)}, nil
}

// apiError is an answer of the API server other than a success.
type apiError struct {
	Code    int
	Message string
	retryAt time.Time
}

func (e *apiError) Error() string { return e.Message }

// hasCode reports whether err is an answer with this HTTP status.
func hasCode(err error, code int) bool {
	e, ok := errors.AsType[*apiError](err)
	return ok && e.Code == code
}

// refused reports whether err is an answer that the same request would get again.
func refused(err error) bool {
	e, ok := errors.AsType[*apiError](err)
	return ok && e.Code < http.StatusInternalServerError &&
		e.Code != http.StatusRequestTimeout && e.Code != http.StatusConflict && e.Code != http.StatusTooManyRequests
}

// pause returns how much longer the API server wants no requests.
func (c *client) pause() time.Duration {
	if e := c.throttled.Load(); e != nil {
		return time.Until(e.retryAt)
	}
	return 0
}

// retryAfter returns the pause that an answer asks for, or 0.
func retryAfter(resp *http.Response) (pause time.Duration) {
	text := resp.Header.Get("Retry-After")
	if seconds, err := strconv.ParseInt(text, 10, 32); err == nil {
		pause = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(text); err == nil {
		pause = time.Until(at)
	}
	if resp.StatusCode == http.StatusTooManyRequests {
		pause = max(pause, time.Second)
	}
	return min(pause, maxRetryAfter)
}

// get reads an object when it is its turn. Writes do not wait, because the lease was checked just before them.
func (c *client) get(ctx context.Context, path string, receive any) error {
	if err := c.reads.Wait(ctx); err != nil {
		return err
	}
	return c.call(ctx, http.MethodGet, path, nil, receive)
}

// open sends a request and returns the body of a successful answer. send may be nil. During a pause it
// sends nothing, and repeats the answer that asked for it.
func (c *client) open(ctx context.Context, method, path string, send any) (io.ReadCloser, error) {
	if c.pause() > 0 {
		return nil, c.throttled.Load()
	}
	var body []byte
	if send != nil {
		var err error
		if body, err = json.Marshal(send); err != nil {
			return nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "application/json, */*")
	req.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/merge-patch+json")
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode < http.StatusMultipleChoices {
		return resp.Body, nil
	}
	defer func() { _ = resp.Body.Close() }()
	var status apiError
	_ = decode(resp.Body, &status) // a proxy may answer with anything
	answer := &apiError{Code: resp.StatusCode, Message: shorten(cmp.Or(status.Message, "HTTP "+resp.Status))}
	if pause := retryAfter(resp); pause > max(0, c.pause()) && !refused(answer) && answer.Code != http.StatusConflict {
		answer.retryAt = time.Now().Add(pause)
		c.throttled.Store(answer)
	}
	return nil, answer
}

// call sends a request and decodes the answer into receive, which may be nil.
func (c *client) call(ctx context.Context, method, path string, send, receive any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	body, err := c.open(ctx, method, path, send)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	if receive == nil {
		receive = &struct{}{}
	}
	return decode(body, receive)
}

func decode(r io.Reader, into any) error {
	if err := json.UnmarshalRead(io.LimitReader(r, maxAnswer), into, json.MatchCaseInsensitiveNames(true)); err != nil {
		return fmt.Errorf("reading an answer of at most %d MiB: %w", maxAnswer>>20, err)
	}
	return nil
}

func shorten(message string) string {
	if len(message) > maxMessage {
		message = message[:maxMessage-len("…")] + "…"
	}
	return strings.ToValidUTF8(message, "")
}

// batchPath and corePath return the path of a resource in a namespace, or of one object of it.
func batchPath(namespace string, parts ...string) string {
	return pathIn("/apis/batch/v1", namespace, parts)
}

func corePath(namespace string, parts ...string) string { return pathIn("/api/v1", namespace, parts) }

func pathIn(group, namespace string, parts []string) string {
	path := []string{group, "namespaces", url.PathEscape(namespace)}
	for _, part := range parts {
		path = append(path, url.PathEscape(part))
	}
	return strings.Join(path, "/")
}
