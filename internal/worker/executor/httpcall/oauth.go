package httpcall

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"golang.org/x/net/http/httpguts"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/belfry-cron/belfry/internal/core/egress"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

const (
	// maxTokenBytes bounds a token.
	maxTokenBytes = 32 << 10
	// unknownLifetime is assumed for a token without expires_in.
	unknownLifetime = 2 * time.Minute
	// forbiddenAge is how long a token is used that gets 403. Thousands of timers may get that
	// status, and a token for each would exceed the provider's rate limit.
	forbiddenAge = 5 * time.Second
)

// tokenKey identifies all that a token depends on. So a job gets no token without knowing the secrets for it.
func tokenKey(a *executor.Attempt) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", *a.HTTP.OAuth, a.SecretValues[job.OAuthSecret], a.SecretValues[job.ClientCertSecret]))
	return string(sum[:])
}

type roundTripFunc func(*http.Request) (*http.Response, error)

// RoundTrip implements http.RoundTripper.
func (f roundTripFunc) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

// fetchToken asks the provider, under the same address rules and proxy as a call. Its connections end with ctx.
func (e *Executor) fetchToken(ctx context.Context, transport *http.Transport, a *executor.Attempt) (*oauth2.Token, error) {
	client := &http.Client{
		Transport: roundTripFunc(func(req *http.Request) (*http.Response, error) {
			conn, err := e.connect(ctx, transport, req)
			if err != nil {
				return nil, err
			}
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			answer, err := conn.RoundTrip(req)
			if err == nil && e.proxyWantsLogin(req, answer) {
				_ = answer.Body.Close()
				return nil, egress.ProxyRefusal(answer.StatusCode)
			}
			return answer, err
		}),
		// A redirect would take the secret to another place.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	o := a.HTTP.OAuth
	grant := clientcredentials.Config{TokenURL: o.TokenURL, ClientID: o.ClientID, ClientSecret: a.SecretValues[job.OAuthSecret], Scopes: o.Scopes}
	if o.Audience != "" {
		grant.EndpointParams = url.Values{"audience": {o.Audience}}
	}
	token, err := kafka.RequestToken(context.WithValue(ctx, oauth2.HTTPClient, client), grant)
	if err != nil {
		return nil, explainTokenError(err)
	}
	if len(token.AccessToken) > maxTokenBytes || !httpguts.ValidHeaderFieldValue(token.AccessToken) {
		return nil, errors.New("the token does not fit into a header")
	}
	if token.Expiry.IsZero() {
		token.Expiry = time.Now().Add(unknownLifetime)
	}
	return token, nil
}

// explainTokenError quotes only known codes from an answer, because some providers repeat the secret.
func explainTokenError(err error) error {
	if request, ok := errors.AsType[*url.Error](err); ok {
		return request.Err
	}
	answer, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return errors.New("the answer has no token; it must be the provider's token endpoint")
	}
	switch answer.ErrorCode {
	case "invalid_client", "invalid_grant":
		return fmt.Errorf("the provider says %s; check client_id and client_secret", answer.ErrorCode)
	case "unauthorized_client", "unsupported_grant_type":
		return fmt.Errorf("the provider says %s; check client_secret, and that the client may use client credentials", answer.ErrorCode)
	case "invalid_scope", "invalid_target", "invalid_resource", "invalid_request", "access_denied":
		return fmt.Errorf("the provider says %s; check scopes and audience", answer.ErrorCode)
	}
	header := answer.Response.Header
	return &providerError{
		status:     answer.Response.StatusCode,
		retryAfter: egress.RetryAfter(header.Get("Retry-After"), header.Get("Date"), time.Now(), run.MaxRetryAfter),
	}
}

// providerError is an answer without a known code, such as that of a rate limit.
type providerError struct {
	status     int
	retryAfter time.Duration
}

func (e *providerError) Error() string {
	return fmt.Sprintf("the answer is %s; the provider's log has the reason", statusOf(e.status))
}
