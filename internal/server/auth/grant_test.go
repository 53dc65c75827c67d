package auth

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json/v2"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/basepath"
)

// issuer is a provider that treats scopes as Dex and Keycloak do: it sends groups only for
// the scope "groups", and refuses a login with a scope that the client may not use.
type issuer struct {
	listed, allowed []string       // scopes besides openid, profile and email
	claims          map[string]any // of the person who logs in
	info            map[string]any // the user info, if the provider has that
	tokenStatus     int            // with which the exchange of a code fails, or 0

	base string // the path under which the server is mounted

	requested []string // the scopes of each request
	nonce     string
	log       bytes.Buffer // of the server
}

// start serves the provider and returns its URL.
func (i *issuer) start(t *testing.T) string {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: key}, nil)
	require.NoError(t, err)
	mux := http.NewServeMux()
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	serve := func(path string, body func() any) {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if path == "/token" && i.tokenStatus != 0 {
				w.WriteHeader(i.tokenStatus)
			}
			_ = json.MarshalWrite(w, body())
		})
	}
	standard := []string{"openid", "profile", "email"}
	serve("/.well-known/openid-configuration", func() any {
		config := map[string]any{
			"issuer": server.URL, "authorization_endpoint": server.URL + "/auth", "token_endpoint": server.URL + "/token",
			"jwks_uri": server.URL + "/keys", "scopes_supported": slices.Concat(standard, i.listed),
		}
		if i.info != nil {
			config["userinfo_endpoint"] = server.URL + "/info"
		}
		return config
	})
	serve("/info", func() any { return i.info })
	serve("/keys", func() any { return jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: &key.PublicKey}}} })
	mux.HandleFunc("/auth", func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		i.requested, i.nonce = append(i.requested, q.Get("scope")), q.Get("nonce")
		back := url.Values{"state": {q.Get("state")}, "code": {"code"}}
		for scope := range strings.FieldsSeq(q.Get("scope")) {
			if !slices.Contains(slices.Concat(standard, i.allowed), scope) {
				back.Set("error", "invalid_scope")
			}
		}
		http.Redirect(w, r, q.Get("redirect_uri")+"?"+back.Encode(), http.StatusFound)
	})
	serve("/token", func() any {
		claims := map[string]any{"iss": server.URL, "aud": "belfry", "sub": "1", "exp": time.Now().Add(time.Hour).Unix(), "nonce": i.nonce, "email": "ann@example.com"}
		maps.Copy(claims, i.claims)
		if !strings.Contains(i.requested[len(i.requested)-1], "groups") {
			delete(claims, "groups")
		}
		payload, _ := json.Marshal(claims)
		signed, _ := signer.Sign(payload)
		token, _ := signed.CompactSerialize()
		return map[string]any{"access_token": "a", "token_type": "Bearer", "id_token": token}
	})
	return server.URL
}

// login logs in at the issuer and returns the page at which the browser ends.
func (i *issuer) login(t *testing.T, o OIDC) string {
	t.Helper()
	w := newWorld(t, Options{})
	log := slog.New(slog.NewTextHandler(&i.log, nil))
	o.Issuer, o.ClientID, o.Redirect, o.NameClaim, o.GroupsClaim, o.Log = i.start(t), "belfry", w.server.URL+i.base+CallbackPath, "email", "groups", log
	gate, err := New(Options{Key: make([]byte, keyBytes), OIDC: connected(t, o), Log: log})
	require.NoError(t, err)
	mux := http.NewServeMux()
	mux.Handle(i.base+"/", basepath.Mount(i.base, gate.Wrap(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write([]byte(string(access.Of(r.Context()).Role) + " at " + r.URL.Path))
	}))))
	w.server.Config.Handler, w.browser.CheckRedirect = mux, nil
	_, _, body := w.request("GET", i.base+OIDCPath+"?next=/jobs", nil)
	return body
}

func TestAllGrantsApplyOnlyWithTheirOption(t *testing.T) {
	groups := []string{"groups"}
	grants := []Grant{{Group: "*", Role: access.Viewer}, {Group: "other", Role: access.Admin}, {Group: "ops", Role: access.Operator}}
	i := issuer{listed: groups, allowed: groups, claims: map[string]any{"groups": []string{"ops"}}}
	require.Equal(t, "viewer at /jobs", i.login(t, OIDC{Grants: grants}))
	require.Equal(t, "operator at /jobs", i.login(t, OIDC{Grants: grants, AllGrants: true}))
}

