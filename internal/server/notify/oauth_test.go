package notify

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/emersion/go-smtp"
	"github.com/stretchr/testify/require"
)

// xoauth2Server accepts good-token, and repeats any other request in its refusal.
type xoauth2Server struct{ session *mailSession }

func (x xoauth2Server) Next(response []byte) ([]byte, bool, error) {
	if x.session.loggedIn = string(response) == "user=belfry\x01auth=Bearer good-token\x01\x01"; !x.session.loggedIn {
		return nil, true, &smtp.SMTPError{Code: 535, Message: "revoked: " + base64.StdEncoding.EncodeToString(response)}
	}
	return nil, true, nil
}

func TestTokenIsKeptUntilItIsRefused(t *testing.T) {
	for form, extra := range map[string]string{
		"grant_type=client_credentials&scope=mail":                     "",
		"grant_type=refresh_token&refresh_token=good-token&scope=mail": ", oauth_refresh_token_file: token",
	} {
		var issued atomic.Int32
		provider := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if id, secret, _ := r.BasicAuth(); id != "app" || secret != "correct+horse" || r.ParseForm() != nil || r.PostForm.Encode() != form {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			token := "good-token"
			if issued.Add(1) == 1 {
				token = "old-token"
			}
			w.Header().Set("Content-Type", "application/json")
			_, _ = fmt.Fprintf(w, `{"access_token": %q, "expires_in": 86400}`, token)
		}))
		t.Cleanup(provider.Close)
		m := (&mailServer{mechanism: "LOGIN XOAUTH2"}).start(t)
		fields := starttls + addresses + extra + `, user: belfry, oauth_token_url: "` + provider.URL +
			`", oauth_ca: ca, oauth_client_id: app, oauth_client_secret_file: password, oauth_scopes: [mail]`
		require.ErrorContains(t, New(Options{Settings: mailSettings(t, m.addr, m.ca, fields, "")}).Test(t.Context(), "mail"), `add it to "allow"`)
		require.Zero(t, issued.Load())

		s := New(Options{Settings: mailSettings(t, m.addr, m.ca, fields, "127.0.0.1")})
		require.ErrorContains(t, s.Test(t.Context(), "mail"), "revoked: ***")
		require.NoError(t, s.Test(t.Context(), "mail"))
		require.NoError(t, s.Test(t.Context(), "mail"))
		require.Len(t, m.all(), 2)
		require.EqualValues(t, 2, issued.Load())
	}
}

func TestRenewedRefreshTokenOutlivesARestart(t *testing.T) {
	presented := make(chan string, 1)
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		refresh := r.FormValue("refresh_token")
		presented <- refresh
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"access_token": "good-token", "refresh_token": "%s+"}`, refresh)
	}))
	t.Cleanup(provider.Close)
	m := (&mailServer{mechanism: "XOAUTH2"}).start(t)
	data := t.TempDir()
	startAndSend := func(file string) string {
		fields := starttls + addresses + `, user: belfry, oauth_token_url: "` + provider.URL +
			`", oauth_client_id: app, oauth_client_secret_file: password, oauth_refresh_token_file: ` + file
		require.NoError(t, New(Options{Data: data, Settings: mailSettings(t, m.addr, m.ca, fields, "127.0.0.1")}).Test(t.Context(), "mail"))
		return <-presented
	}
	require.Equal(t, "good-token", startAndSend("token"))
	require.Equal(t, "good-token+", startAndSend("token"))
	require.Equal(t, "good-token++", startAndSend("token"))
	require.Equal(t, "correct horse", startAndSend("password"), "a new token of the operator counts")
}
