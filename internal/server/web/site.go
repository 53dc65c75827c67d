package web

import (
	"context"
	"errors"
	"log/slog"
	"mime"
	"net/http"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/mutate"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/internal/server/notify"
)

// Options are the parts that the pages use.
type Options struct {
	// Reader answers the common questions; in a server it is the history.
	Reader admin.Reader
	// History answers searches and statistics.
	History *history.DB
	// Ingester reports changes. Without it, pages are not live and do not say whether
	// history is up to date.
	Ingester *ingest.Ingester
	// Writer returns the writer of a principal. Without it, pages have no buttons.
	Writer func(access.Principal) admin.Writer
	// Hosts adds and removes hosts. Without it, the pages only list them.
	Hosts *mutate.Mutator
	// TimerWarning says what an edit would do to pending timers. It may be nil.
	TimerWarning func(ctx context.Context, before, after job.Job) string
	// Notices delivers notices. Without it, no target can be tested.
	Notices *notify.Service
	// Topics reads the whole output of runs, and the state of Kafka. Without it,
	// pages show neither.
	Topics *query.Topics
	// Installation goes into the IDs of traces. Without it, pages do not show them.
	Installation string
	// Auth says which ways to log in the login page offers.
	Auth *auth.Authenticator
	// Now returns the time: time.Now, if nil.
	Now func() time.Time
	Log *slog.Logger // nil discards
}

// pageRows is the number of rows on one page of a list.
const pageRows = 50

// Site serves the pages. It must be wrapped in an auth.Authenticator, which puts the principal
// into the context of requests.
type Site struct {
	o      Options
	now    func() time.Time
	log    *slog.Logger
	pages  pages
	assets assets
	mux    *http.ServeMux
	guard  *http.CrossOriginProtection

	mu    sync.Mutex
	zones map[string]*time.Location

	patterns  []string
	forecasts forecastCache
}

// New returns the pages. An error means that the embedded files are broken.
func New(o Options) (*Site, error) {
	s := &Site{o: o, now: o.Now, log: o.Log, zones: map[string]*time.Location{}, mux: http.NewServeMux(), guard: http.NewCrossOriginProtection()}
	if s.now == nil {
		s.now = time.Now
	}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	var err error
	if s.assets, err = newAssets(); err != nil {
		return nil, err
	}
	if s.pages, err = newPages(s.assets); err != nil {
		return nil, err
	}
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

func (s *Site) routes() {
	s.handle("GET /static/{hash}/{name}", s.assets.serve)
	s.handle("GET /favicon.ico", s.assets.icon)
	s.handle("GET "+auth.LoginPath, s.login)
	for path, page := range map[string]page{
		"/{$}":              s.overview,
		"/jobs":             s.jobs,
		"/jobs/{name...}":   s.job,
		"/timers/{name...}": s.timers,
		"/graph/{name...}":  s.graph,
		"/runs":             s.runs,
		"/runs/{id}":        s.run,
		"/chains/{chain}":   s.chainPage,
		"/dead":             s.dead,
		"/members":          s.members,
		"/hosts/{name...}":  s.host,
		"/hosts":            s.joinedHosts,
		"/tokens":           s.tokens,
		"/timeline":         s.timeline,
		"/calendar":         s.calendar,
		"/load":             s.load,
		"/kafka":            s.kafka,
		"/audit":            s.audit,
		"/notices":          s.notices,
		"/edit":             s.edit,
		"/edit/{name...}":   s.edit,

		"/ask/run/{name...}":      s.askRun,
		"/ask/backfill/{name...}": s.askBackfill,
		"/ask/repair/{name...}":   s.askRepair,
		"/ask/timer/{name...}":    s.askTimer,
		"/ask/mark/{id}":          s.askMark,
		"/ask/delete-output/{id}": s.askDeleteOutput,
	} {
		s.handle("GET "+path, s.read(page))
	}
	s.handle("GET /runs/{id}/log", s.reading(s.download))
	s.handle("GET /runs/{id}/lines", s.reading(s.logLines))
	s.handle("GET /runs/{id}/follow", s.reading(s.follow))
	s.handle("GET /changes", s.reading(s.changes))
	s.handle("GET "+manualPath+"{name...}", s.reading(s.manual))
	s.handle("GET /find", s.reading(s.find))
	s.handle("POST /act", s.posting(access.Operator, s.act))
	s.handle("POST /ask/run/{name...}", s.posting(access.Operator, s.runWith))
	s.handle("POST /ask/backfill/{name...}", s.posting(access.Operator, s.backfill))
	s.handle("POST /ask/timer/{name...}", s.posting(access.Operator, s.setTimer))
	s.handle("POST /timers/{name...}", s.posting(access.Operator, s.cancelTimer))
	s.handle("POST /ask/mark/{id}", s.posting(access.Operator, s.markSucceeded))
	s.handle("POST /ask/delete-output/{id}", s.posting(access.Operator, s.deleteOutput))
	s.handle("POST /backfills/{step}/{name...}", s.posting(access.Operator, s.changeBackfill))
	s.handle("POST /ask/repair/{name...}", s.posting(access.Operator, s.repair))
	s.handle("POST /ask/chain", s.posting(access.Operator, s.startChain))
	s.handle("POST /chains/{chain}/{step}", s.posting(access.Operator, s.changeChain))
	s.handle("POST /notices/test", s.posting(access.Operator, s.testTarget))
	s.handle("POST /edit/preview", s.posting(access.Editor, s.preview))
	s.handle("POST /edit/{name...}", s.posting(access.Editor, s.save))
	s.handle("POST /tokens", s.administering(s.createToken))
	s.handle("POST /tokens/revoke", s.administering(s.revokeToken))
	s.handle("POST /hosts", s.administering(s.addHost))
	s.handle("POST /hosts/{step}", s.administering(s.changeHost))
	s.handle("GET /", s.reading(func(w http.ResponseWriter, r *http.Request) {
		s.refuse(w, r, &missingError{"There is no such page."})
	}))
}

// page reads the data of a page.
type page func(ctx context.Context, r *http.Request, rd reader) (frame, error)

// read returns a handler that serves a page.
func (s *Site) read(p page) http.HandlerFunc {
	return s.reading(func(w http.ResponseWriter, r *http.Request) {
		rd := s.readerOf(r)
		f, err := p(r.Context(), r, rd)
		if err != nil {
			s.refuse(w, r, err)
			return
		}
		s.show(w, r, rd, http.StatusOK, f)
	})
}

// reading refuses requests of principals that are not even viewers. It waits until the history has
// this server's changes, and can check the principal's scope.
func (s *Site) reading(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		err := access.Of(r.Context()).May(access.Viewer)
		if err == nil && s.o.Ingester != nil {
			s.o.Ingester.AwaitOwnWrites(r.Context(), s.client())
			err = s.o.Ingester.CatchUp(r.Context(), s.client())
		}
		if err != nil {
			s.refuse(w, r, err)
			return
		}
		h(w, r)
	}
}

