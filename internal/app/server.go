package app

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/kafka/broker"

	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/basepath"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/hook"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/internal/server/notify"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// ServerOptions are the options of a server process.
type ServerOptions struct {
	Node
	HTTPOptions

	// Data is the folder for the history and the session key.
	Data string
	// KeyFile contains the session key. Several servers with the same host name
	// must share it. If it is empty, the server creates a key of its own in
	// Data.
	KeyFile string
	// HistoryFolders are where other commands of the same user look for the history.
	HistoryFolders []string
	// Login is nil without single sign-on.
	Login *Login
	// Notices are the targets of notices. If it is nil, this server delivers
	// none.
	Notices *notify.Settings

	// OnServe is called with the URL once the server answers requests.
	OnServe func(url string)
}

// Server runs a server until ctx ends.
func Server(ctx context.Context, o ServerOptions) (err error) {
	st := &stack{log: o.Log}
	defer func() { err = errors.Join(err, st.close(stopMargin)) }()
	o.connections = affordable(descriptorNeeds{serves: true}, o.Log).connections
	o.startParts(ctx, st, o.Data)
	targets := o.openNotices(ctx, st, o.Notices)
	provider, err := o.openWebParts(ctx, st, &o.HTTPOptions, o.Login)
	if err != nil {
		return err
	}
	n, err := o.open(ctx, st, nil)
	if err != nil {
		return unlessEnded(ctx, err)
	}
	key, err := o.key()
	if err != nil {
		return err
	}
	so := serving{HTTPOptions: o.HTTPOptions, data: o.Data, key: key, provider: provider, targets: targets, ensure: n.ensure}
	n.reportParts(ctx)
	url, err := n.startServer(ctx, so)
	if err != nil {
		return unlessEnded(ctx, err)
	}
	o.announceHistory(st)
	n.started()
	o.OnServe(url)
	return n.roles.wait(ctx)
}

// announceHistory stores where other commands of this user find the history. The name of a server is unique on its machine.
func (o *ServerOptions) announceHistory(st *stack) {
	if len(o.HistoryFolders) == 0 {
		return
	}
	err := announce(st, o.HistoryFolders, o.Names.Prefix+o.Name, filepath.Join(o.Data, history.FileName))
	if err != nil {
		o.Log.Info("other belfry commands on this machine only find the history if BELFRY_DATA names its folder", "error", err)
	}
}

// announce is broker.Announce until the process stops. The folders are temporary ones, which may hang.
func announce(st *stack, folders []string, name, path string) error {
	var guard blocking.Guard
	withdraw, err := blocking.Call(context.Background(), &guard, name, coreWait, func() (func() error, error) { return broker.Announce(folders, name, path) })
	if err == nil {
		st.push("announcement of "+path, func(limit context.Context) error { return blocking.Run(limit, &guard, name, coreWait, withdraw) })
	}
	return err
}

// keyBytes is the length of a session key.
const keyBytes = 32

// key returns the session key from KeyFile, or the server's own, which it
// creates at its first start.
func (o *ServerOptions) key() ([]byte, error) {
	if o.KeyFile != "" {
		key, err := textfile.LoadBinary(os.Open, o.KeyFile)
		if err == nil && len(key) < keyBytes {
			err = fmt.Errorf("%s contains %d bytes, but needs at least %d random ones; create it with \"openssl rand -out FILE 32\"", o.KeyFile, len(key), keyBytes)
		}
		if err != nil {
			return nil, fmt.Errorf("reading the session key: %w", err)
		}
		sum := sha256.Sum256(key)
		return sum[:], nil
	}
	if err := os.MkdirAll(o.Data, 0o700); err != nil {
		return nil, fmt.Errorf("creating the data folder: %w", err)
	}
	path := filepath.Join(o.Data, "session-key")
	key, err := os.ReadFile(path)
	if err == nil && len(key) >= keyBytes {
		return key, nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("reading the session key: %w", err)
	}
	key = make([]byte, keyBytes)
	_, _ = rand.Read(key) // never fails
	if err := os.WriteFile(path, key, 0o600); err != nil {
		return nil, fmt.Errorf("writing the session key: %w", err)
	}
	return key, nil
}

