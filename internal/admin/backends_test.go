package admin_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/client"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/server/api"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/internal/server/web"
)

// backends are the three implementations on one broker, and the pages.
type backends struct {
	t       *testing.T
	now     time.Time
	broker  *kfake.Cluster
	kafka   *direct.Reader
	history *history.DB
	steer   *direct.Writers
	served  *direct.Writers // of the server, which has a history
	client  *client.Client
	url     string
	keepFor time.Duration                    // of the history
	who     atomic.Pointer[access.Principal] // of HTTP requests
	ends    map[string]map[int32]int64       // what the test has written, by topic and partition
}

func ann() access.Principal {
	return access.Principal{Name: "ann", Role: access.Admin, Via: access.API}
}

func newBackends(t *testing.T) *backends {
	t.Helper()
	b := newBroker(t)
	b.serve()
	return b
}

// newBroker returns the Kafka backend alone.
func newBroker(t *testing.T) *backends {
	t.Helper()
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	b := &backends{t: t, broker: broker, now: time.Now().UTC().Truncate(time.Second), ends: map[string]map[int32]int64{}}
	now := func() time.Time { return b.now }
	k := &scan.Topics{Kafka: kafka.Options{Brokers: broker.ListenAddrs()}, Names: topic.Names{Prefix: topic.DefaultPrefix}, Shards: 2, Now: now}
	k.Client, err = k.Kafka.Client()
	require.NoError(t, err)
	t.Cleanup(k.Close)
	_, err = topicadmin.NewAdmin(k.Client, k.Names).EnsureTopics(t.Context(), []string{"east", "west"}, k.Shards, topicadmin.EnsureOptions{})
	require.NoError(t, err)
	b.kafka, b.steer = direct.NewReader(k), direct.NewWriters(direct.WriterOptions{Topics: k})
	return b
}

// serve builds the history and starts the API and the pages.
func (b *backends) serve() {
	b.t.Helper()
	t, k, now, log := b.t, b.kafka.Topics, b.kafka.Topics.Now, slog.New(slog.DiscardHandler)
	var err error
	b.history, err = history.Open(t.Context(), history.Options{Path: filepath.Join(t.TempDir(), "history.db"), Shards: k.Shards, Now: now, KeepFor: b.keepFor, AccessEnds: func(ctx context.Context) status.AccessEnds {
		return status.ReadAccessEnds(ctx, k)
	}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, b.history.Close()) })
	b.who.Store(new(ann()))
	b.served = direct.NewWriters(direct.WriterOptions{Topics: k, History: runs.HistoryOf(b.history), RanBy: b.history.RanBy})
	follower := ingest.New(ingest.Options{Kafka: k.Kafka, Names: k.Names, History: b.history, Log: log})
	done := make(chan struct{})
	go func() { _ = follower.Run(t.Context()); close(done) }()
	t.Cleanup(func() { <-done })

	served := *b.kafka
	served.Claimed = b.history.ClaimedRuns
	routes, err := api.New(api.Options{Reader: b.history, Kafka: &served, Client: k.Client, Writer: b.served.As, History: b.history, Ingester: follower, Shards: k.Shards, Now: now, Log: log})
	require.NoError(t, err)
	pages, err := web.New(web.Options{Reader: b.history, History: b.history, Direct: b.kafka, Writer: b.served.As, TimerWarning: b.served.TimerWarning, Now: now})
	require.NoError(t, err)
	mux := http.NewServeMux()
	mux.Handle(api.Prefix+"/", routes)
	mux.Handle("/", pages)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mux.ServeHTTP(w, r.WithContext(access.With(r.Context(), *b.who.Load())))
	}))
	t.Cleanup(server.Close)
	b.url = server.URL
	b.client, err = client.New(client.Options{URL: server.URL})
	require.NoError(t, err)
	t.Cleanup(b.client.Close)
}

// readers returns the implementations of admin.Reader once the history has caught up.
func (b *backends) readers() map[string]admin.Reader {
	b.t.Helper()
	require.Eventually(b.t, func() bool {
		folded, err := b.history.Offsets(b.t.Context())
		for name, ends := range b.ends {
			for p, end := range ends {
				if folded[name][p] < end {
					return false
				}
			}
		}
		return err == nil
	}, time.Minute, 10*time.Millisecond)
	return map[string]admin.Reader{"kafka": b.kafka, "history": b.history, "client": b.client.Reader()}
}

// same asks every reader, requires the same JSON and the same error, and returns them.
func same[T any](b *backends, ask func(admin.Reader) (T, error)) (T, error) {
	b.t.Helper()
	readers := b.readers()
	want, wantErr := ask(b.kafka)
	for _, name := range []string{"history", "client"} {
		got, err := ask(readers[name])
		require.Equal(b.t, wantErr, err, name)
		if err == nil {
			require.JSONEq(b.t, b.json(want), b.json(got), name)
		}
	}
	return want, wantErr
}

// answer is like same, and requires that there is no error.
func answer[T any](b *backends, ask func(admin.Reader) (T, error)) T {
	b.t.Helper()
	got, err := same(b, ask)
	require.NoError(b.t, err)
	return got
}

