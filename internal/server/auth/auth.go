package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// Paths that Authenticator serves itself or that need no login. GET LoginPath is the
// login page, which package web renders; its form posts the field "token" to
// the same path. POST LogoutPath ends the session. GET OIDCPath begins a login
// with OIDC.
const (
	LoginPath    = "/login"
	LogoutPath   = "/logout"
	OIDCPath     = "/login/oidc"
	CallbackPath = "/login/oidc/callback"
	OneTimePath  = "/login/once"
	// StaticPrefix is the prefix of styles and scripts, which need no login.
	StaticPrefix = "/static/"
	// APIPrefix is the prefix of the API, whose errors are problem documents.
	APIPrefix = "/api/"
)

// Options contains the ways to log in. Those that are nil or empty are turned
// off.
type Options struct {
	// Tokens are the valid tokens and the logouts. Requests wait until its Follow has read them.
	Tokens *Tokens
	// Kafka writes logouts to the topic "access" of Names. If it is nil, only this process
	// knows them.
	Kafka *kafka.Writer
	Names topic.Names
	// OIDC is the provider for logins.
	OIDC *Provider
	// Local is the principal of people who open a one-time URL, which is signed
	// with Key.
	Local *access.Principal
	// Key signs sessions and one-time URLs. It has 32 bytes. Servers with the
	// same host name must share it.
	Key []byte
	// Hosts are the host names that requests may use. localhost and IP
	// addresses are always allowed, because other websites cannot take them
	// over.
	Hosts []string
	// Proxies are the addresses of reverse proxies whose X-Forwarded-For
	// header is trusted. If there are any, only they and
	// this host may connect.
	Proxies []netip.Prefix
	// Encrypted says that people connect with TLS, to this process or to a
	// proxy.
	Encrypted bool
	// Port is the port in people's URLs, or "". It distinguishes the cookies of several
	// installations on the same host.
	Port string
	// UnderPath says that the server is mounted under a path, to which package
	// basepath limits its cookies.
	UnderPath bool
	// Rate is how many requests a principal may send a second. The default is DefaultRate.
	Rate int

	Now func() time.Time // default: time.Now
	Log *slog.Logger

	// recheck replaces recheckEvery, so that tests are quick.
	recheck time.Duration
}

// DefaultRate is the default of Options.Rate. A principal may send the requests of burstSeconds at once.
const DefaultRate, burstSeconds = 50, 4

// recheckEvery is how often the credentials of an open request are checked again.
const recheckEvery = 15 * time.Second

// completeWithin is how long a change that has begun to write goes on after its client has gone.
const completeWithin = 15 * time.Minute

// Logins says which logins the login page should offer.
type Logins struct {
	// Token: a form that posts the field "token" to LoginPath, with "next", the
	// path to continue with.
	Token bool
	// OIDC: a link to OIDCPath?next=… with the provider's name.
	OIDC     bool
	Provider string
	// Unavailable: a note instead of that link, because the server has not connected to the provider yet.
	Unavailable bool
	// Once: a hint that "belfry open" prints a URL to log in.
	Once bool
}

// Authenticator authenticates requests before it passes them to handlers.
type Authenticator struct {
	o          Options
	sessions   *sessions
	oneTime    *oneTimeCodes
	origins    *http.CrossOriginProtection
	failures   *limiter // wrong tokens, by address
	wrongCodes *limiter // of OIDC, by address
	requests   *limiter // by principal

	open, streams inFlight // by the name of the principal
}

// New returns an Authenticator. It fails if the key is too short.
func New(o Options) (*Authenticator, error) {
	if len(o.Key) < keyBytes {
		return nil, errors.New("the session key is too short; it needs 32 random bytes")
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.recheck == 0 {
		o.recheck = recheckEvery
	}
	o.Rate = cmp.Or(o.Rate, DefaultRate)
	return &Authenticator{
		o: o, sessions: newSessions(o), oneTime: newOneTimeCodes(o.Key, o.Now()), origins: http.NewCrossOriginProtection(),
		failures: newLimiter(0.1, 10), wrongCodes: newLimiter(0.1, 10), requests: newLimiter(float64(o.Rate), burstSeconds*float64(o.Rate)),
	}, nil
}

// Logins returns which logins the login page should offer.
func (g *Authenticator) Logins() Logins {
	l := Logins{Token: g.o.Tokens != nil, OIDC: g.o.OIDC != nil, Once: g.o.Local != nil}
	if l.OIDC {
		l.Provider = g.o.OIDC.Name()
		l.Unavailable = g.o.OIDC.connection.Load() == nil
	}
	return l
}

// Wrap returns a handler that passes on requests with a principal, and those
// for the login page and StaticPrefix.
func (g *Authenticator) Wrap(next http.Handler) http.Handler {
	routes := http.NewServeMux()
	routes.HandleFunc("POST "+LoginPath, g.login)
	routes.HandleFunc("POST "+LogoutPath, g.logout)
	routes.HandleFunc("GET "+OneTimePath, g.loginOneTime)
	if g.o.OIDC != nil {
		routes.HandleFunc("GET "+OIDCPath, g.loginOIDC)
		routes.HandleFunc("GET "+CallbackPath, g.callback)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		setSecurityHeaders(w.Header(), g.o.Encrypted)
		from, err := g.checkRemote(r)
		if err != nil {
			writeError(w, r, err)
			return
		}
		if err := g.origins.Check(r); err != nil {
			writeError(w, r, &httpError{http.StatusForbidden, "the request came from another website"})
			return
		}
		r = r.WithContext(withRemote(r.Context(), from))
		if isPublic(r) {
			next.ServeHTTP(w, r)
			return
		}
		if g.o.Tokens != nil && !g.o.Tokens.awaitLoaded(r.Context()) {
			writeError(w, r, &httpError{http.StatusServiceUnavailable, "the server has not read the tokens from Kafka yet; try again"})
			return
		}
		if _, pattern := routes.Handler(r); pattern != "" {
			r.Body = http.MaxBytesReader(w, r.Body, maxForm)
			routes.ServeHTTP(w, r)
			return
		}
		g.authenticate(w, r, from, next)
	})
}