// serving has what a role gives to its server.
type serving struct {
	HTTPOptions
	data string
	key  []byte
	// provider is nil without single sign-on.
	provider *auth.Provider
	// local is the principal of people who open a one-time URL; nil if there is
	// none.
	local   *access.Principal
	targets *noticeTargets
	ensure  func(context.Context, []string) error
	// endsAtStart is as in ingest.Options.
	endsAtStart broker.Offsets
	// listening, if set, is closed when the server has its address.
	listening chan struct{}
	// inUp says that the main work of the process is to run jobs, so it is ready without its web address and its history.
	inUp bool
}

// server answers HTTP requests. startServer sets its fields before the first request, except for history.
type server struct {
	*process
	serving
	notices *notify.Service
	tokens  *auth.Tokens
	authn   *auth.Authenticator

	webState, historyState *partState
	// history is nil until its part has opened it.
	history atomic.Pointer[openHistory]
}

// startServer starts the web interface, the API, the webhooks and the delivery of notices, and returns the URL.
// It only fails for a mistake in the settings.
func (n *process) startServer(ctx context.Context, o serving) (url string, err error) {
	s := &server{process: n, serving: o, tokens: auth.NewTokens()}
	address := newWebAddress(o.HTTPOptions)
	address.listening = o.listening
	s.webState = n.parts.open(ctx, n.stack, part{partKind: kindOf(partWeb), setting: []string{o.Addr}, try: address.listen})
	if err := n.parts.await(ctx); err != nil {
		return "", err
	}
	s.HTTPOptions = address.options()
	n.exportHosts(ctx)
	s.notices = n.deliver(ctx, o.targets, withHostName(s.url()), o.data, s.database)
	n.reportEnds(ctx, func() []expiry.End { return append(slices.Concat(n.kafkaEnds(), s.notices.Ends()), s.httpsEnd()) })
	if err := s.startAuthenticator(ctx); err != nil {
		return "", err
	}
	metrics := newServerMetrics(n.Registry, s.progress)
	s.historyState = n.parts.open(ctx, n.stack, s.historyPart())
	n.health.begin(n.Name + "-server").observe(s.reasons)

	routes := http.NewServeMux()
	routes.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { reply(w, http.StatusOK, "ok\n") })
	routes.Handle("GET /readyz", n.health)
	routes.Handle(hook.Pattern, s.authn.WithoutLogin(s.startHooks(ctx)))
	routes.Handle("/", s.authn.Wrap(http.HandlerFunc(s.fromHistory)))
	n.serveHTTP(ctx, s.HTTPOptions, address.listener, basepath.Mount(s.basePath(), metrics.count(routes)))
	return s.url(), n.parts.await(ctx)
}

// database returns the history, or nil while it is not open.
func (s *server) database() *history.DB {
	if h := s.history.Load(); h != nil {
		return h.db
	}
	return nil
}

func (s *server) progress() ingest.Progress {
	if h := s.history.Load(); h != nil {
		return h.ingester.Progress()
	}
	return ingest.Progress{}
}

// reasons says why the server cannot answer requests.
func (s *server) reasons(now time.Time) []readiness.Reason {
	progress := s.progress()
	state := readiness.Server{Name: s.Name, StartedAt: s.historyState.openedAt, Complete: progress.Ready, LastError: progress.LastError}
	if err := s.historyState.problem(); err != nil && s.history.Load() == nil {
		state.LastError = err.Error()
	}
	if s.inUp {
		state.Complete = state.Complete || state.LastError != ""
		state.LastError = ""
		return state.Reasons(now)
	}
	if err := s.webState.problem(); err != nil {
		state.NotServing = err.Error()
	}
	if s.certificate != nil && s.certificate.loaded.Load() == nil {
		state.NotServing = "the TLS certificate cannot be read"
	}
	return state.Reasons(now)
}

// startAuthenticator sets the gate that authenticates requests.
func (s *server) startAuthenticator(ctx context.Context) (err error) {
	newTokenMetrics(s.Registry, s.tokens)
	s.roles.start(ctx, "tokens", func(ctx context.Context) error { return s.tokens.Follow(ctx, s.Kafka, s.Names) })
	_, port, _ := net.SplitHostPort(s.bound) // cannot fail
	s.authn, err = auth.New(auth.Options{
		Key: s.key, Local: s.local, Tokens: s.tokens, Hosts: s.names(), Proxies: s.Proxies, Encrypted: s.encrypted(), Log: s.Log,
		Port: s.publicPort(port), OIDC: s.provider,
		Kafka: s.writer, Names: s.Names, UnderPath: s.basePath() != "", Rate: s.Rate,
	})
	return err
}
