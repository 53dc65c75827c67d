package auth

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-json-experiment/json"
	"golang.org/x/oauth2"

	"github.com/belfry-cron/belfry/internal/core/access"
)

const (
	// loginTimeout is how long a person may take to log in at the provider.
	loginTimeout = 10 * time.Minute
	// providerTimeout limits requests to the provider.
	providerTimeout = 15 * time.Second
	// maxProviderAnswer limits its responses, in bytes.
	maxProviderAnswer = 1 << 20
)

// OIDC contains the settings of the provider.
type OIDC struct {
	Issuer, ClientID, ClientSecret string
	// Redirect is the URL of this server's CallbackPath, as registered at the
	// provider.
	Redirect string
	// NameClaim is the claim with a person's name, such as "email". GroupsClaim
	// is the one with the groups.
	NameClaim, GroupsClaim string
	// Scopes are requested besides "openid". If there are none, Discover chooses them.
	Scopes []string
	// Grants are checked in order. The first one that matches a person applies.
	// People without a match cannot log in.
	Grants []Grant
	// AllGrants makes all matching grants apply, not only the first.
	AllGrants bool
	Now       func() time.Time // default: time.Now
	Log       *slog.Logger     // nil discards
}

// Provider is an OIDC provider whose configuration has been read.
type Provider struct {
	o        OIDC
	provider *oidc.Provider
	verifier *oidc.IDTokenVerifier
	oauth    oauth2.Config
	// addGroups says that logins try groupsScope, which the settings do not name.
	addGroups bool

	usedStates replayCache // the states of finished logins
}

