package api_test

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/server/api"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/internal/server/notify"
	"github.com/belfry-cron/belfry/internal/server/web"
)

// world is the API and the pages with their own broker and without a gate. A header of each
// request contains the principal.
type world struct {
	t      *testing.T
	topics *scan.Topics
	server *httptest.Server
	api    *api.Handler
	pages  *web.Site

	history     *history.DB
	ingester    *ingest.Ingester
	stopHistory func()
}

// whoHeader contains a principal as JSON.
const whoHeader = "Test-Who"

func newWorld(t *testing.T) *world { return newWorldAt(t, time.Now) }

func newWorldAt(t *testing.T, now func() time.Time) *world { return newWorldWith(t, now, nil) }

func newWorldWith(t *testing.T, now func() time.Time, notices *notify.Service) *world {
	t.Helper()
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	log := slog.New(slog.DiscardHandler)
	w := &world{t: t, topics: &scan.Topics{
		Kafka: kafka.Options{Brokers: broker.ListenAddrs()},
		Names: topic.Names{Prefix: topic.DefaultPrefix}, Shards: 4, Now: now,
	}}
	w.topics.Client, err = w.topics.Kafka.Client()
	require.NoError(t, err)
	t.Cleanup(w.topics.Client.Close)
	brokers := topicadmin.NewAdmin(w.topics.Client, w.topics.Names)
	_, err = brokers.EnsureTopics(t.Context(), []string{"cluster-a", "cluster-b"}, w.topics.Shards, topicadmin.EnsureOptions{})
	require.NoError(t, err)
	db, err := history.Open(t.Context(), history.Options{Path: filepath.Join(t.TempDir(), "history.db"), Names: w.topics.Names, Shards: w.topics.Shards, Log: log, Now: now})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	follower := ingest.New(ingest.Options{Kafka: w.topics.Kafka, Names: w.topics.Names, History: db, Log: log})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { _ = follower.Run(ctx); close(done) }()
	w.history, w.ingester, w.stopHistory = db, follower, func() { cancel(); <-done }
	t.Cleanup(w.stopHistory)
	noteWrites := func(_ context.Context, records []*kgo.Record) { follower.NoteWrites(records) }
	mutator := direct.NewWriters(direct.WriterOptions{
		Topics: w.topics, RanBy: db.RanBy, HiddenSkip: db.HiddenSkip,
		Changes: change.Options{OnWritten: noteWrites, Now: now},
		Edits: edits.Options{Ensure: func(ctx context.Context, clusters []string) error {
			_, err := brokers.EnsureTopics(ctx, clusters, 0, topicadmin.EnsureOptions{})
			return err
		}},
	})
	w.pages, err = web.New(web.Options{Reader: db, History: db, Ingester: follower, Direct: direct.NewReader(w.topics), Writer: mutator.As, Now: now, Notices: notices})
	require.NoError(t, err)
	w.api, err = api.New(api.Options{
		Reader: db, Kafka: direct.NewReader(w.topics), Client: w.topics.Client, History: db, Ingester: follower, Shards: w.topics.Shards, Version: "test", Log: log,
		Writer: mutator.As, Now: now, Notices: notices,
	})
	require.NoError(t, err)
	mux := http.NewServeMux()
	mux.Handle(api.Prefix+"/", w.api)
	mux.Handle("/", w.pages)
	w.server = httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		var who access.Principal
		if err := json.Unmarshal([]byte(r.Header.Get(whoHeader)), &who); err == nil {
			r = r.WithContext(access.With(r.Context(), who.For(access.Viewer)))
		}
		mux.ServeHTTP(rw, r)
	}))
	w.server.Client().CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	t.Cleanup(w.server.Close)
	return w
}

func as(role access.Role) access.Principal {
	return access.Principal{Name: "the " + string(role), Role: role, Via: access.API}
}

// answer is a response.
type answer struct {
	status int
	header http.Header
	body   string
}

// ask sends a request with headers of the form "Name: value".
func (w *world) ask(who access.Principal, method, path, body string, headers ...string) answer {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Minute)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, w.server.URL+path, strings.NewReader(body))
	require.NoError(w.t, err)
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	encoded, err := json.Marshal(who)
	require.NoError(w.t, err)
	r.Header.Set(whoHeader, string(encoded))
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	got, err := w.server.Client().Do(r)
	require.NoError(w.t, err)
	defer func() { require.NoError(w.t, got.Body.Close()) }()
	if got.Header.Get("Content-Type") == "text/event-stream" {
		return answer{got.StatusCode, got.Header, ""}
	}
	content, err := io.ReadAll(got.Body)
	require.NoError(w.t, err)
	return answer{got.StatusCode, got.Header, string(content)}
}

// problem checks that the response is a problem document, and returns its
// content.
func (w *world) problem(a answer, status int) (detail string, fields []string) {
	w.t.Helper()
	require.Equal(w.t, status, a.status, a.body)
	require.Equal(w.t, "application/problem+json", a.header.Get("Content-Type"), a.body)
	var p struct {
		Title  string `json:"title"`
		Status int    `json:"status"`
		Code   string `json:"code"`
		Detail string `json:"detail"`
		Errors []struct {
			Message  string `json:"message"`
			Location string `json:"location"`
		} `json:"errors"`
	}
	require.NoError(w.t, json.Unmarshal([]byte(a.body), &p), a.body)
	require.Equal(w.t, status, p.Status)
	require.NotEmpty(w.t, p.Title)
	require.NotEmpty(w.t, p.Code)
	for _, e := range p.Errors {
		require.NotEmpty(w.t, e.Message)
		fields = append(fields, e.Location)
	}
	return p.Detail, fields
}
