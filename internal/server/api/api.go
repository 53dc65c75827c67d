package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/internal/server/notify"
)

// Prefix is the prefix of all paths.
const Prefix = routes.Prefix

// Options are the dependencies of the API.
type Options struct {
	// Reader answers the common questions quickly; in a server it is the history.
	Reader admin.Reader
	// Kafka answers what must be up to date, or what only Kafka knows.
	Kafka *direct.Reader
	// Client asks Kafka how far the history must have read to check a scope.
	Client *kgo.Client
	// Writer returns the writer of a principal.
	Writer func(access.Principal) admin.Writer
	// History answers searches and statistics, and Ingester reports its changes.
	History  *history.DB
	Ingester *ingest.Ingester

	Shards  int32            // the number of shards
	Notices *notify.Service  // nil if this server sends no notices
	Version string           // the version of Belfry
	Now     func() time.Time // default: time.Now
	Log     *slog.Logger

	// BasePath is the path under which the server is mounted, or "".
	BasePath string
}

// server implements the operations.
type server struct {
	Options
	huma huma.API
	mux  *http.ServeMux
	sets [setSlots]chan struct{} // each contains a token while a large set is handled

	batches scan.SharedReads
}

// Handler serves the API and its OpenAPI document.
type Handler struct {
	http.Handler
	s *server
}

// Document returns the OpenAPI document as JSON.
func (h *Handler) Document() ([]byte, error) { return h.s.huma.OpenAPI().MarshalJSON() }

// New returns a handler for all paths under Prefix. Package auth must have
// added the principal to the context of each request (access.With).
func New(o Options) (*Handler, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	s := &server{Options: o, mux: http.NewServeMux()}
	for i := range s.sets {
		s.sets[i] = make(chan struct{}, 1)
	}
	s.huma = humago.NewWithPrefix(s.mux, Prefix, config(o.Version))
	s.huma.OpenAPI().Servers = []*huma.Server{{URL: o.BasePath + Prefix}}
	s.jobs()
	s.requests()
	s.timers()
	s.backfills()
	s.plans()
	s.runs()
	s.chains()
	s.chainRequests()
	s.logs()
	s.dead()
	s.system()
	s.statistics()
	s.report()
	s.entries()
	s.targets()
	s.tokens()
	s.states()
	s.events()
	correctSchemas(s.huma.OpenAPI())
	if err := s.documents(); err != nil {
		return nil, err
	}
	return &Handler{Handler: s.known(), s: s}, nil
}

// config returns the settings of huma.
func config(version string) huma.Config {
	format := huma.Format{
		Marshal: func(w io.Writer, v any) error {
			if body, streams := v.(ledgerBody); streams {
				return body.writeTo(w)
			}
			if err := topic.MarshalWrite(w, v); err != nil { // the states of all jobs can be hundreds of megabytes
				return err
			}
			_, err := io.WriteString(w, "\n")
			return err
		},
		Unmarshal: decodeBody,
	}
	return huma.Config{
		OpenAPI: &huma.OpenAPI{
			OpenAPI: "3.1.0",
			Info: &huma.Info{
				Title: "Belfry", Version: version,
				Description: introduction,
				License:     &huma.License{Name: "Apache 2.0", Identifier: "Apache-2.0"},
			},
			Components: &huma.Components{
				Schemas: newRegistry(name),
				SecuritySchemes: map[string]*huma.SecurityScheme{
					"token":   {Type: "http", Scheme: "bearer", Description: "A token from \"belfry token create\"."},
					"session": {Type: "apiKey", In: "cookie", Name: "belfry", Description: "The session cookie of a logged-in user."},
				},
			},
			Security: []map[string][]string{{"token": {}}, {"session": {}}},
		},
		Formats:                      map[string]huma.Format{"application/json": format, "json": format},
		DefaultFormat:                "application/json",
		RejectUnknownQueryParameters: true,
		Transformers:                 []huma.Transformer{shortenProblem, addCode},
	}
}

// name returns the name of the schema for a type. For types of other packages
// it begins with the name of the package, to avoid conflicts. Generated clients use
// these names, so they stay when a type moves (releasedNames).
func name(t reflect.Type, hint string) string {
	base := huma.DefaultSchemaNamer(t, hint)
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Array || t.Kind() == reflect.Map {
		t = t.Elem()
	}
	released := strings.NewReplacer("/jobstate", "/shard", "/history/model", "/history", "/history/read", "/history") // their types have moved since
	path := released.Replace(t.PkgPath())
	if noun, ofAdmin := strings.CutPrefix(path, adminPath); ofAdmin {
		return cmp.Or(releasedNames()[noun+"."+base], "Admin"+base)
	}
	if at := strings.LastIndexByte(path, '/'); at >= 0 && !strings.HasSuffix(path, "/internal/server/api") && strings.Contains(path, "belfry") {
		pkg := []rune(path[at+1:])
		pkg[0] = unicode.ToUpper(pkg[0])
		base = string(pkg) + base
	}
	return cmp.Or(releasedNames()[base], base)
}

