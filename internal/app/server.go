package app

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/kafka/broker"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/mutate"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/server/api"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/basepath"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/hook"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/internal/server/notify"
	"github.com/belfry-cron/belfry/internal/server/web"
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
	// OIDC is the login provider, or nil.
	OIDC *auth.OIDC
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
	n, err := o.open(ctx, st, nil)
	if err != nil {
		return unlessEnded(ctx, err)
	}
	key, err := o.key()
	if err != nil {
		return err
	}
	so := serving{HTTPOptions: o.HTTPOptions, data: o.Data, key: key, oidc: o.OIDC, notices: o.Notices, ensure: n.ensure}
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
	withdraw, err := broker.Announce(o.HistoryFolders, o.Names.Prefix+o.Name, filepath.Join(o.Data, history.FileName))
	if err != nil {
		o.Log.Info("other belfry commands on this machine only find the history if BELFRY_DATA names its folder", "error", err)
		return
	}
	st.push("announcement of the history", func(context.Context) error { return withdraw() })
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

// serving contains the parts of a server role.
type serving struct {
	HTTPOptions
	data string
	key  []byte
	oidc *auth.OIDC
	// local is the principal of people who open a one-time URL; nil if there is
	// none.
	local   *access.Principal
	notices *notify.Settings
	ensure  func(context.Context, []string) error
	// endsAtStart is as in ingest.Options.
	endsAtStart broker.Offsets
}

// startServer starts the history and everything that answers from it, and
// returns the URL.
func (n *process) startServer(ctx context.Context, o serving) (string, error) {
	began := time.Now()
	health := n.health.begin(n.Name + "-server")
	n.exportHosts(ctx)
	if err := os.MkdirAll(o.data, 0o700); err != nil {
		return "", fmt.Errorf("creating the data folder: %w", err)
	}
	disk.IgnoreInGit(o.data)
	db, err := history.Open(ctx, history.Options{
		Path: filepath.Join(o.data, history.FileName), Names: n.Names, Shards: n.topics.Shards, Log: n.Log,
		KeepFor: n.HistoryRetention, KafkaProblems: n.topics.KafkaProblems(n.Log), Delivery: n.topics.CachedDelivery(n.Log),
		Standby: n.topics.CachedStandby(n.Log), AccessEnds: n.topics.CachedAccessEnds(),
	})
	if err != nil {
		return "", err
	}
	n.stack.push("history", func(context.Context) error { return db.Close() })
	ingester := ingest.New(ingest.Options{Kafka: n.Kafka, Names: n.Names, History: db, Log: n.Log, EndsAtStart: o.endsAtStart, Burst: n.bursts.remaining})
	n.roles.start(ctx, "history", ingester.Run)
	health.observe(func(now time.Time) []readiness.Reason {
		p := ingester.Progress()
		return readiness.Server{Name: n.Name, StartedAt: began, Complete: p.Ready, LastError: p.LastError}.Reasons(now)
	})
	metrics := newServerMetrics(n.Registry, ingester.Progress)
	n.exportExpiring(ctx, db, func() bool { return ingester.Progress().Ready })
	if n.metricsMux != nil {
		n.metricsMux.Handle("GET "+jobMetricsPath, jobMetricsHandler(db, n.Log))
	}
	if err := o.loadCertificate(n.Log); err != nil {
		return "", err
	}
	listener, url, err := o.listen(ctx)
	if err != nil {
		return "", err
	}
	n.stack.push("address", func(context.Context) error { _ = listener.Close(); return nil }) // the HTTP server closes it first
	notices := n.deliver(ctx, o.notices, withHostName(url), o.data, db)
	n.reportEnds(ctx, func() []expiry.End { return append(slices.Concat(n.kafkaEnds(), notices.Ends()), o.certificateEnd()) })
	tokens := auth.NewTokens()
	newTokenMetrics(n.Registry, tokens)
	mutator := mutate.New(mutate.Options{
		Topics: n.topics.WithHistory(db), Ensure: o.ensure, Job: jobFrom(db, n.topics, ingester),
		History: db.RanBy, HiddenSkip: db.HiddenSkip, Letters: lettersFrom(db, ingester),
		MaxPlanned: maxPlanned, Targets: notices.Names, OnWritten: n.readOwnWrites(ingester, tokens), Moved: n.hasMoved(),
	})
	authn, err := n.authenticator(ctx, o, listener, tokens)
	if err != nil {
		return "", err
	}
	topics := n.topics.WithServerBudget()
	topics.Claimed, topics.TimerCache = db.ClaimedRuns, &query.TimerCache{}
	n.stack.push("cache of timers", func(context.Context) error { topics.TimerCache.Close(); return nil })
	installation, err := n.installation(ctx)
	if err != nil {
		n.Log.Warn("the web interface will not show the trace IDs of runs", "error", err)
	}
	pages, err := web.New(web.Options{
		Installation: installation, Hosts: mutator,
		Reader: db, History: db, Ingester: ingester, Topics: topics, Writer: mutator.As, TimerWarning: mutator.TimerWarningOf, Notices: notices, Auth: authn, Log: n.Log,
	})
	if err != nil {
		return "", err
	}
	programs, err := api.New(api.Options{
		Reader: db, Kafka: topics, Client: n.topics.Client, Writer: mutator.As, History: db, Ingester: ingester,
		Shards: n.topics.Shards, Notices: notices, Version: n.Version, Log: n.Log, BasePath: o.basePath(),
	})
	if err != nil {
		return "", err
	}
	routes := handler(authn, n.health, programs, pages)
	hooks := hook.New(hook.Options{File: o.Hooks, Send: mutator.SendTimer, Refuse: mutator.RefuseTimer, Now: time.Now, Log: n.Log})
	routes.Handle(hook.Pattern, authn.WithoutLogin(hooks))
	if o.Hooks != "" {
		n.roles.start(ctx, "hooks", (&hookMonitor{n, hooks, db, ingester}).run)
		n.roles.start(ctx, "repeated hooks", func(ctx context.Context) error { return n.closeRepeatedHooks(ctx, mutator) })
	}
	n.serveHTTP(ctx, o.HTTPOptions, listener, basepath.Mount(o.basePath(), metrics.count(routes)))
	return url, nil
}

