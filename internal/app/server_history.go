package app

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/mutate"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/server/api"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/internal/server/web"
)

// historyPatience is how long requests wait for the history to open. A migration may take longer.
const historyPatience = 30 * time.Second

// openHistory is the history with everything that answers from it.
type openHistory struct {
	db       *history.DB
	ingester *ingest.Ingester
	mutator  *mutate.Mutator
	// handler serves the web interface and the API to people who have logged in.
	handler http.Handler
}

func (s *server) historyPart() part {
	return part{
		partKind: kindOf(partHistory), setting: absolutePaths(s.data), patience: historyPatience, every: retryEvery, isOutage: history.IsLocked,
		try: func(ctx context.Context, own *roles) error {
			if s.history.Load() == nil {
				return s.openHistory(ctx, own)
			}
			if problem := s.progress().LastError; problem != "" {
				return errors.New(problem)
			}
			return nil
		},
	}
}

// openHistory opens the file, and starts what fills it and what reads it.
func (s *server) openHistory(ctx context.Context, own *roles) error {
	n := s.process
	if err := os.MkdirAll(s.data, 0o700); err != nil {
		return fmt.Errorf("creating the data folder: %w", err)
	}
	disk.IgnoreInGit(s.data)
	db, err := history.Open(ctx, history.Options{
		Path: filepath.Join(s.data, history.FileName), Names: n.Names, Shards: n.topics.Shards, Log: n.Log,
		KeepFor: n.HistoryRetention, KafkaProblems: n.topics.KafkaProblems(n.Log), Delivery: n.topics.CachedDelivery(n.Log),
		Standby: n.topics.CachedStandby(n.Log), AccessEnds: n.topics.CachedAccessEnds(),
	})
	if errors.Is(err, history.ErrInUse) { // two servers have the same data folder
		return coreError{err}
	}
	if err != nil {
		return err
	}
	h := &openHistory{db: db}
	h.ingester = ingest.New(ingest.Options{Kafka: n.Kafka, Names: n.Names, History: db, Log: n.Log, EndsAtStart: s.endsAtStart, Burst: n.bursts.remaining})
	h.mutator = mutate.New(mutate.Options{
		Topics: n.topics.WithHistory(db), Ensure: s.serving.ensure, Job: jobFrom(db, n.topics, h.ingester),
		History: db.RanBy, HiddenSkip: db.HiddenSkip, Letters: lettersFrom(db, h.ingester),
		MaxPlanned: maxPlanned, Targets: s.notices.Names, OnWritten: n.readOwnWrites(h.ingester, s.tokens), Moved: n.hasMoved(),
	})
	timers := &query.TimerCache{}
	h.handler, err = s.pagesAndAPI(ctx, h, timers)
	if err != nil {
		return errors.Join(err, db.Close())
	}
	own.stack.push("history", func(context.Context) error { return db.Close() })
	own.stack.push("cache of timers", func(context.Context) error { timers.Close(); return nil })
	own.start(ctx, "history", h.ingester.Run)
	n.exportExpiring(ctx, own, db, func() bool { return h.ingester.Progress().Ready })
	n.metricsMux.Handle("GET "+jobMetricsPath, jobMetricsHandler(db, n.Log))
	s.history.Store(h)
	return nil
}

func (s *server) pagesAndAPI(ctx context.Context, h *openHistory, timers *query.TimerCache) (http.Handler, error) {
	n := s.process
	topics := n.topics.WithServerBudget()
	topics.Claimed, topics.TimerCache = h.db.ClaimedRuns, timers
	installation, err := n.installation(ctx)
	if err != nil {
		n.Log.Warn("the web interface will not show the trace IDs of runs", "error", err)
	}
	pages, err := web.New(web.Options{
		Installation: installation, Hosts: h.mutator, Reader: h.db, History: h.db, Ingester: h.ingester, Topics: topics,
		Writer: h.mutator.As, TimerWarning: h.mutator.TimerWarningOf, Notices: s.notices, Auth: s.authn, Log: n.Log,
	})
	if err != nil {
		return nil, err
	}
	programs, err := api.New(api.Options{
		Reader: h.db, Kafka: topics, Client: n.topics.Client, Writer: h.mutator.As, History: h.db, Ingester: h.ingester,
		Shards: n.topics.Shards, Notices: s.notices, Version: n.Version, Log: n.Log, BasePath: s.basePath(),
	})
	if err != nil {
		return nil, err
	}
	inside := http.NewServeMux()
	inside.Handle(api.Prefix+"/", programs)
	inside.Handle("/", pages)
	return inside, nil
}

// fromHistory passes a request to the web interface or the API. If the history cannot be opened, it says why.
func (s *server) fromHistory(w http.ResponseWriter, r *http.Request) {
	select {
	case <-s.historyState.tried:
	case <-r.Context().Done():
	}
	if h := s.history.Load(); h != nil {
		h.handler.ServeHTTP(w, r)
		return
	}
	cause := "" // it names a file, and the login page needs no login
	who := access.Of(r.Context())
	if err := s.historyState.problem(); err != nil && who.Name != "" && who.Scope.Whole() {
		cause = ": " + err.Error()
	}
	text := fmt.Sprintf("The history is down on %s%s. The web interface and the API are unavailable until it works again. Jobs, webhooks and notices are not affected.", s.Name, cause)
	w.Header().Set("Retry-After", "5")
	if !strings.HasPrefix(r.URL.Path, api.Prefix+"/") {
		http.Error(w, text, http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(http.StatusServiceUnavailable)
	_ = json.MarshalWrite(w, map[string]any{"status": http.StatusServiceUnavailable, "title": "Service Unavailable", "detail": text})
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