// adminPath begins the import paths of the packages below admin. Their schemas are all named as if they were in admin.
const adminPath = "github.com/belfry-cron/belfry/internal/admin/"

// releasedNames maps the names that types would get to those of the released document. The types of admin are listed with their packages.
func releasedNames() map[string]string {
	return map[string]string{
		"NoticePage": "HistoryNoticePage", "NotifyInfo": "NoticeInfo", "ShardOverride": "ShardOwn", "ShardAdjustments": "ShardHolds",

		"chains.Backfill":       "QueryBackfill",
		"chains.BackfillResult": "BackfillBody",
		"chains.Part":           "AdminChainPart",
		"chains.Plan":           "AdminChainPlan",
		"dead.Letter":           "HistoryDeadLetter",
		"dead.Page":             "HistoryDeadPage",
		"edits.Change":          "SteerChange",
		"edits.Forecast":        "SteerForecast",
		"edits.JobChange":       "SteerJobChange",
		"auditlog.Entry":        "HistoryLogEntry",
		"auditlog.Page":         "HistoryAuditPage",
		"jobs.JobState":         "QueryStatus",
		"jobs.JobStates":        "QueryStatuses",
		"output.Deleted":        "AdminOutputDeleted",
		"reports.Day":           "AdminReportDay",
		"reports.Group":         "AdminReportGroup",
		"reports.Job":           "AdminReportJob",
		"requests.Receipt":      "AskedBody",
		"runs.List":             "QueryRuns",
		"timers.Change":         "AdminTimerChange",
		"timers.List":           "AdminTimerList",
		"timers.Result":         "AdminTimerResult",
		"topics.Topic":          "TopicBody",
		"explain.Explained":     "QueryExplained",
		"explain.Verdict":       "QueryVerdict",
	}
}

// roleExtension is the field of the OpenAPI document with the role that an
// operation requires.
const roleExtension = "x-belfry-role"

// operation describes an operation.
type operation struct {
	id      string
	route   routes.Route
	tag     string
	role    access.Role
	summary string
	about   string
	status  int
	set     bool // the body is a set of jobs
	raw     bool // the handler decodes the body itself
	timers  bool // the role timers is enough for its jobs
	errors  []int
	// noHistory says that the handler reads no jobs or runs from the history, so that it can
	// answer principals with a scope while that is behind.
	noHistory bool
}

// huma returns the description for huma.
func (o operation) huma() huma.Operation {
	about := "Requires the role " + string(o.role) + "."
	if o.timers {
		about += " A token that is limited to this job's timers also works."
	}
	if o.about != "" {
		about = o.about + "\n\n" + about
	}
	return huma.Operation{
		OperationID: o.id, Method: o.route.Method(), Path: o.route.Pattern(), Tags: []string{o.tag}, Summary: o.summary, Description: about,
		DefaultStatus: o.status, MaxBodyBytes: -1, BodyReadTimeout: -1, // see readBody
		Errors:     append([]int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusUnprocessableEntity, http.StatusTooManyRequests, http.StatusInternalServerError, http.StatusServiceUnavailable}, o.errors...),
		Extensions: map[string]any{roleExtension: string(o.role)},
	}
}

// register adds an operation to the API.
func register[I, O any](s *server, o operation, handle func(context.Context, access.Principal, *I) (*O, error)) {
	op := o.huma()
	op.SkipValidateBody = o.raw
	op.Middlewares = huma.Middlewares{func(ctx huma.Context, next func(huma.Context)) {
		r, w := humago.Unwrap(ctx)
		if err := s.admit(&o, ctx.Operation(), w, r, func() { next(ctx) }); err != nil {
			known, _ := errors.AsType[huma.StatusError](s.problem(err)) // every problem is one
			write(w, known)
		}
	}}
	huma.Register(s.huma, op, func(ctx context.Context, in *I) (*O, error) {
		who := access.Of(ctx).For(o.role)
		out, err := handle(access.With(ctx, who), who, in)
		if err != nil {
			return nil, s.problem(err)
		}
		return out, nil
	})
}