// readOwnWrites returns the function that makes a server answer with the changes that it has acknowledged.
func (n *process) readOwnWrites(ingester *ingest.Ingester, tokens *auth.Tokens) func(context.Context, []*kgo.Record) {
	return func(ctx context.Context, records []*kgo.Record) {
		ingester.NoteWrites(records)
		for _, r := range records {
			if r.Topic == n.Names.Access() {
				tokens.AwaitOffset(ctx, r.Offset)
			}
		}
	}
}

// authenticator returns the gate that authenticates requests.
func (n *process) authenticator(ctx context.Context, o serving, at net.Listener, tokens *auth.Tokens) (*auth.Authenticator, error) {
	_, port, _ := net.SplitHostPort(at.Addr().String()) // cannot fail
	g := auth.Options{
		Key: o.key, Local: o.local, Tokens: tokens, Hosts: o.names(), Proxies: o.Proxies, Encrypted: o.encrypted(), Log: n.Log,
		Port: o.publicPort(port), ListenPort: port,
		Kafka: n.writer, Names: n.Names, UnderPath: o.basePath() != "", Rate: o.Rate,
	}
	n.roles.start(ctx, "tokens", func(ctx context.Context) error { return g.Tokens.Follow(ctx, n.Kafka, n.Names) })
	if o.oidc != nil {
		settings := *o.oidc
		settings.Log = n.Log
		provider, err := auth.NewProvider(settings)
		if err != nil {
			return nil, err
		}
		if err := provider.Connect(ctx, settings.ClientSecret); err != nil {
			return nil, err
		}
		g.OIDC = provider
	}
	return auth.New(g)
}

// maxPlanned limits how many due times a plan may look at in a server. It is some seconds
// of work.
const maxPlanned = 50_000_000

// jobFrom returns a function that looks for a job in the history, and then in
// Kafka, because the history may not contain the latest changes yet. For the same reason,
// a scope is only checked against Kafka.
func jobFrom(db, topics admin.Reader, ingester *ingest.Ingester) func(context.Context, string) (topic.Job, error) {
	return func(ctx context.Context, name string) (topic.Job, error) {
		if !access.Of(ctx).Scope.Whole() || !ingester.AwaitOwnDefinitions(ctx) {
			return topics.Job(ctx, name)
		}
		if j, err := db.Job(ctx, name); err == nil {
			return j, nil
		}
		return topics.Job(ctx, name)
	}
}

// lettersFrom returns a function that reads the dead letters of the history, once that has those of this server.
func lettersFrom(db admin.Reader, ingester *ingest.Ingester) func(context.Context, admin.DeadFilter) (admin.DeadPage, error) {
	return func(ctx context.Context, f admin.DeadFilter) (admin.DeadPage, error) {
		if !ingester.Progress().Ready || !ingester.AwaitOwnLetters(ctx) {
			return admin.DeadPage{}, ingest.ErrBehind
		}
		return db.DeadLetters(ctx, f)
	}
}
