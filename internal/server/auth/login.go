package auth

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/access"
)

// login begins a session for a token from a form.
func (g *Authenticator) login(w http.ResponseWriter, r *http.Request) {
	if g.o.Tokens == nil {
		writeError(w, r, &httpError{http.StatusNotFound, "this server does not accept tokens"})
		return
	}
	if err := r.ParseForm(); err != nil {
		writeError(w, r, &httpError{http.StatusBadRequest, "the form cannot be read"})
		return
	}
	if !r.PostForm.Has("token") && postedByProgram(r) {
		writeError(w, r, &httpError{http.StatusBadRequest, "this is the login URL, which expects the form field token. Send webhooks to /hooks/NAME"})
		return
	}
	next := localPath(r.PostForm.Get("next"))
	t, err := g.token(strings.TrimSpace(r.PostForm.Get("token")), remoteOf(r))
	if err != nil {
		g.o.Log.Warn("login failed", "from", remoteOf(r).address, "why", err)
		status := http.StatusUnauthorized
		if known := new(httpError); errors.As(err, &known) {
			status = known.status
		}
		http.Redirect(w, r, LoginPath+"?"+url.Values{"next": {next}, "failed": {strconv.Itoa(status)}}.Encode(), http.StatusSeeOther)
		return
	}
	p := t.Principal()
	ends := g.o.Now().Add(sessionTTL)
	if !t.EndsAt.IsZero() && t.EndsAt.Before(ends) {
		ends = t.EndsAt
	}
	g.startSession(w, r, session{Name: p.Name, Role: p.Role, Scope: p.Scope, Token: t.ID, Ends: ends}, next)
}

// Failure says why the login failed that led to a request for the login page, or
// returns "". The address contains a number, so that no link can put words of its
// own on the page.
func (g *Authenticator) Failure(r *http.Request) string {
	switch r.URL.Query().Get("failed") {
	case strconv.Itoa(http.StatusUnauthorized):
		return access.ErrToken.Error()
	case strconv.Itoa(http.StatusTooManyRequests):
		return g.tooManyFailures().Error()
	}
	return ""
}

// startSession begins a session and redirects to next.
func (g *Authenticator) startSession(w http.ResponseWriter, r *http.Request, s session, next string) {
	if err := g.sessions.begin(w, s, g.o.Now()); err != nil {
		writeError(w, r, err)
		return
	}
	g.o.Log.Info("login succeeded", "who", s.Name, "role", s.Role, "from", remoteOf(r).address)
	w.Header().Set("Cache-Control", "no-store")
	http.Redirect(w, r, next, http.StatusSeeOther)
}

// localPath returns next if it is a path of this server, and otherwise "/", so that
// nobody is redirected to another site.
func localPath(next string) string {
	u, err := url.Parse(next)
	if err != nil || u.IsAbs() || u.Host != "" || !strings.HasPrefix(next, "/") ||
		strings.HasPrefix(next, "//") || strings.ContainsAny(next, "\\\r\n\t") {
		return "/"
	}
	return next
}
