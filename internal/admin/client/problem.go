package client

import (
	"crypto/tls"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/routes"
)

// ProblemError is a problem document (RFC 9457) from the server.
type ProblemError struct {
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
	// Job and Reason only come with some codes.
	Code   routes.Code `json:"code"`
	Job    string      `json:"job"`
	Reason string      `json:"reason"`
	Errors []struct {
		Message  string         `json:"message"`
		Location string         `json:"location"`
		Value    jsontext.Value `json:"value"`
	} `json:"errors"`

	// These are from the header of the response.
	etag       string
	retryAfter time.Duration
	// fromProxy says that the response was no problem document, and so did not come from Belfry.
	fromProxy bool
}

// Error implements error.
func (p *ProblemError) Error() string {
	text := p.Detail
	for _, e := range p.Errors {
		if e.Location == "body" { // about no single field
			text += "\n" + e.Message
			continue
		}
		text += "\n" + strings.TrimPrefix(strings.TrimPrefix(e.Location, "body."), "query.") + ": " + e.Message
	}
	if text == "" {
		text = p.Title
	}
	if p.fromProxy {
		return text
	}
	if p.Status == http.StatusUnprocessableEntity { // the mistake is the user's, and reads as it does without a server
		return strings.TrimPrefix(text, "the request is not valid\n")
	}
	return "server: " + text
}

// concerns reports whether the document lists an error at a location, such as "query.after".
func (p *ProblemError) concerns(location string) bool {
	for _, e := range p.Errors {
		if e.Location == location {
			return true
		}
	}
	return false
}

// problemWith returns the problem document in err if it has the HTTP status, and otherwise nil.
func problemWith(err error, status int) *ProblemError {
	if p, ok := errors.AsType[*ProblemError](err); ok && p.Status == status {
		return p
	}
	return nil
}

// UnreachableError means that the server did not respond.
type UnreachableError struct{ Cause error }

// Error implements error.
func (e *UnreachableError) Error() string {
	return "the server cannot be reached: " + e.Cause.Error()
}

// Unwrap returns the cause.
func (e *UnreachableError) Unwrap() error { return e.Cause }

// RouteError means that a request did not reach an operation of the API. It says nothing about
// whether the job or the run of the request exists.
type RouteError struct {
	text      string
	fromProxy bool
}

// Error implements error.
func (e *RouteError) Error() string { return e.text }

// notBelfry ends the error about a response that Belfry would not send.
const notBelfry = "; is it a Belfry server?"

// proxyError returns the error for a failed response that is no problem document, and so comes from a
// proxy. It names the proxy, and the setting that usually causes that status.
func (c *Client) proxyError(answer *http.Response, retryAfter time.Duration) error {
	proxy := "the proxy at " + c.o.URL
	if product, _, _ := strings.Cut(answer.Header.Get("Server"), " "); product != "" {
		proxy += fmt.Sprintf(" (%.40s)", product)
	}
	text := proxy + " responded with " + answer.Status
	switch status := answer.StatusCode; {
	case status == http.StatusRequestEntityTooLarge:
		text += ". Raise its limit for request bodies (client_max_body_size in nginx)"
	case status == http.StatusGatewayTimeout:
		text += ". The server is down, or needs longer than the proxy waits (proxy_read_timeout in nginx)"
	case status == http.StatusBadGateway, status == http.StatusServiceUnavailable:
		text += ". The server behind it may be down or restarting"
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		text += ". It must pass requests for " + routes.Prefix + "/ on without a login of its own"
	case status == http.StatusNotFound, status == http.StatusMethodNotAllowed:
		return &RouteError{c.o.URL + " responded with " + answer.Status + notBelfry + " Check the URL, and the routes of a proxy in front of the server", true}
	case status < http.StatusBadRequest:
		text = c.o.URL + " responded with " + answer.Status + notBelfry + " Check the URL, and whether a proxy redirects to its own login or to https"
	}
	return &ProblemError{Status: answer.StatusCode, Title: answer.Status, Detail: text, retryAfter: retryAfter, fromProxy: true}
}

// ifUnknownRoute returns a *RouteError if the request has reached no operation of the server, and otherwise p.
// A script must not take such a 404 for "the job does not exist".
func (c *Client) ifUnknownRoute(p *ProblemError, r *http.Request) error {
	path := r.URL.EscapedPath()
	emptyName := strings.HasSuffix(path, "/") || strings.Contains(path, "//")
	if emptyName {
		return p
	}
	hasSlash := strings.Contains(path, "%2F")
	switch {
	case p.Code == routes.CodeUnescapedSlash && hasSlash:
		return &RouteError{text: fmt.Sprintf("the server does not know the route %s %s. A proxy has probably decoded %%2F in it, "+
			"as nginx does if proxy_pass has a path (docs/operating/server.md). Otherwise, the server is too old", r.Method, path)}
	case p.Code == routes.CodeUnescapedSlash, p.Code == routes.CodeUnknownRoute, p.Status == http.StatusMethodNotAllowed:
		return &RouteError{text: fmt.Sprintf("the server is too old for this command: it does not know the route %s %s. Upgrade the server", r.Method, path)}
	}
	return p
}

// ifMissing returns missing if err is a 404 of an operation, and otherwise err. So
// commands get the same errors from a server as from Kafka.
func ifMissing(err, missing error) error {
	if problemWith(err, http.StatusNotFound) != nil {
		return missing
	}
	return err
}

// ifUnconfirmed adds a warning to the error of a change if the server may have made it anyway, as when a
// proxy gave up or the connection broke. The user should check before repeating it.
func ifUnconfirmed(err error, route routes.Route) error {
	p, answered := errors.AsType[*ProblemError](err)
	gaveUp := answered && p.fromProxy && p.Status >= http.StatusInternalServerError
	cutOff := errors.As(err, new(*UnreachableError)) && !neverSent(err)
	if !gaveUp && !cutOff {
		return err
	}
	check := "belfry audit"
	if route == routes.ChangeTimers { // the audit log does not have them
		check = "belfry timer list JOB"
	}
	return fmt.Errorf("%w\nThe change may have been made, or may still wait for Kafka. Once \"belfry status\" reports no problem with Kafka, check with %q before you repeat it", err, check)
}

// neverSent reports whether a request failed before the client had a connection, so that the server cannot have acted on it.
func neverSent(err error) bool {
	failed, ok := errors.AsType[*net.OpError](err)
	notConnected := ok && (failed.Op == "dial" || failed.Op == "proxyconnect")
	return notConnected || errors.As(err, new(*tls.CertificateVerificationError)) || errors.Is(err, http.ErrSchemeMismatch)
}
