package kubernetes

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

const (
	// requestTimeout bounds every request except those for logs.
	requestTimeout = 15 * time.Second
	// maxAnswer bounds an answer of the API server, and maxMessage what users see of its
	// messages, in bytes.
	maxAnswer  = 16 << 20
	maxMessage = 1000
)

// client sends requests to an API server.
type client struct {
	http *http.Client
	base string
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
	return &client{http: h, base: strings.TrimSuffix(base.String(), "/")}, nil
}

// apiError is an answer of the API server other than a success.
type apiError struct {
	Code    int
	Message string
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

// open sends a request and returns the body of a successful answer. send may be nil.
func (c *client) open(ctx context.Context, method, path string, send any) (io.ReadCloser, error) {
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
	return nil, &apiError{Code: resp.StatusCode, Message: shorten(cmp.Or(status.Message, "HTTP "+resp.Status))}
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
