package serving

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/notices"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/app/exporter"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/server/api"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/internal/server/web"
)

// historyTimeout is how long requests wait for the history to open. A migration may take longer.
const historyTimeout = 30 * time.Second

// openHistory is the history once it is open, with everything that fills it or answers from it.
type openHistory struct {
	db       *history.DB
	ingester *ingest.Ingester
	mutator  *direct.Writers
	// handler serves the web interface and the API to people who have logged in.
	handler http.Handler
}

// historyPart returns the optional part that opens the history. It is optional so that jobs, webhooks and notices go on
// while the file is locked or is being migrated.
func (s *Server) historyPart() lifecycle.Part {
	return lifecycle.Part{
		Name: lifecycle.PartHistory, Setting: lifecycle.AbsolutePaths(s.options.Data), Try: s.tryHistory,
		Timeout: historyTimeout, CheckEvery: lifecycle.RetryEvery,
	}
}

// tryHistory opens the history for its optional part. Once that has succeeded, it reports whether the history can be kept up to date.
func (s *Server) tryHistory(ctx context.Context, own *lifecycle.Group) lifecycle.Result {
	if s.history.Load() != nil {
		if problem := s.progress().LastError; problem != "" {
			return lifecycle.Result{Err: errors.New(problem), Cause: lifecycle.Outage}
		}
		return lifecycle.Result{}
	}
	err := s.openHistory(ctx, own)
	switch {
	case errors.Is(err, history.ErrInUse): // two servers have the same data folder
		return lifecycle.Result{Err: err, Cause: lifecycle.Conflict}
	case err != nil && history.IsLocked(err):
		return lifecycle.Result{Err: err, Cause: lifecycle.Outage}
	}
	return lifecycle.Result{Err: err}
}

// database returns the history, or nil while it is not open.
func (s *Server) database() *history.DB {
	if h := s.history.Load(); h != nil {
		return h.db
	}
	return nil
}

// progress returns how far the history has read Kafka. While the history is not open, the result says that it is not ready.
func (s *Server) progress() ingest.Progress {
	if h := s.history.Load(); h != nil {
		return h.ingester.Progress()
	}
	return ingest.Progress{}
}

// openHistory opens the history's file, starts to fill it from Kafka, and creates the web interface and the API that
// read it. From its success on, the server answers their requests. All of it stops with own.
func (s *Server) openHistory(ctx context.Context, own *lifecycle.Group) error {
	p := s.p
	if err := os.MkdirAll(s.options.Data, 0o700); err != nil {
		return fmt.Errorf("creating the data folder: %w", err)
	}
	disk.IgnoreInGit(s.options.Data)
	db, err := history.Open(ctx, history.Options{
		Path: filepath.Join(s.options.Data, history.FileName), Names: p.Names, Shards: p.Topics.Shards, Log: p.Log,
		KeepFor: p.Options.HistoryRetention, KafkaProblems: status.KafkaProblems(p.Topics, p.Log), Delivery: notices.CachedDelivery(p.Topics, p.Log),
		Standby: topics.CachedStandby(p.Topics, p.Log), AccessEnds: status.CachedAccessEnds(p.Topics),
	})
	if err != nil {
		return err
	}
	h := &openHistory{db: db}
	h.ingester = ingest.New(ingest.Options{Kafka: p.Kafka, Names: p.Names, History: db, Log: p.Log, EndsAtStart: s.options.EndsAtStart, Burst: s.options.Burst})
	h.mutator = direct.NewWriters(direct.WriterOptions{
		Topics: p.Topics, History: runs.HistoryOf(db), Job: jobFrom(db, direct.NewReader(p.Topics), h.ingester), RanBy: db.RanBy, HiddenSkip: db.HiddenSkip, Letters: lettersFrom(db, h.ingester),
		Changes: change.Options{OnWritten: s.readOwnWrites(h.ingester), Moved: s.movedCheck()},
		Edits:   edits.Options{Ensure: s.options.Ensure, MaxPlanned: maxPlanned, Targets: s.notices.Names},
	})
	all := &timers.Cache{}
	h.handler, err = s.pagesAndAPI(ctx, h, all)
	if err != nil {
		return errors.Join(err, db.Close())
	}
	own.OnStop("history", func(context.Context) error { return db.Close() })
	own.OnStop("cache of timers", func(context.Context) error { all.Close(); return nil })
	own.Start(ctx, "history", h.ingester.Run)
	s.exportExpiring(ctx, own, h)
	p.MetricsMux.Handle("GET "+exporter.JobsPath, exporter.JobsHandler(db, p.Log))
	s.history.Store(h)
	return nil
}