func (b *backends) json(v any) string {
	b.t.Helper()
	value, err := topic.Marshal(v)
	require.NoError(b.t, err)
	return string(value)
}

// send returns the status and the body of a page or a route.
func (b *backends) send(method, path, form string) (int, string) {
	b.t.Helper()
	r, err := http.NewRequestWithContext(b.t.Context(), method, b.url+path, strings.NewReader(form))
	require.NoError(b.t, err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if strings.HasPrefix(form, "{") {
		r.Header.Set("Content-Type", "application/json")
	}
	got, err := new(http.Client).Do(r)
	require.NoError(b.t, err)
	body, err := io.ReadAll(got.Body)
	require.NoError(b.t, errors.Join(err, got.Body.Close()))
	return got.StatusCode, string(body)
}

// put writes a record, in sharded topics to the shard of its key.
func (b *backends) put(name, key string, value []byte, err error) {
	b.t.Helper()
	var partition int32
	if n := b.kafka.Topics.Names; name == n.Jobs() || name == n.Events() || name == n.State() {
		partition = topic.Partition(key, b.kafka.Topics.Shards)
	}
	b.putAt(name, partition, key, value, err)
}

func (b *backends) putAt(name string, partition int32, key string, value []byte, err error) {
	b.t.Helper()
	require.NoError(b.t, err)
	r := &kgo.Record{Topic: name, Partition: partition, Key: []byte(key), Value: value}
	require.NoError(b.t, b.kafka.Topics.Client.ProduceSync(b.t.Context(), r).FirstErr())
	if b.ends[name] == nil {
		b.ends[name] = map[int32]int64{}
	}
	b.ends[name][partition] = r.Offset + 1
}

func hourly(name, cluster string) job.Job {
	j := job.Default()
	j.Name, j.Cluster, j.Schedule, j.Timezone, j.Command = name, cluster, "0 * * * *", "UTC", []string{"true"}
	return j.WithDefaults()
}

func (b *backends) define(j job.Job) {
	b.t.Helper()
	value, err := topic.EncodeJob(topic.Job{AppliedAt: b.ago(500), AppliedBy: "ann", Job: j})
	b.put(b.kafka.Topics.Names.Jobs(), j.Name, value, err)
}

func (b *backends) ago(minutes int) time.Time {
	return b.now.Add(-time.Duration(minutes) * time.Minute)
}

// events writes events about a run. Those without a time happen at its due time.
func (b *backends) events(r runs.Ref, events ...run.Event) {
	b.t.Helper()
	for _, e := range events {
		e.Job, e.Run, e.Due, e.Cluster, e.Attempt, e.Fence = r.Job, r.ID, r.Due, r.Cluster, 1, 1
		if e.At.IsZero() {
			e.At = r.Due
		}
		value, err := topic.EncodeEvent(e)
		b.put(b.kafka.Topics.Names.Events(), r.Job, value, err)
	}
}

func (b *backends) scheduled(name string, minutesAgo int) runs.Ref {
	due := b.ago(minutesAgo)
	return runs.Ref{ID: run.NewID(name, due, ""), Job: name, Due: due, Cluster: "east"}
}

// died writes the events and the letter of a scheduled run that failed.
func (b *backends) died(name string, minutesAgo int) runs.Ref {
	b.t.Helper()
	return b.dies(b.scheduled(name, minutesAgo), run.Event{Trigger: run.TriggerSchedule})
}

// dies writes the events and the letter of a run that failed, from its enqueued event on.
func (b *backends) dies(r runs.Ref, enqueued run.Event) runs.Ref {
	b.t.Helper()
	enqueued.Type = run.EventEnqueued
	failed := &run.Outcome{State: run.StateFailed, ExitCode: 3, StartedAt: r.Due, EndedAt: r.Due, Tail: "no"}
	b.events(r, enqueued, run.Event{Type: run.EventFinished, By: "w1", Outcome: failed},
		run.Event{Type: run.EventEnded, State: run.StateDead, Reason: run.ReasonAttemptsUsed})
	b.letter(b.kafka.Topics.Names.DeadOf("east"), run.DeadLetter{
		At: r.Due, Reason: run.ReasonAttemptsUsed, Outcome: failed, Run: &run.Run{ID: r.ID, Job: r.Job, Cluster: "east", Due: r.Due, Attempt: 1},
	})
	return r
}

func (b *backends) letter(name string, d run.DeadLetter) {
	b.t.Helper()
	value, err := topic.EncodeDeadLetter(d)
	b.put(name, "k", value, err)
}

// requests returns the requests that were sent about a job, in order.
func (b *backends) requests(name string) []run.Request {
	b.t.Helper()
	var all []run.Request
	require.NoError(b.t, fetch.ReadAll(b.t.Context(), b.kafka.Topics.Kafka, b.kafka.Topics.Names.Commands(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		q, err := topic.DecodeRequest(r.Value)
		if q.Job == name {
			all = append(all, q)
		}
		return err
	}))
	return all
}
