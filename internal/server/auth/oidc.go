package auth

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/belfry-cron/belfry/internal/core/access"
)

// errUnavailable refuses a login at a provider for which Connect has not succeeded yet.
var errUnavailable error = &httpError{
	http.StatusServiceUnavailable,
	"single sign-on is unavailable, because the server cannot connect to the provider. Try again later, or log in with a token",
}

// loginOIDC redirects a person to the provider.
func (g *Authenticator) loginOIDC(w http.ResponseWriter, r *http.Request) {
	c := g.o.OIDC.connection.Load()
	if c == nil {
		writeError(w, r, errUnavailable)
		return
	}
	g.redirectToProvider(w, r, localPath(r.URL.Query().Get("next")), c.addGroups)
}

// redirectToProvider begins a login that continues at next.
func (g *Authenticator) redirectToProvider(w http.ResponseWriter, r *http.Request, next string, addGroups bool) {
	a := pendingLogin{
		State: random(), Nonce: random(), Verifier: oauth2.GenerateVerifier(),
		Next: next, Ends: g.o.Now().Add(loginTimeout), Groups: addGroups,
	}
	if err := g.setPendingLogins(w, append([]pendingLogin{a}, g.otherLogins(r)...)); err != nil {
		writeError(w, r, err)
		return
	}
	config := g.o.OIDC.connection.Load().oauth
	if addGroups {
		config.Scopes = append(slices.Clone(config.Scopes), groupsScope)
	}
	to := config.AuthCodeURL(a.State, oidc.Nonce(a.Nonce), oauth2.S256ChallengeOption(a.Verifier))
	http.Redirect(w, r, to, http.StatusSeeOther)
}

// otherLogins returns the pending logins of a browser, without the one that r answers.
func (g *Authenticator) otherLogins(r *http.Request) []pendingLogin {
	return slices.DeleteFunc(g.pendingLogins(r), answeredBy(r))
}

func answeredBy(r *http.Request) func(pendingLogin) bool {
	state := []byte(r.URL.Query().Get("state"))
	return func(a pendingLogin) bool { return subtle.ConstantTimeCompare(state, []byte(a.State)) == 1 }
}

// callback begins a session when the provider has sent a person back.
func (g *Authenticator) callback(w http.ResponseWriter, r *http.Request) {
	if g.o.OIDC.connection.Load() == nil {
		writeError(w, r, errUnavailable)
		return
	}
	p, next, err := g.verifyCallback(r)
	if errors.Is(err, errGroupsRefused) {
		g.o.Log.Warn("the OIDC provider rejects the `groups` scope, so the login is repeated without it; allow it for this client, or set --oidc-scopes")
		g.redirectToProvider(w, r, next, false)
		return
	}
	_ = g.setPendingLogins(w, g.otherLogins(r)) // they have fitted before
	if err != nil {
		g.refuseCallback(w, r, err)
		return
	}
	g.startSession(w, r, session{Name: p.Name, Role: p.Role, Scope: p.Scope, Grants: p.Grants, Ends: g.o.Now().Add(sessionTTL)}, next)
}

// refuseCallback logs why a login has failed, and tells the user as much as is safe.
func (g *Authenticator) refuseCallback(w http.ResponseWriter, r *http.Request, err error) {
	log := g.o.Log
	if refused, ok := errors.AsType[*refusedError](err); ok {
		log = log.With(refused.mismatch.attributes()...)
	}
	log.Warn("login failed", "from", remoteOf(r).address, "why", err)
	switch {
	case errors.As(err, new(*httpError)):
	case isOutage(err):
		err = errUnavailable
	default:
		err = &httpError{http.StatusForbidden, "the login failed. See the server's log for the reason"}
	}
	writeError(w, r, err)
}

// isOutage reports whether the provider did not answer a request, or failed itself.
func isOutage(err error) bool {
	if answer, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		return answer.Response.StatusCode >= http.StatusInternalServerError
	}
	return errors.As(err, new(*url.Error))
}

// errGroupsRefused means that the provider lists groupsScope but does not allow it for
// this client, which may get the groups without it.
var errGroupsRefused = errors.New("the provider refuses the scope groups")

