package auth

import (
	"cmp"
	"encoding/json/v2"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
)

// issuerLike returns an issuer with the claims that a provider sends for the user Ann, and some changes.
func issuerLike(t *testing.T, provider string, changes map[string]any) *issuer {
	t.Helper()
	text, err := os.ReadFile("testdata/claims.json")
	require.NoError(t, err)
	var all map[string]struct {
		Token map[string]any `json:"token"`
		Info  map[string]any `json:"info"`
	}
	require.NoError(t, json.Unmarshal(text, &all))
	maps.Copy(all[provider].Token, changes)
	return &issuer{claims: all[provider].Token, info: all[provider].Info, allowed: []string{"groups"}}
}

// serve starts a server that uses the issuer, and whose pages show the principal. Its browser follows redirects.
func (i *issuer) serve(t *testing.T, o OIDC) *world {
	t.Helper()
	w := newWorld(t, Options{Tokens: NewTokens()})
	w.gate.o.Log = slog.New(slog.NewTextHandler(&i.log, nil))
	o.NameClaim, o.GroupsClaim = cmp.Or(o.NameClaim, "email"), cmp.Or(o.GroupsClaim, "groups")
	o.Issuer, o.ClientID, o.Redirect, o.Log, o.Scopes = i.start(t), "belfry", w.server.URL+CallbackPath, w.gate.o.Log, i.allowed
	w.gate.o.OIDC = connected(t, o)
	w.server.Config.Handler = w.gate.Wrap(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		who := access.Of(r.Context())
		_, _ = io.WriteString(w, "<"+who.Name+" is "+string(who.Role)+">")
	}))
	w.browser.CheckRedirect = nil
	return w
}

// grants parses a list such as "ops=admin *=viewer".
func grants(text string) (all []Grant) {
	for one := range strings.FieldsSeq(text) {
		group, role, _ := strings.Cut(one, "=")
		all = append(all, Grant{Group: group, Role: access.Role(role)})
	}
	return all
}

func TestClaimsOfProviders(t *testing.T) {
	type claims = map[string]any
	for name, c := range map[string]struct {
		provider, grants string
		changes          claims
		o                OIDC
		page, log        string
	}{
		"authentik admits a group":           {provider: "authentik", grants: "ops=admin", page: "<unverified:ann@example.com is admin>"},
		"authentik with its user name":       {provider: "authentik", grants: "ops=admin", o: OIDC{NameClaim: "preferred_username"}, page: "<ann is admin>"},
		"authentik admits no address":        {provider: "authentik", grants: "*@example.com=admin", page: "has not verified the address", log: "nearly_matched=\"[*@example.com: "},
		"the address as the claim of groups": {provider: "authentik", grants: "ann@example.com=admin", o: OIDC{GroupsClaim: "email"}, page: "has not verified the address"},
		"the address as the user name": {
			provider: "keycloak", grants: "/ops=admin", o: OIDC{NameClaim: "preferred_username"},
			changes: claims{"preferred_username": "Ann@example.com"}, page: "<unverified:Ann@example.com is admin>",
		},
		"a restricted address gets no more":  {provider: "authentik", grants: "ann@example.com=viewer ops=admin", page: "a grant restricts this address"},
		"grants that add up restrict nobody": {provider: "authentik", grants: "ann@example.com=viewer ops=admin", o: OIDC{AllGrants: true}, page: "is admin>", log: "nearly matches"},
		"Keycloak sends paths":               {provider: "keycloak", grants: "ops=admin dev=viewer", page: "not in a group", log: `groups=[/ops] nearly_matched="[ops: the provider calls a group /ops.`},
		"Keycloak without a mapper":          {provider: "keycloak", grants: "ops=admin", changes: claims{"groups": nil}, page: "sent no claim", log: "missing_claims=[groups]"},
		"Okta verifies in the user info":     {provider: "okta", grants: "ann@example.com=admin *=viewer", page: "<ann@example.com is admin>"},
		"Okta's names are verified":          {provider: "okta", grants: "ops=admin", page: "<ann@example.com is admin>"},
		"the user info has another address":  {provider: "okta", grants: "bob@example.com=admin *=viewer", changes: claims{"email": "bob@example.com"}, page: "<unverified:bob@example.com is viewer>"},
		"Entra with xms_edov":                {provider: "entra", grants: "*@example.com=viewer", changes: claims{"xms_edov": true}, page: "<ann@example.com is viewer>"},
		"xms_edov as text":                   {provider: "entra", grants: "*@example.com=viewer", changes: claims{"xms_edov": "1"}, page: "<ann@example.com is viewer>"},
		"xms_edov does not overrule":         {provider: "authentik", grants: "*@example.com=viewer", changes: claims{"xms_edov": true}, page: "has not verified"},
		"Entra denies the domain":            {provider: "entra", grants: "*@example.com=viewer", changes: claims{"xms_edov": false}, page: "has not verified"},
		"Entra without xms_edov":             {provider: "entra", grants: "*@example.com=viewer", page: "Entra ID: xms_edov", log: "missing_claims=[email_verified]"},
		"Entra falls back with a warning":    {provider: "entra", grants: "ann@example.com=admin *=viewer", page: "<unverified:ann@example.com is viewer>", log: "Entra ID: xms_edov"},
		"Entra with roles":                   {provider: "entra", grants: "ops=admin", o: OIDC{NameClaim: "preferred_username", GroupsClaim: "roles"}, page: "<ann@example.com is admin>"},
		"Google":                             {provider: "google", grants: "*@example.com=viewer", page: "<ann@example.com is viewer>"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := issuerLike(t, c.provider, c.changes)
			c.o.Grants = grants(c.grants)
			_, _, page := i.serve(t, c.o).request("GET", OIDCPath, nil)
			require.Contains(t, page, c.page)
			require.Contains(t, i.log.String(), c.log)
		})
	}
}