func TestOIDCScopes(t *testing.T) {
	const standard = "openid profile email"
	groups := []string{"groups"}
	ops := []Grant{{Group: "ops", Role: access.Admin}, {Group: "*", Role: access.Viewer}}
	for name, c := range map[string]struct {
		listed, allowed []string
		o               OIDC
		requested       []string
		page            string
	}{
		"listed":            {groups, groups, OIDC{Grants: ops}, []string{standard + " groups"}, "admin at /jobs"},
		"not listed":        {nil, nil, OIDC{Grants: ops}, []string{standard}, "viewer at /jobs"},
		"not needed":        {groups, groups, OIDC{Grants: ops[1:]}, []string{standard}, "viewer at /jobs"},
		"listed, refused":   {groups, nil, OIDC{Grants: ops}, []string{standard + " groups", standard}, "viewer at /jobs"},
		"set":               {nil, groups, OIDC{Grants: ops, Scopes: groups}, []string{"openid groups"}, "admin at /jobs"},
		"set without":       {groups, groups, OIDC{Grants: ops, Scopes: []string{"email", "openid"}}, []string{"email openid"}, "viewer at /jobs"},
		"set, refused":      {groups, nil, OIDC{Grants: ops, Scopes: groups}, []string{"openid groups"}, "change --oidc-scopes"},
		"no claim, no role": {nil, nil, OIDC{Grants: ops[:1]}, []string{standard}, "check --oidc-grant, --oidc-groups and --oidc-scopes"},
	} {
		t.Run(name, func(t *testing.T) {
			i := &issuer{listed: c.listed, allowed: c.allowed, claims: map[string]any{"groups": []string{"ops"}}}
			require.Contains(t, i.login(t, c.o), c.page)
			require.Equal(t, c.requested, i.requested)
		})
	}
}

func TestOIDCUnderPath(t *testing.T) {
	require.Equal(t, "operator at /jobs", (&issuer{base: "/cron"}).login(t, OIDC{Grants: everybody()}))
}

func TestOverageIsExplained(t *testing.T) {
	entra := func() *issuer {
		return &issuer{claims: map[string]any{
			"_claim_names":   map[string]string{"groups": "src1"},
			"_claim_sources": map[string]any{"src1": map[string]string{"endpoint": "getMemberObjects"}},
		}}
	}
	ops, guests := Grant{Group: "ops", Role: access.Admin}, Grant{Group: "guests", Role: access.Viewer}
	require.Contains(t, entra().login(t, OIDC{Grants: []Grant{ops}}), "--oidc-groups roles")
	require.Contains(t, entra().login(t, OIDC{Grants: append([]Grant{guests}, everybody()...)}), "overage", "a guest must not become an operator")

	i := entra()
	require.Equal(t, "operator at /jobs", i.login(t, OIDC{Grants: append([]Grant{ops}, everybody()...)}))
	require.Regexp(t, "WARN.*ann@example.com.*overage", i.log.String())
}

func TestUnreadableGroupsGiveNoHigherRole(t *testing.T) {
	grants := append([]Grant{{Group: "guests", Role: access.Viewer}}, everybody()...)
	for _, groups := range []any{[]any{map[string]any{"name": "guests"}}, map[string]any{"guests": true}} {
		i := &issuer{listed: []string{"groups"}, allowed: []string{"groups"}, claims: map[string]any{"groups": groups}}
		require.Contains(t, i.login(t, OIDC{Grants: grants}), "is not a list of names")
		require.Equal(t, "operator at /jobs", i.login(t, OIDC{Grants: everybody()}))
	}
}

func TestGrantsByAddress(t *testing.T) {
	p := &Provider{o: OIDC{NameClaim: "name", GroupsClaim: "groups", Grants: []Grant{
		{Group: "kim@example.com", Role: access.Admin}, {Group: "*@example.com", Role: access.Viewer},
	}}}
	for _, c := range []struct {
		claims map[string]any
		want   access.Role
	}{
		{map[string]any{"groups": []any{"kim@example.com"}}, access.Admin},
		{map[string]any{"email": "Kim@Example.com", "email_verified": true}, access.Admin},
		{map[string]any{"email": "\u212aim@example.com", "email_verified": true}, access.Viewer},
		{map[string]any{"email": "ann@example.com", "email_verified": "true"}, access.Viewer},
		{map[string]any{"email": "kim@example.com"}, ""},
		{map[string]any{"email": "kim@example.com", "email_verified": false}, ""},
		{map[string]any{"email": "ann@notexample.com", "email_verified": true}, ""},
		{map[string]any{"email": `"a@example.com"@example.org`, "email_verified": true}, ""},
		{map[string]any{"name": "kim@example.com", "email_verified": true}, ""},
	} {
		who, err := p.principal("1", c.claims)
		require.Equal(t, c.want, who.Role, c.claims)
		require.Equal(t, c.want == "", err != nil, c.claims)
	}
}

func TestWildcardIsLogged(t *testing.T) {
	i := &issuer{}
	require.Equal(t, "operator at /jobs", i.login(t, OIDC{Grants: everybody()}))
	require.Contains(t, i.log.String(), "admits everybody who can log in")

	for name, warnings := range map[string]int{
		"https://accounts.google.com": 2, "https://gitlab.com": 2, "https://gitlab.example.com": 0,
		"https://login.microsoftonline.com/9188040d-6c67-4c5b-b112-36a304b66dad/v2.0": 2,
		"https://login.microsoftonline.com/11111111-2222-3333-4444-555555555555/v2.0": 0,
	} {
		var log bytes.Buffer
		p := &Provider{o: OIDC{Issuer: name, Grants: everybody(), Log: slog.New(slog.NewTextHandler(&log, nil))}}
		p.o.warnOfWildcard()
		_, err := p.principal("1", nil)
		require.NoError(t, err)
		require.Equal(t, warnings, strings.Count(log.String(), "WARN"), "at the start and at the login: %s", name)
	}
}
