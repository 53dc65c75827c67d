package auth

import (
	"encoding/json/v2"
	"net/http"
	"slices"
	"time"
)

const (
	// loginTimeout is how long a person may take to log in at the provider.
	loginTimeout = 10 * time.Minute
	// maxPendingLogins is in how many tabs of one browser a login can be under way.
	maxPendingLogins = 4
)

// pendingLogin is an unfinished login, which is stored in a cookie.
type pendingLogin struct {
	State    string    `json:"s"`
	Nonce    string    `json:"n"`
	Verifier string    `json:"v"`
	Next     string    `json:"t"`
	Ends     time.Time `json:"e"`
	// Groups says that groupsScope was added to the scopes.
	Groups bool `json:"g,omitzero"`
	// Earlier has the logins of other tabs. It is only set within the cookie.
	Earlier []pendingLogin `json:"p,omitempty"`
}

// pendingLogins returns the logins of a browser that have not expired, newest first.
func (g *Authenticator) pendingLogins(r *http.Request) []pendingLogin {
	c, err := r.Cookie(g.pendingLoginCookie("", 0).Name)
	if err != nil {
		return nil
	}
	var newest pendingLogin
	payload, err := verify(deriveKey(g.o.Key, "oidc"), c.Value)
	if err != nil || json.Unmarshal(payload, &newest) != nil {
		return nil
	}
	all := append([]pendingLogin{newest}, newest.Earlier...)
	all[0].Earlier = nil
	return slices.DeleteFunc(all, func(a pendingLogin) bool { return !g.o.Now().Before(a.Ends) })
}

// setPendingLogins stores as many of the logins as fit into the cookie, and at least the first. Without any, it removes the cookie.
func (g *Authenticator) setPendingLogins(w http.ResponseWriter, all []pendingLogin) error {
	if len(all) == 0 {
		http.SetCookie(w, g.pendingLoginCookie("", -1))
		return nil
	}
	for n := min(len(all), maxPendingLogins); n > 0; n-- {
		newest := all[0]
		newest.Earlier = all[1:n]
		payload, err := json.Marshal(newest)
		if err != nil {
			return err
		}
		value := sign(deriveKey(g.o.Key, "oidc"), payload)
		if len(value) <= maxCookie {
			http.SetCookie(w, g.pendingLoginCookie(value, int(loginTimeout.Seconds())))
			return nil
		}
	}
	return &httpError{http.StatusBadRequest, "the redirect URL (next) is too long"}
}

func (g *Authenticator) pendingLoginCookie(value string, age int) *http.Cookie {
	c := g.sessions.cookie(value, age)
	c.Name += "-oidc"
	return c
}
