package auth

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json/v2"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/access"
)

const (
	keyBytes = 32

	// sessionTTL is how long a session lasts, and localSessionTTL how long it lasts
	// with "up".
	sessionTTL      = 12 * time.Hour
	localSessionTTL = 30 * 24 * time.Hour
	// maxCookie is a length that every browser accepts.
	maxCookie = 3900
)

// session is the content of a cookie. It is signed but not encrypted, so it
// contains no secrets.
type session struct {
	Name  string       `json:"n"`
	Role  access.Role  `json:"r"`
	Scope access.Scope `json:"s,omitzero"`
	// Grants replaces Role and Scope if the login matches several grants.
	Grants []access.Grant `json:"g,omitempty"`
	// Token is the ID of the token that was used to log in. The session ends
	// with it.
	Token string    `json:"t,omitempty"`
	Ends  time.Time `json:"e"`
	Began time.Time `json:"b,omitzero"`
	Nonce string    `json:"x,omitempty"`

	// id is a hash of the signed content. Nonce makes it unique.
	id string
}

// sessions writes and reads session cookies.
type sessions struct {
	key       []byte
	name      string
	encrypted bool
	tokens    *Tokens
}

func newSessions(o Options) *sessions {
	return &sessions{
		key: deriveKey(o.Key, "session"), encrypted: o.Encrypted, tokens: o.Tokens,
		name: o.cookieName(),
	}
}

// cookieName returns the name of the session cookie.
func (o *Options) cookieName() string {
	name := "belfry"
	if o.Port != "" {
		name += "-" + o.Port
	}
	switch {
	case o.Encrypted && o.UnderPath: // browsers accept __Host- only for the path "/"
		return "__Secure-" + name
	case o.Encrypted:
		return "__Host-" + name
	}
	return name
}

// deriveKey returns a key for one purpose, derived from another key.
func deriveKey(key []byte, purpose string) []byte {
	m := hmac.New(sha256.New, key)
	_, _ = m.Write([]byte("belfry " + purpose))
	return m.Sum(nil)
}

// begin sets the cookie of a session.
func (s *sessions) begin(w http.ResponseWriter, one session, now time.Time) error {
	one.Began, one.Nonce = now, rand.Text()
	payload, err := json.Marshal(one)
	if err != nil {
		return err
	}
	value := sign(s.key, payload)
	if len(value) > maxCookie {
		return &httpError{http.StatusForbidden, "this login has too many cluster and label restrictions to fit into a cookie"}
	}
	http.SetCookie(w, s.cookie(value, int(one.Ends.Sub(now).Seconds())))
	return nil
}

// end removes the cookie.
func (s *sessions) end(w http.ResponseWriter) {
	http.SetCookie(w, s.cookie("", -1))
}

func (s *sessions) cookie(value string, age int) *http.Cookie {
	return &http.Cookie{
		Name: s.name, Value: value, Path: "/", MaxAge: age,
		HttpOnly: true, Secure: s.encrypted, SameSite: http.SameSiteLaxMode,
	}
}

// read returns the request's session, or false if it has none that is still valid.
func (s *sessions) read(r *http.Request, now time.Time) (session, bool) {
	c, err := r.Cookie(s.name)
	if err != nil {
		return session{}, false
	}
	payload, err := verify(s.key, c.Value)
	var one session
	if err != nil || json.Unmarshal(payload, &one) != nil || !now.Before(one.Ends) {
		return session{}, false
	}
	one.id = digest(payload)
	if s.tokens == nil {
		return one, one.Token == ""
	}
	return one, !s.tokens.loggedOut(&one) && (one.Token == "" || s.tokens.Has(one.Token, now))
}

// principal returns the principal of a request in this session.
func (s *session) principal(r *http.Request) access.Principal {
	p := access.Principal{Name: s.Name, Role: s.Role, Scope: s.Scope, Grants: s.Grants, Via: access.Web}.For(access.Viewer)
	if strings.HasPrefix(r.URL.Path, APIPrefix) {
		p.Via = access.API
	}
	return p
}

// errBadSignature means that a text was not signed with the key.
var errBadSignature = errors.New("invalid signature")

// sign returns the payload with a signature.
func sign(key, payload []byte) string {
	m := hmac.New(sha256.New, key)
	_, _ = m.Write(payload)
	return base64.RawURLEncoding.EncodeToString(payload) + "." + base64.RawURLEncoding.EncodeToString(m.Sum(nil))
}

// verify checks a signature and returns the payload.
func verify(key []byte, text string) ([]byte, error) {
	left, right, _ := strings.Cut(text, ".")
	payload, err := base64.RawURLEncoding.DecodeString(left)
	if err != nil {
		return nil, errBadSignature
	}
	mac, err := base64.RawURLEncoding.DecodeString(right)
	if err != nil {
		return nil, errBadSignature
	}
	m := hmac.New(sha256.New, key)
	_, _ = m.Write(payload)
	if !hmac.Equal(mac, m.Sum(nil)) {
		return nil, errBadSignature
	}
	return payload, nil
}
