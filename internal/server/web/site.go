package web

import (
	"net/http"

	"github.com/belfry-cron/belfry/internal/server/web/site"
)

// Options are the parts that the pages use.
type Options = site.Options

// Site serves the pages. It must be wrapped in an auth.Authenticator, which puts the principal
// into the context of requests.
type Site struct {
	env      *site.Env
	mux      *http.ServeMux
	guard    *http.CrossOriginProtection
	patterns []string
}

// New returns the pages. An error means that the embedded files are broken.
func New(o Options) (*Site, error) {
	env, err := site.New(o, templates())
	if err != nil {
		return nil, err
	}
	s := &Site{env: env, mux: http.NewServeMux(), guard: http.NewCrossOriginProtection()}
	s.routes()
	return s, nil
}

// ServeHTTP implements http.Handler.
func (s *Site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("X-Frame-Options", "DENY")
	s.guard.Handler(s.mux).ServeHTTP(w, r)
}

// policy allows pages to load only what this server serves.
const policy = "default-src 'self'; object-src 'none'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'"

// handle adds a route.
func (s *Site) handle(pattern string, h http.HandlerFunc) {
	s.patterns = append(s.patterns, pattern)
	s.mux.HandleFunc(pattern, h)
}

// Patterns returns the patterns of all routes, as for an http.ServeMux.
func (s *Site) Patterns() []string { return s.patterns }