// client returns the client for Kafka, which principals with a scope need if there is an Ingester.
func (s *Site) client() *kgo.Client {
	if s.o.Topics == nil {
		return nil
	}
	return s.o.Topics.Client
}

// posting checks the role, and then reads the form into r.PostForm.
func (s *Site) posting(role access.Role, h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		err := access.Of(r.Context()).May(role)
		if err == nil {
			err = readForm(w, r)
		}
		if err != nil {
			s.refuse(w, r, err)
			return
		}
		s.reading(h)(w, r)
	}
}

// administering is like posting, for changes that need an admin without a scope.
func (s *Site) administering(h http.HandlerFunc) http.HandlerFunc {
	return s.posting(access.Admin, func(w http.ResponseWriter, r *http.Request) {
		err := access.Of(r.Context()).MayAll(access.Admin)
		readOnly := s.o.Writer == nil || s.o.Topics == nil || s.o.Hosts == nil
		if err == nil && readOnly {
			err = &missingError{"This server is read-only."}
		}
		if err != nil {
			s.refuse(w, r, err)
			return
		}
		h(w, r)
	})
}

// readForm parses a form of at most maxForm bytes. Package url allows 10,000 fields.
func readForm(w http.ResponseWriter, r *http.Request) error {
	const encoding = "application/x-www-form-urlencoded"
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != encoding && r.ContentLength != 0 {
		return &badRequestError{"A form must be sent as " + encoding + "."} // ParseForm would return no fields
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxForm)
	err := r.ParseForm()
	if errors.As(err, new(*http.MaxBytesError)) {
		return &badRequestError{"The form is longer than " + size(maxForm) + "."}
	}
	if err != nil {
		return &badRequestError{"The form could not be read: " + err.Error()}
	}
	return nil
}

// missingError says that there is nothing at the address.
type missingError struct{ what string }

// Error implements error.
func (e *missingError) Error() string { return e.what }

// badRequestError describes an error in a form or an address.
type badRequestError struct{ what string }

// Error implements error.
func (e *badRequestError) Error() string { return e.what }

// statusOf returns the HTTP status for an error.
func statusOf(err error) int {
	switch {
	case errors.As(err, new(*missingError)), errors.As(err, new(*admin.NoJobError)), errors.As(err, new(*admin.NoRunError)), errors.As(err, new(*admin.AmbiguousError)),
		errors.As(err, new(*admin.NoChainError)):
		return http.StatusNotFound
	case errors.As(err, new(*badRequestError)), errors.As(err, new(*admin.CursorError)):
		return http.StatusBadRequest
	case errors.As(err, new(*admin.InvalidError)):
		return http.StatusUnprocessableEntity
	case errors.As(err, new(*access.DeniedError)):
		return http.StatusForbidden
	case errors.As(err, new(*admin.VersionError)), errors.As(err, new(*admin.RerunError)):
		return http.StatusConflict
	case errors.As(err, new(*auth.TooManyStreamsError)):
		return http.StatusTooManyRequests
	case errors.Is(err, ingest.ErrBehind), errors.Is(err, admin.ErrMoved):
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}