// Discover reads the provider's configuration.
func Discover(ctx context.Context, o OIDC) (*Provider, error) {
	// The provider keeps this context for reading its keys later, so it must
	// not end with ctx.
	kept := context.WithoutCancel(ctx)
	kept = withProviderClient(kept)
	p, err := oidc.NewProvider(kept, o.Issuer)
	if err != nil {
		return nil, fmt.Errorf("reading the configuration of the OIDC provider %s: %w", o.Issuer, err)
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	o.warnOfWildcard()
	scopes, addGroups := o.Scopes, false
	if len(scopes) == 0 {
		scopes = []string{"profile", "email"}
		addGroups = supportsScope(p, groupsScope) && slices.ContainsFunc(o.Grants, func(g Grant) bool { return g.Group != wildcard })
	}
	if !slices.Contains(scopes, oidc.ScopeOpenID) {
		scopes = append([]string{oidc.ScopeOpenID}, scopes...)
	}
	return &Provider{
		o: o, provider: p, addGroups: addGroups,
		verifier: p.VerifierContext(kept, &oidc.Config{ClientID: o.ClientID, Now: o.Now}),
		oauth: oauth2.Config{
			ClientID: o.ClientID, ClientSecret: o.ClientSecret, Endpoint: p.Endpoint(), RedirectURL: o.Redirect, Scopes: scopes,
		},
	}, nil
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

// Name returns the name of the provider for people.
func (p *Provider) Name() string { return p.o.Issuer }

// pendingLogin is an unfinished login, which is stored in a cookie.
type pendingLogin struct {
	State    string    `json:"s"`
	Nonce    string    `json:"n"`
	Verifier string    `json:"v"`
	Next     string    `json:"t"`
	Ends     time.Time `json:"e"`
	// Groups says that groupsScope was added to the scopes.
	Groups bool `json:"g,omitzero"`
}

// loginOIDC redirects a person to the provider.
func (g *Authenticator) loginOIDC(w http.ResponseWriter, r *http.Request) {
	g.redirectToProvider(w, r, localPath(r.URL.Query().Get("next")), g.o.OIDC.addGroups)
}

// redirectToProvider begins a login that continues at next.
func (g *Authenticator) redirectToProvider(w http.ResponseWriter, r *http.Request, next string, addGroups bool) {
	a := pendingLogin{
		State: random(), Nonce: random(), Verifier: oauth2.GenerateVerifier(),
		Next: next, Ends: g.o.Now().Add(loginTimeout), Groups: addGroups,
	}
	payload, err := json.Marshal(a)
	if err != nil {
		writeError(w, r, err)
		return
	}
	value := sign(deriveKey(g.o.Key, "oidc"), payload)
	if len(value) > maxCookie {
		writeError(w, r, &httpError{http.StatusBadRequest, "the redirect URL (next) is too long"})
		return
	}
	http.SetCookie(w, g.pendingLoginCookie(value, int(loginTimeout.Seconds())))
	config := g.o.OIDC.oauth
	if addGroups {
		config.Scopes = append(slices.Clone(config.Scopes), groupsScope)
	}
	to := config.AuthCodeURL(a.State, oidc.Nonce(a.Nonce), oauth2.S256ChallengeOption(a.Verifier))
	http.Redirect(w, r, to, http.StatusSeeOther)
}

func (g *Authenticator) pendingLoginCookie(value string, age int) *http.Cookie {
	c := g.sessions.cookie(value, age)
	c.Name += "-oidc"
	return c
}

// callback begins a session when the provider has sent a person back.
func (g *Authenticator) callback(w http.ResponseWriter, r *http.Request) {
	from := remoteOf(r)
	if g.failures.exhausted(from.address, g.o.Now()) {
		writeError(w, r, g.tooManyFailures())
		return
	}
	p, next, err := g.verifyCallback(r)
	if errors.Is(err, errGroupsRefused) {
		g.o.Log.Warn("the OIDC provider rejects the `groups` scope, so the login is repeated without it; allow it for this client, or set --oidc-scopes")
		g.redirectToProvider(w, r, next, false)
		return
	}
	http.SetCookie(w, g.pendingLoginCookie("", -1))
	if err != nil {
		g.failures.allow(from.address, g.o.Now())
		g.o.Log.Warn("login failed", "from", from.address, "why", err)
		if !errors.As(err, new(*httpError)) {
			err = &httpError{http.StatusForbidden, "the login failed. See the server's log for the reason"}
		}
		writeError(w, r, err)
		return
	}
	g.startSession(w, r, session{Name: p.Name, Role: p.Role, Scope: p.Scope, Grants: p.Grants, Ends: g.o.Now().Add(sessionTTL)}, next)
}

// errGroupsRefused means that the provider lists groupsScope but does not allow it for
// this client, which may get the groups without it.
var errGroupsRefused = errors.New("the provider refuses the scope groups")

// verifyCallback returns the principal of the person who was sent back by the
// provider, and the path to continue with.
func (g *Authenticator) verifyCallback(r *http.Request) (access.Principal, string, error) {
	var a pendingLogin
	c, err := r.Cookie(g.pendingLoginCookie("", 0).Name)
	if err == nil {
		var payload []byte
		if payload, err = verify(deriveKey(g.o.Key, "oidc"), c.Value); err == nil {
			err = json.Unmarshal(payload, &a)
		}
	}
	now, q := g.o.Now(), r.URL.Query()
	switch {
	case err != nil || !now.Before(a.Ends):
		return access.Principal{}, "", &httpError{http.StatusForbidden, "this login did not begin here, or took too long; try again"}
	case subtle.ConstantTimeCompare([]byte(q.Get("state")), []byte(a.State)) != 1 || !g.o.OIDC.usedStates.firstUse(a.State, a.Ends, now):
		return access.Principal{}, "", &httpError{http.StatusForbidden, "this login has already been used, or the answer belongs to another one; try again"}
	case q.Get("error") == "invalid_scope" && a.Groups:
		return access.Principal{}, a.Next, errGroupsRefused
	case q.Get("error") == "invalid_scope":
		return access.Principal{}, "", &httpError{http.StatusForbidden, "the provider refuses a scope; allow it for this client, or change --oidc-scopes: " + printable(q.Get("error_description"))}
	case q.Get("error") != "":
		return access.Principal{}, "", &httpError{http.StatusForbidden, "the provider says: " + printable(q.Get("error")+" "+q.Get("error_description"))}
	}
	p, err := g.o.OIDC.exchange(r.Context(), q.Get("code"), &a)
	return p, a.Next, err
}

// exchange exchanges the code for the person's claims and returns the
// principal.
func (p *Provider) exchange(ctx context.Context, code string, a *pendingLogin) (access.Principal, error) {
	ctx, cancel := context.WithTimeout(withProviderClient(ctx), providerTimeout)
	defer cancel()
	t, err := p.oauth.Exchange(ctx, code, oauth2.VerifierOption(a.Verifier))
	if err != nil {
		return access.Principal{}, fmt.Errorf("exchanging the code (check --oidc-client and --oidc-secret-file): %w", err)
	}
	raw, _ := t.Extra("id_token").(string)
	id, err := p.verifier.Verify(ctx, raw)
	if err != nil {
		return access.Principal{}, fmt.Errorf("checking the ID token: %w", err)
	}
	if subtle.ConstantTimeCompare([]byte(id.Nonce), []byte(a.Nonce)) != 1 {
		return access.Principal{}, errors.New("the ID token is for another login")
	}
	var claims map[string]any
	if err := id.Claims(&claims); err != nil {
		return access.Principal{}, fmt.Errorf("reading the claims: %w", err)
	}
	if err := p.addUserInfo(ctx, id.Subject, t, claims); err != nil {
		return access.Principal{}, err
	}
	return p.principal(id.Subject, claims)
}

// addUserInfo requests claims that are missing from the ID token.
func (p *Provider) addUserInfo(ctx context.Context, subject string, t *oauth2.Token, claims map[string]any) error {
	_, named := claims[p.o.NameClaim]
	_, grouped := claims[p.o.GroupsClaim]
	if named && grouped || p.provider.UserInfoEndpoint() == "" {
		return nil
	}
	info, err := p.provider.UserInfo(ctx, oauth2.StaticTokenSource(t))
	if err != nil {
		return fmt.Errorf("requesting the user info: %w", err)
	}
	if info.Subject != subject {
		return errors.New("the provider returned the data of another person")
	}
	more := map[string]any{}
	if err := info.Claims(&more); err != nil {
		return fmt.Errorf("reading the claims: %w", err)
	}
	for name, value := range more {
		if _, has := claims[name]; !has {
			claims[name] = value
		}
	}
	return nil
}

func random() string {
	var b [32]byte
	_, _ = rand.Read(b[:]) // never fails
	return base64.RawURLEncoding.EncodeToString(b[:])
}