// exportExpiring registers the metric for things that expire soon. It keeps the metric up to date only if the process has an
// address at which to scrape it.
func (s *Server) exportExpiring(ctx context.Context, own *lifecycle.Group, h *openHistory) {
	metrics := exporter.NewExpiry(s.p.Registry)
	if s.p.Options.MetricsAddr == "" {
		return
	}
	complete := func() bool { return h.ingester.Progress().Ready }
	own.Start(ctx, "metric of what expires", func(ctx context.Context) error { return metrics.Run(ctx, s.p.Name, h.db, complete, s.p.Log) })
}

// pagesAndAPI returns the handler that routes a request to the API or to the web interface, both of which read from the
// open history h. It expects requests that are already authenticated.
func (s *Server) pagesAndAPI(ctx context.Context, h *openHistory, timers *timers.Cache) (http.Handler, error) {
	p := s.p
	topics := &direct.Reader{Topics: p.Topics.WithServerBudget(), Claimed: h.db.ClaimedRuns, TimerCache: timers}
	installation, err := p.Installation(ctx)
	if err != nil {
		p.Log.Warn("the web interface will not show the trace IDs of runs", "error", err)
	}
	pages, err := web.New(web.Options{
		Installation: installation, Hosts: h.mutator, Reader: h.db, History: h.db, Ingester: h.ingester, Direct: topics,
		Writer: h.mutator.As, TimerWarning: h.mutator.TimerWarning, Notices: s.notices, Auth: s.authn, Log: p.Log,
	})
	if err != nil {
		return nil, err
	}
	programs, err := api.New(api.Options{
		Reader: h.db, Kafka: topics, Client: p.Topics.Client, Writer: h.mutator.As, History: h.db, Ingester: h.ingester,
		Shards: p.Topics.Shards, Notices: s.notices, Version: p.Options.Version, Log: p.Log, BasePath: s.endpoint.BasePath(),
	})
	if err != nil {
		return nil, err
	}
	inside := http.NewServeMux()
	inside.Handle(api.Prefix+"/", programs)
	inside.Handle("/", pages)
	return inside, nil
}

// serveFromHistory passes an authenticated request to the web interface or the API. During the start it waits for the
// history to open. While the history is down, it answers 503, and tells the cause only to users who may see everything.
func (s *Server) serveFromHistory(w http.ResponseWriter, r *http.Request) {
	select {
	case <-s.historyState.Tried():
	case <-r.Context().Done():
	}
	if h := s.history.Load(); h != nil {
		h.handler.ServeHTTP(w, r)
		return
	}
	cause := "" // it names a file, and the login page needs no login
	who := access.Of(r.Context())
	if err := s.historyState.Problem(); err != nil && who.Name != "" && who.Scope.Whole() {
		cause = ": " + err.Error()
	}
	text := fmt.Sprintf("The history is down on %s%s. The web interface and the API are unavailable until it works again. Jobs, webhooks and notices are not affected.", s.p.Name, cause)
	w.Header().Set("Retry-After", "5")
	if !strings.HasPrefix(r.URL.Path, api.Prefix+"/") {
		http.Error(w, text, http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(http.StatusServiceUnavailable)
	_ = json.MarshalWrite(w, map[string]any{"status": http.StatusServiceUnavailable, "title": "Service Unavailable", "code": "unavailable", "detail": text})
}

// readOwnWrites returns the function to call with the records that a request has written to Kafka. It makes later
// requests wait for those records, so that people see their own change on the next page, and a new token works at once.
func (s *Server) readOwnWrites(ingester *ingest.Ingester) func(context.Context, []*kgo.Record) {
	return func(ctx context.Context, records []*kgo.Record) {
		ingester.NoteWrites(records)
		for _, r := range records {
			if r.Topic == s.p.Names.Access() {
				s.tokens.AwaitOffset(ctx, r.Offset)
			}
		}
	}
}

// maxPlanned limits how many due times a plan may look at in a server. It is some seconds of work.
const maxPlanned = 50_000_000

// jobFrom returns the function with which a change looks up its job. That asks the history first, which is fast. It
// asks Kafka if the history lacks the job or this server's own latest edits. For a user who may only change some jobs
// it always asks Kafka, so that a permission is never granted by an outdated definition.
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

// lettersFrom returns the function with which a change looks up dead letters in the history. It first waits until the
// history has this server's own changes to them, and returns ingest.ErrBehind if it has not caught up.
func lettersFrom(db admin.Reader, ingester *ingest.Ingester) func(context.Context, dead.Filter) (dead.Page, error) {
	return func(ctx context.Context, f dead.Filter) (dead.Page, error) {
		if !ingester.Progress().Ready || !ingester.AwaitOwnLetters(ctx) {
			return dead.Page{}, ingest.ErrBehind
		}
		return db.DeadLetters(ctx, f)
	}
}
