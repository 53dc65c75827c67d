package system

import (
	"net/http"

	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// loginBody is what the login page offers.
type loginBody struct {
	auth.Logins
	Next     string
	Path     string
	Problem  string // why the last login failed
	OIDCPath string
}

// Login shows the ways to log in.
func (s Pages) Login(w http.ResponseWriter, r *http.Request) {
	b := loginBody{Next: view.LocalPath(r.URL.Query().Get("next")), Path: auth.LoginPath, OIDCPath: auth.OIDCPath}
	if s.Auth != nil {
		b.Logins, b.Problem = s.Auth.Logins(), view.Capital(s.Auth.Failure(r))
	}
	s.Show(w, r, s.ReaderOf(r), http.StatusOK, site.Frame{Page: "login", Timeless: true, Title: "Log in", Body: b})
}