// admit calls handle if the principal has the role, the body is within its limits, and the
// history can check the principal's scope. It checks the role before it reads the body.
func (s *server) admit(o *operation, described *huma.Operation, w http.ResponseWriter, r *http.Request, handle func()) error {
	who := access.Of(r.Context()).For(o.role)
	err := who.May(o.role)
	if o.timers {
		err = who.MayTimers(o.role, r.PathValue("job"))
	}
	if err != nil {
		return err
	}
	if err := cmp.Or(checkQuery(described, r), s.checkHeaders(o, described, w, r)); err != nil {
		return err
	}
	if o.set {
		release, err := s.holdSetSlot(r)
		if err != nil {
			return err
		}
		defer release()
	}
	if err := readBody(w, r, o.set); err != nil {
		return err
	}
	if described.RequestBody == nil && !o.set && r.ContentLength != 0 {
		if err := checkNoFields(r); err != nil {
			return err
		}
	}
	if !o.noHistory {
		if err := s.Ingester.CatchUp(access.With(r.Context(), who), s.Client); err != nil {
			return err
		}
	}
	if o.readsChanges() && !s.Ingester.AwaitOwnWrites(r.Context(), s.Client) {
		w.Header().Add("Warning", warningHeader("this response may not include recent changes. Run belfry status to check that a scheduler is running"))
	}
	handle()
	return nil
}

// readsChanges reports whether the answer must reflect the changes that this server has acknowledged.
// Timers are read from Kafka, but a run with `at` sets one by a request.
func (o operation) readsChanges() bool {
	readsTimers := o.timers && o.route.Method() == http.MethodGet
	return !o.noHistory || readsTimers
}

// methods returns the HTTP methods that a path can have.
func methods() []string {
	return []string{http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete, http.MethodPatch}
}

// known returns the handler, which answers with a problem document if no
// operation matches the request.
func (s *server) known() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, pattern := s.mux.Handler(r); pattern != "" {
			s.mux.ServeHTTP(w, r)
			return
		}
		if strings.HasSuffix(r.URL.Path, "/timers//") { // no wildcard of ServeMux matches it, and 404 would mean that there is no such timer
			write(w, huma.Error422UnprocessableEntity("a path cannot carry the key /; use POST or GET on the job's timers"))
			return
		}
		if hasSlashAroundTimers(r) {
			write(w, huma.Error422UnprocessableEntity("write each / in a job's name and in a timer's key as %2F, and check that no proxy decodes it"))
			return
		}
		var allowed []string
		for _, m := range methods() {
			probe := &http.Request{Method: m, URL: r.URL, Host: r.Host}
			if _, pattern := s.mux.Handler(probe); pattern != "" {
				allowed = append(allowed, m)
			}
		}
		code := routes.CodeUnknownRoute
		if s.slashHint(r) != "" {
			code = routes.CodeUnescapedSlash
		}
		if len(allowed) > 0 {
			w.Header().Set("Allow", strings.Join(allowed, ", "))
			write(w, newProblem(http.StatusMethodNotAllowed, code, fmt.Sprintf("%s only supports %s", s.BasePath+r.URL.Path, strings.Join(allowed, ", "))+s.slashHint(r)))
			return
		}
		hint := cmp.Or(s.slashHint(r), "; "+s.BasePath+Prefix+"/ lists all operations")
		write(w, newProblem(http.StatusNotFound, code, "there is no resource at "+s.BasePath+r.URL.Path+hint))
	})
}

// hasSlashAroundTimers reports whether a request without a route is about a timer whose key or job has a plain
// slash, as after a proxy has decoded the path. An application would take 404 for "there is no such timer".
func hasSlashAroundTimers(r *http.Request) bool {
	rest, aboutJob := strings.CutPrefix(r.URL.EscapedPath(), Prefix+"/jobs/")
	name, key, aboutTimer := strings.Cut(rest, "/timers/")
	return aboutJob && aboutTimer && strings.Contains(name+key, "/")
}

// slashHint returns the end of a message with the path that a request probably means, if it has a
// job's name with plain slashes. The server does not follow that guess, because /jobs/a/next can be
// the job a/next or the next due times of a.
func (s *server) slashHint(r *http.Request) string {
	const jobs, mostAfterName = Prefix + "/jobs/", 3 // segments, as in backfills/ID/pause
	rest, ok := strings.CutPrefix(r.URL.Path, jobs)
	if !ok || strings.HasSuffix(rest, "/") {
		return ""
	}
	segments := strings.Split(rest, "/")
	for n := max(2, len(segments)-mostAfterName); n <= len(segments); n++ {
		meant := strings.Join(slices.Concat([]string{jobs + strings.Join(segments[:n], "%2F")}, segments[n:]), "/")
		if _, pattern := s.mux.Handler(&http.Request{Method: r.Method, URL: &url.URL{Path: r.URL.Path, RawPath: meant}}); pattern != "" {
			return "; check that no proxy decodes the path, and write each / in a job's name as %2F: " + s.BasePath + meant
		}
	}
	return ""
}

// write sends a problem document.
func write(w http.ResponseWriter, e huma.StatusError) {
	body, err := topic.Marshal(documentOf(e))
	if err != nil {
		body = []byte("{}")
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(e.GetStatus())
	_, _ = w.Write(body) // the client may have disconnected
}
