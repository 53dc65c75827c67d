package auth

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

const (
	// providerTimeout limits requests to the provider.
	providerTimeout = 15 * time.Second
	// maxProviderAnswer limits its responses, in bytes.
	maxProviderAnswer = 1 << 20
)

// ErrWrongIssuer means that the address of the issuer answers, but not as that provider.
// Unlike an outage, this usually lasts until somebody changes the setting.
var ErrWrongIssuer = errors.New("check --oidc-issuer")

// OIDC contains the settings of the provider.
type OIDC struct {
	Issuer, ClientID string
	// Redirect is the URL of this server's CallbackPath, as registered at the
	// provider.
	Redirect string
	// NameClaim is the claim with a person's name, such as "email". GroupsClaim
	// is the one with the groups.
	NameClaim, GroupsClaim string
	// Scopes are requested besides "openid". If there are none, Connect chooses them.
	Scopes []string
	// Grants are checked in order. The first one that matches a person applies.
	// People without a match cannot log in.
	Grants []Grant
	// AllGrants makes all matching grants apply, not only the first.
	AllGrants bool
	Now       func() time.Time // default: time.Now
	Log       *slog.Logger     // nil discards
}

// Provider is an OIDC provider. People can log in there once Connect has succeeded.
type Provider struct {
	o OIDC
	// connection is nil until Connect has succeeded.
	connection atomic.Pointer[connection]

	// failure is nil unless the latest login has failed for a cause that all users share.
	failure atomic.Pointer[exchangeFailure]

	usedStates replayCache // the states of finished logins
}

// connection is what one call of Connect has found out. It is not changed afterwards.
type connection struct {
	provider *oidc.Provider
	verifier *oidc.IDTokenVerifier
	oauth    oauth2.Config
	// addGroups says that logins try groupsScope, which the settings do not name.
	addGroups bool
}

// NewProvider checks the settings. It does not contact the provider.
func NewProvider(o OIDC) (*Provider, error) {
	u, err := url.Parse(o.Issuer)
	isWebURL := err == nil && u.Host != "" && slices.Contains([]string{"http", "https"}, u.Scheme)
	if !isWebURL {
		return nil, fmt.Errorf("--oidc-issuer must be a URL such as https://login.example.org, not %q", o.Issuer)
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	o.warnOfWildcard()
	return &Provider{o: o}, nil
}

// Name returns the name of the provider for people.
func (p *Provider) Name() string { return p.o.Issuer }

// Connect reads the provider's configuration. It may be called repeatedly while requests
// are served, and a call that fails changes nothing. The error wraps ErrWrongIssuer if the
// answer shows that the setting is wrong.
func (p *Provider) Connect(ctx context.Context, clientSecret string) error {
	found, err := discover(ctx, p.o.Issuer)
	if err != nil {
		return fmt.Errorf("reading the configuration of the OIDC provider %s: %w", p.o.Issuer, err)
	}
	scopes, addGroups := p.o.Scopes, false
	if len(scopes) == 0 {
		scopes = []string{"profile", "email"}
		addGroups = supportsScope(found, groupsScope) && slices.ContainsFunc(p.o.Grants, func(g Grant) bool { return g.Group != wildcard })
	}
	if !slices.Contains(scopes, oidc.ScopeOpenID) {
		scopes = append([]string{oidc.ScopeOpenID}, scopes...)
	}
	// The verifier keeps this context for reading the keys later, so it must not end with ctx.
	kept := withProviderClient(context.WithoutCancel(ctx))
	p.connection.Store(&connection{
		provider: found, addGroups: addGroups,
		verifier: found.VerifierContext(kept, &oidc.Config{ClientID: p.o.ClientID, Now: p.o.Now}),
		oauth: oauth2.Config{
			ClientID: p.o.ClientID, ClientSecret: clientSecret, Endpoint: found.Endpoint(), RedirectURL: p.o.Redirect, Scopes: scopes,
		},
	})
	return nil
}

// exchangeFailure is an outage of the provider's token endpoint, or its rejection of the client.
type exchangeFailure struct {
	err error
	at  time.Time
}

// failureLasts is for how long a failure is reported if nobody tries to log in again.
const failureLasts = 15 * time.Minute

// noteExchange is called with the result of each request for tokens. A wrong code says nothing about the provider.
func (p *Provider) noteExchange(err error) {
	answer, answered := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case err == nil:
		p.failure.Store(nil)
	case errors.Is(err, context.Canceled): // the user has left
	case isOutage(err):
		p.failure.Store(&exchangeFailure{errors.New("the provider's token endpoint has failed at the latest login"), time.Now()})
	case answered && slices.Contains([]string{"invalid_client", "unauthorized_client"}, answer.ErrorCode):
		p.failure.Store(&exchangeFailure{errors.New("the provider has rejected the client at the latest login. Check --oidc-client, and whether its secret has expired"), time.Now()})
	}
}

// LoginProblem returns why logins fail although Connect succeeds, or nil. Only a login can show that a client secret has expired.
func (p *Provider) LoginProblem() error {
	f := p.failure.Load()
	if f == nil || time.Since(f.at) > failureLasts {
		return nil
	}
	return f.err
}

// discover requests the configuration of an issuer.
func discover(ctx context.Context, issuer string) (*oidc.Provider, error) {
	client := &http.Client{Timeout: providerTimeout, Transport: discoveryTransport{}}
	found, err := oidc.NewProvider(oidc.ClientContext(ctx, client), issuer)
	if err != nil && !errors.As(err, new(*url.Error)) { // a document arrived, but not the right one
		return nil, fmt.Errorf("%w; %w", err, ErrWrongIssuer)
	}
	return found, err
}

// discoveryTransport turns a bad status and an incomplete body into errors of the request.
// Package oidc reports them as plain text, which does not tell an outage from a wrong setting.
type discoveryTransport struct{}

// RoundTrip implements http.RoundTripper.
func (discoveryTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := providerTransport{}.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(answer.Body)
	_ = answer.Body.Close() // nothing was written
	switch status := answer.StatusCode; {
	case status >= http.StatusInternalServerError, status == http.StatusRequestTimeout, status == http.StatusTooManyRequests:
		return nil, errors.New(printable(answer.Status))
	case status >= http.StatusBadRequest:
		return nil, fmt.Errorf("%s; %w", printable(answer.Status), ErrWrongIssuer)
	case err != nil:
		return nil, err
	}
	answer.Body = io.NopCloser(bytes.NewReader(body))
	return answer, nil
}

// groupsScope is the scope without which Dex and Okta send no groups. It is not part of
// the standard, and providers that do not know it may refuse the login.
const groupsScope = "groups"

// supportsScope reports whether the provider's configuration lists the scope.
func supportsScope(p *oidc.Provider, scope string) bool {
	var config struct {
		Scopes []string `json:"scopes_supported"`
	}
	return p.Claims(&config) == nil && slices.Contains(config.Scopes, scope)
}

// withProviderClient returns a context with the HTTP client for requests to the provider.
func withProviderClient(ctx context.Context) context.Context {
	return oidc.ClientContext(ctx, &http.Client{Timeout: providerTimeout, Transport: providerTransport{}})
}

// providerTransport limits the size of responses, which package oidc reads whole.
type providerTransport struct{}

// RoundTrip implements http.RoundTripper.
func (providerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := http.DefaultTransport.RoundTrip(r)
	if err == nil {
		answer.Body = http.MaxBytesReader(nil, answer.Body, maxProviderAnswer)
	}
	return answer, err
}
