package serving

import (
	"context"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/app/exporter"
	"github.com/belfry-cron/belfry/internal/app/httpserver"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/basepath"
	"github.com/belfry-cron/belfry/internal/server/hook"
	"github.com/belfry-cron/belfry/internal/server/notify"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// Options are what a role tells its server once it is connected to Kafka.
type Options struct {
	// Data is the folder of the history, and Key the session key.
	Data string
	Key  []byte
	// MaxConnections limits the simultaneous connections to the web address.
	MaxConnections int
	// Ensure prepares new clusters before a job that names them is written.
	Ensure func(ctx context.Context, clusters []string) error

	// InUp says that the server is part of belfry up, whose main work is to run jobs. The process is then ready even if
	// the web address or the history is down. The fields below are also only for belfry up.
	InUp bool
	// Local is the principal of people who open a one-time URL.
	Local *access.Principal
	// EndsAtStart and Burst are as in ingest.Options.
	EndsAtStart broker.Offsets
	Burst       func() time.Duration
	// LowOnSpace returns since when the embedded broker has been short of disk space, or the zero time.
	LowOnSpace func() time.Time
	// FolderMoved says that belfry move has taken the jobs out of the data folder, or has begun to.
	FolderMoved bool
}

// Server is a running server. Start sets its fields before the first request, except for history.
type Server struct {
	p        *process.Process
	options  Options
	parts    *Parts
	address  *httpserver.Address
	endpoint httpserver.Endpoint
	notices  *notify.Service // nil if this process delivers none
	tokens   *auth.Tokens
	authn    *auth.Authenticator

	addressState, historyState *lifecycle.PartState
	// history is nil until its part has opened it.
	history atomic.Pointer[openHistory]
}

// Start starts the web interface, the API, the webhooks and the delivery of notices. They stop with the process.
// It only fails for a mistake in the settings: a port that is taken or a history that is locked is retried in the background.
func Start(ctx context.Context, p *process.Process, parts *Parts, o Options) (*Server, error) {
	s := &Server{p: p, options: o, parts: parts, tokens: auth.NewTokens(), address: httpserver.NewAddress(parts.http, parts.certificate)}
	s.addressState = p.OpenPart(ctx, s.address.Part())
	if err := p.Parts.Await(ctx); err != nil {
		return nil, err
	}
	s.endpoint = s.address.Endpoint()
	p.ExportHosts(ctx)
	s.notices = parts.targets.deliver(ctx, p, httpserver.WithHostName(s.URL()), o.Data, s.database, o.LowOnSpace)
	p.ReportEnds(ctx, s.ends)
	if err := s.startAuthenticator(ctx); err != nil {
		return nil, err
	}
	metrics := exporter.NewServer(p.Registry, s.progress)
	s.historyState = p.OpenPart(ctx, s.historyPart())
	p.Health.Add(p.Name + "-server").Observe(s.reasons)

	routes := http.NewServeMux()
	httpserver.HandleHealth(routes, p.Health)
	routes.Handle(hook.Pattern, s.authn.WithoutLogin(s.startHooks(ctx)))
	routes.Handle("/", s.authn.Wrap(http.HandlerFunc(s.serveFromHistory)))
	handler := basepath.Mount(s.endpoint.BasePath(), metrics.Count(routes))
	p.Group.Start(ctx, "pages and API", func(ctx context.Context) error { return s.address.Serve(ctx, handler, o.MaxConnections, p.Log) })
	return s, p.Parts.Await(ctx)
}

// URL returns the URL of the web interface. It only leads to this server once Listening is closed.
func (s *Server) URL() string { return s.endpoint.URL() }

// Listening returns a channel that is closed when the server has its port, which another program may hold for a while.
func (s *Server) Listening() <-chan struct{} { return s.address.Listening() }

// ends returns when the certificates and credentials of the server expire: those for Kafka, for notice targets, and for HTTPS.
func (s *Server) ends() []expiry.End {
	return append(slices.Concat(s.p.KafkaEnds(), s.notices.Ends()), s.parts.certificate.End())
}

// reasons tells /readyz why the server cannot answer requests. In belfry up, only a history that is still catching up
// counts, because that process must not be restarted for a part that its jobs can do without.
func (s *Server) reasons(now time.Time) []readiness.Reason {
	progress := s.progress()
	state := readiness.Server{Name: s.p.Name, StartedAt: s.historyState.OpenedAt(), Complete: progress.Ready, LastError: progress.LastError}
	if err := s.historyState.Problem(); err != nil && s.history.Load() == nil {
		state.LastError = err.Error()
	}
	if s.options.InUp {
		state.Complete = state.Complete || state.LastError != ""
		state.LastError = ""
		return state.Reasons(now)
	}
	if err := s.addressState.Problem(); err != nil {
		state.NotServing = err.Error()
	}
	if certificate := s.parts.certificate; certificate != nil && !certificate.IsLoaded() {
		state.NotServing = "the TLS certificate cannot be read"
	}
	return state.Reasons(now)
}

// startAuthenticator creates the middleware that finds out who sends a request, and starts to follow the API tokens in Kafka.
// Neither needs the history, so they work while that is down.
func (s *Server) startAuthenticator(ctx context.Context) (err error) {
	p, endpoint := s.p, s.endpoint
	exporter.RegisterTokens(p.Registry, s.tokens)
	p.Group.Start(ctx, "tokens", func(ctx context.Context) error { return s.tokens.Follow(ctx, p.Kafka, p.Names) })
	s.authn, err = auth.New(auth.Options{
		Key: s.options.Key, Local: s.options.Local, Tokens: s.tokens, OIDC: s.parts.provider,
		Hosts: endpoint.HostNames(), Encrypted: endpoint.Encrypted(), UnderPath: endpoint.BasePath() != "",
		Port: endpoint.PublicPort(), Proxies: s.parts.http.Proxies, Rate: s.parts.http.Rate,
		Kafka: p.Writer, Names: p.Names, Log: p.Log,
	})
	return err
}

// movedCheck returns a function that reports whether the jobs have left this Kafka or data folder. The server must then
// refuse changes, because no scheduler would see them.
func (s *Server) movedCheck() func(context.Context) bool {
	if !s.options.FolderMoved {
		return topics.CachedMoved(s.p.Topics)
	}
	return func(ctx context.Context) bool {
		passive, _ := s.p.Admin.Passive(ctx)
		return passive
	}
}
