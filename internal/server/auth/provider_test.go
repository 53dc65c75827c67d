package auth

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// connected returns a provider that was connected with a context that has ended since.
func connected(t *testing.T, o OIDC) *Provider {
	t.Helper()
	p, err := NewProvider(o)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	require.NoError(t, p.Connect(ctx, "secret"))
	return p
}

func TestConnectTellsAWrongIssuerFromAnOutage(t *testing.T) {
	answer := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
		}
	}
	cutOff := func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Length", "100") }
	for name, c := range map[string]struct {
		server *httptest.Server
		wrong  bool
	}{
		"not found":      {httptest.NewServer(answer(404, "")), true},
		"another issuer": {httptest.NewServer(answer(200, `{"issuer": "https://example.org"}`)), true},
		"a web page":     {httptest.NewServer(answer(200, "<html>")), true},
		"bad gateway":    {httptest.NewServer(answer(502, "")), false},
		"rate limit":     {httptest.NewServer(answer(429, "")), false},
		"cut off":        {httptest.NewServer(http.HandlerFunc(cutOff)), false},
		"certificate":    {httptest.NewTLSServer(answer(404, "")), false},
	} {
		p, err := NewProvider(OIDC{Issuer: c.server.URL})
		require.NoError(t, err)
		err = p.Connect(t.Context(), "")
		c.server.Close()
		require.Error(t, err, name)
		require.Equal(t, c.wrong, errors.Is(err, ErrWrongIssuer), "%s: %v", name, err)
	}
	_, err := NewProvider(OIDC{Issuer: "login.example.org"})
	require.ErrorContains(t, err, "must be a URL")
}

func TestSingleSignOnIsUnavailableUntilConnected(t *testing.T) {
	p, err := NewProvider(OIDC{Issuer: new(issuer).start(t), Grants: everybody()})
	require.NoError(t, err)
	w := newWorld(t, Options{OIDC: p})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, p.Connect(ended, ""), context.Canceled)

	require.True(t, w.gate.Logins().Unavailable)
	for _, path := range []string{OIDCPath, CallbackPath} {
		status, _, body := w.request("GET", path, nil)
		require.Equal(t, http.StatusServiceUnavailable, status)
		require.Contains(t, body, "single sign-on is unavailable")
	}
	_, to, _ := w.request("GET", "/jobs", nil)
	require.Equal(t, "/login?next=%2Fjobs", to)

	require.NoError(t, p.Connect(t.Context(), ""))
	require.Error(t, p.Connect(ended, ""))
	require.False(t, w.gate.Logins().Unavailable, "a later failure changes nothing")
	status, _, _ := w.request("GET", OIDCPath, nil)
	require.Equal(t, http.StatusSeeOther, status)
}