// verifyCallback returns the principal of the person who was sent back by the
// provider, and the path to continue with.
func (g *Authenticator) verifyCallback(r *http.Request) (access.Principal, string, error) {
	now, q, pending := g.o.Now(), r.URL.Query(), g.pendingLogins(r)
	if len(pending) == 0 {
		return access.Principal{}, "", &httpError{http.StatusForbidden, "this login did not begin here, or took too long; try again"}
	}
	i := slices.IndexFunc(pending, answeredBy(r))
	a := pending[max(i, 0)]
	switch {
	case i < 0 || !g.o.OIDC.usedStates.firstUse(a.State, a.Ends, now):
		return access.Principal{}, "", &httpError{http.StatusForbidden, "this login has already been used, or the answer belongs to another one; try again"}
	case q.Get("error") == "invalid_scope" && a.Groups:
		return access.Principal{}, a.Next, errGroupsRefused
	case q.Get("error") == "invalid_scope":
		return access.Principal{}, "", &httpError{http.StatusForbidden, "the provider refuses a scope; allow it for this client, or change --oidc-scopes: " + printable(q.Get("error_description"))}
	case q.Get("error") != "":
		return access.Principal{}, "", &httpError{http.StatusForbidden, "the provider says: " + printable(q.Get("error")+" "+q.Get("error_description"))}
	}
	// Only codes that the provider rejects count against an address. A whole office can share one,
	// and must not be locked out by a wrong token, a user without a role or an outage.
	address := remoteOf(r).address
	if g.wrongCodes.exhausted(address, now) {
		return access.Principal{}, "", g.tooManyFailures()
	}
	p, err := g.o.OIDC.exchange(r.Context(), q.Get("code"), &a)
	if errors.As(err, new(*oauth2.RetrieveError)) && !isOutage(err) {
		g.wrongCodes.allow(address, now)
	}
	return p, a.Next, err
}

// exchange exchanges the code for the person's claims and returns the
// principal.
func (p *Provider) exchange(ctx context.Context, code string, a *pendingLogin) (access.Principal, error) {
	ctx, cancel := context.WithTimeout(withProviderClient(ctx), providerTimeout)
	defer cancel()
	c := p.connection.Load()
	t, err := c.oauth.Exchange(ctx, code, oauth2.VerifierOption(a.Verifier))
	p.noteExchange(err)
	if isOutage(err) {
		return access.Principal{}, fmt.Errorf("exchanging the code: %w", err)
	}
	if err != nil {
		return access.Principal{}, fmt.Errorf("exchanging the code (check --oidc-client and --oidc-secret-file): %w", err)
	}
	raw, _ := t.Extra("id_token").(string)
	id, err := c.verifier.Verify(ctx, raw)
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

// addUserInfo requests claims that are missing from the ID token. Okta, for example, only says
// in the user info whether an address is verified.
func (p *Provider) addUserInfo(ctx context.Context, subject string, t *oauth2.Token, claims map[string]any) error {
	_, named := claims[p.o.NameClaim]
	_, grouped := claims[p.o.GroupsClaim]
	usesAddress := p.o.NameClaim == claimEmail || slices.ContainsFunc(p.o.Grants, Grant.isForAddresses)
	lacksAddress := usesAddress && (claims[claimEmail] == nil || verification(claims) == nil)
	complete := named && grouped && !lacksAddress
	provider := p.connection.Load().provider
	if complete || provider.UserInfoEndpoint() == "" {
		return nil
	}
	info, err := provider.UserInfo(ctx, oauth2.StaticTokenSource(t))
	if err != nil && named && grouped { // the groups may be enough, as where a firewall blocks Entra ID's second host
		p.o.Log.Warn("cannot request the user info, so the user's address counts as unverified", "error", err)
		return nil
	}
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
	addClaims(claims, more)
	return nil
}

func random() string {
	var b [32]byte
	_, _ = rand.Read(b[:]) // never fails
	return base64.RawURLEncoding.EncodeToString(b[:])
}