func TestGoogleAdmitsOnlyTheOrganisationToADomain(t *testing.T) {
	p, err := NewProvider(OIDC{
		Issuer: "https://accounts.google.com", NameClaim: "email", GroupsClaim: "groups",
		Grants: grants("guest@example.net=operator *@example.com=editor *@gmail.com=viewer"),
	})
	require.NoError(t, err)
	login := func(changes map[string]any) (access.Role, error) {
		who, err := p.principal("1", issuerLike(t, "google", changes).claims)
		return who.Role, err
	}
	for want, changes := range map[access.Role]map[string]any{
		access.Editor: nil, access.Operator: {"hd": nil, "email": "guest@example.net"}, access.Viewer: {"hd": nil, "email": "bob@gmail.com"},
	} {
		role, err := login(changes)
		require.NoError(t, err)
		require.Equal(t, want, role)
	}
	_, err = login(map[string]any{"hd": nil})
	require.ErrorContains(t, err, "personal Google account")
}

func TestOnlyWrongCodesLimitSingleSignOn(t *testing.T) {
	i := issuerLike(t, "authentik", nil)
	w := i.serve(t, OIDC{Grants: grants("ops=admin")})
	repeat := func(path string, headers ...string) (last int) {
		for range 12 {
			last, _, _ = w.request("GET", path, nil, headers...)
		}
		return last
	}
	require.Equal(t, http.StatusTooManyRequests, repeat("/api/v1/me", "Authorization: Bearer old"))
	require.Equal(t, http.StatusForbidden, repeat(CallbackPath))
	i.claims["groups"] = "guests"
	require.Equal(t, http.StatusForbidden, repeat(OIDCPath))
	i.claims["groups"], i.tokenStatus = "ops", http.StatusBadGateway
	require.Equal(t, http.StatusServiceUnavailable, repeat(OIDCPath))
	i.tokenStatus = 0
	require.Equal(t, http.StatusOK, repeat(OIDCPath))
	i.tokenStatus = http.StatusBadRequest
	require.Equal(t, http.StatusTooManyRequests, repeat(OIDCPath))
}