// WithoutLogin is like Wrap, for a handler that authenticates its requests itself. It only checks where they come from.
func (g *Authenticator) WithoutLogin(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		setSecurityHeaders(w.Header(), g.o.Encrypted)
		if _, err := g.checkRemote(r); err != nil {
			writeError(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// maxForm limits a login form, in bytes.
const maxForm = 16 << 10

// isPublic reports whether a request needs no login.
func isPublic(r *http.Request) bool {
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	return reads && (r.URL.Path == LoginPath || strings.HasPrefix(r.URL.Path, StaticPrefix))
}

// authenticate authenticates a request and passes it on with its principal.
func (g *Authenticator) authenticate(w http.ResponseWriter, r *http.Request, from remote, next http.Handler) {
	p, err := g.principal(r, from)
	if err != nil {
		writeError(w, r, err)
		return
	}
	p.From = from.address
	g.announceExpiry(w, r)
	if wait, ok := g.requests.allow(string(p.Via)+" "+p.Name, g.o.Now()); !ok {
		writeError(w, r, &httpError{http.StatusTooManyRequests, "too many requests from " + p.Name + "; try again in " + setRetryAfter(w, wait)})
		return
	}
	if most := min(max(maxOpen, g.o.Rate), maxOpenAtAnyRate); !g.open.enter(p.Name, most, math.MaxInt) {
		w.Header().Set("Connection", "close")
		why := fmt.Sprintf("%s has %d requests in progress; try again in %s", p.Name, most, setRetryAfter(w, time.Second))
		writeError(w, r, &httpError{http.StatusTooManyRequests, why})
		return
	}
	defer g.open.leave(p.Name)
	slot := &streamSlot{streams: &g.streams, name: p.Name}
	defer slot.release()
	ctx := context.WithValue(access.With(r.Context(), p), streamSlotKey{}, slot)
	var done func()
	if r.Method == http.MethodGet {
		ctx, done = g.watchCredentials(ctx, r, from)
	} else {
		ctx, done = change.Complete(ctx, completeWithin)
	}
	defer done()
	next.ServeHTTP(w, r.WithContext(ctx))
}

// watchCredentials returns a context that ends when the credentials of the request do, because
// a stream can stay open for days. The caller must call done after the request. A
// request only costs a timer until the first check.
func (g *Authenticator) watchCredentials(ctx context.Context, r *http.Request, from remote) (watched context.Context, done func()) {
	ctx, end := context.WithCancel(ctx)
	var check func()
	check = func() {
		if ctx.Err() != nil {
			return
		}
		if _, err := g.principal(r, from); err != nil {
			end()
			return
		}
		time.AfterFunc(g.o.recheck, check)
	}
	first := time.AfterFunc(g.o.recheck, check)
	return ctx, func() {
		first.Stop()
		end()
	}
}

// principal returns the principal of a request, or an *httpError.
func (g *Authenticator) principal(r *http.Request, from remote) (access.Principal, error) {
	// A proxy may pass a login of its own on to the server: nginx a password, and
	// oauth2-proxy a token. Such a header must not hide the session.
	text, isBearer := bearerToken(r)
	if !access.LooksLikeToken(text) {
		if one, ok := g.sessions.read(r, g.o.Now()); ok {
			g.noteUse(r.Context(), one.Token)
			return one.principal(r), nil
		}
	}
	switch {
	case r.Header.Get("Authorization") == "":
		return access.Principal{}, &httpError{http.StatusUnauthorized, "you are not logged in. Create a token with \"belfry token create\", and pass it with --token-file or in the header Authorization: Bearer TOKEN"}
	case !isBearer, g.o.Tokens == nil:
		return access.Principal{}, &httpError{http.StatusUnauthorized, "the Authorization header must have the form Bearer TOKEN"}
	case !access.LooksLikeToken(text) && isBrowser(r): // on its way to the login page
		return access.Principal{}, &httpError{http.StatusUnauthorized, access.ErrToken.Error()}
	}
	t, err := g.token(text, from)
	if err != nil {
		return access.Principal{}, err
	}
	g.noteUse(r.Context(), t.ID)
	p := t.Principal()
	p.Via = access.API
	return p, nil
}

// bearerToken returns the token in the Authorization header, if that has the scheme Bearer.
func bearerToken(r *http.Request) (text string, isBearer bool) {
	scheme, text, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return "", false
	}
	return strings.TrimSpace(text), true
}

// token returns the token with the text. Failed logins from the same address do
// not block a valid token, because 256 bits cannot be guessed.
func (g *Authenticator) token(text string, from remote) (access.Token, error) {
	now := g.o.Now()
	t, ok := g.o.Tokens.Find(text, now)
	if ok {
		return t, nil
	}
	if _, left := g.failures.allow(from.address, now); !left {
		return access.Token{}, g.tooManyFailures()
	}
	return access.Token{}, &httpError{http.StatusUnauthorized, access.ErrToken.Error()}
}

func (g *Authenticator) tooManyFailures() error {
	return &httpError{http.StatusTooManyRequests, "too many failed logins from this address; try again in a minute"}
}

// setSecurityHeaders sets the headers that every response has.
func setSecurityHeaders(h http.Header, encrypted bool) {
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	if encrypted {
		h.Set("Strict-Transport-Security", "max-age=31536000")
	}
}
