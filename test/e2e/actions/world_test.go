package actions

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	ticks = "billing.ticks"
	// patience limits the time of each step, on two busy cores.
	patience = 2 * time.Minute
)

// world is an installation whose jobs send messages and call a service each second.
type world struct {
	*site.Installation
	t *testing.T
	// senders and callers are the numbers of jobs. Their due times from from on are checked.
	senders, callers int
	from             time.Time

	mu    sync.Mutex
	calls map[string]int // by run and attempt
}

func newWorld(t *testing.T, dir string, o kafka.Options, senders, callers int) *world {
	bin, err := site.Binary(t.Context(), dir)
	require.NoError(t, err)
	in, err := site.NewInstallation(dir, bin, o, topic.DefaultPrefix)
	require.NoError(t, err)
	in.Env = append(in.Env, "HOME="+dir, "XDG_CONFIG_HOME="+dir, "TMPDIR="+dir)
	t.Cleanup(func() {
		in.Stop()
		site.ShowLogsIfFailed(t, dir)
	})
	return &world{Installation: in, t: t, senders: senders, callers: callers, calls: map[string]int{}}
}

func (w *world) belfry(args ...string) {
	w.t.Helper()
	_, err := w.Run(w.t.Context(), args...)
	require.NoError(w.t, err)
}

// begin applies the jobs. Those that send say nothing of retries or on_lost.
func (w *world) begin() {
	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.calls[r.Header.Get("Belfry-Run-Id")+" attempt "+r.Header.Get("Belfry-Attempt")]++
	}))
	w.t.Cleanup(service.Close)
	var file strings.Builder
	const each = "schedule: '* * * * * *', seconds: true"
	file.WriteString("defaults: {cluster: cluster-a, catch_up: {policy: all, window: 1h}}\njobs:\n")
	for i := range w.senders {
		fmt.Fprintf(&file, "  - {name: send-%d, %s, kafka: {topic: %s, value: close}}\n", i, each, ticks)
	}
	for i := range w.callers {
		fmt.Fprintf(&file, "  - {name: call-%d, %s, on_lost: retry, http: {method: POST, url: '%s'}}\n", i, each, service.URL)
	}
	fmt.Fprintf(&file, "  - {name: astray, %s, kafka: {topic: billing.missing}}\n", each)
	require.NoError(w.t, w.Apply(w.t.Context(), "jobs.yaml", file.String()))
	w.from = time.Now().Add(3 * time.Second).Truncate(time.Second)
}

// at waits until that many seconds after from.
func (w *world) at(seconds int) { site.Until(w.t, w.from.Add(time.Duration(seconds)*time.Second)) }

// midTransaction waits until that many seconds after from, and then until the next messages are
// written, which are hardly committed yet. If there are none, it returns after two seconds.
func (w *world) midTransaction(seconds int) {
	cl, err := w.Kafka.Client(kgo.ConsumeTopics(ticks), kgo.FetchIsolationLevel(kgo.ReadUncommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	require.NoError(w.t, err)
	w.t.Cleanup(cl.Close)
	due := w.from.Add(time.Duration(seconds) * time.Second)
	ctx, cancel := context.WithDeadline(w.t.Context(), due.Add(2*time.Second))
	defer cancel()
	for ctx.Err() == nil {
		if cl.PollFetches(ctx).NumRecords() > 0 && time.Now().After(due) {
			break
		}
	}
	cl.PauseFetchTopics(ticks)
}

func header(r *kgo.Record, name string) string {
	for _, h := range r.Headers {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return ""
}

// awaitEnds waits until all runs of that many seconds have ended.
func (w *world) awaitEnds(seconds int) {
	w.at(seconds)
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	open := map[run.ID]bool{}
	w.eachDueTime(seconds, func(job string, due time.Time) { open[run.NewID(job, due, "")] = true })
	w.Follow(ctx, func(ev *run.Event) {
		if _, final := ev.Final(); final {
			delete(open, ev.Run)
		}
		if len(open) == 0 {
			cancel()
		}
	})
	require.Empty(w.t, open, "runs have not ended")
}

func (w *world) eachDueTime(seconds int, each func(job string, due time.Time)) {
	for second := range seconds {
		for i := range w.senders {
			each(fmt.Sprint("send-", i), w.from.Add(time.Duration(second)*time.Second).UTC())
		}
	}
}

// judge requires one message for each due time of that many seconds, at most one for later due
// times, and at most one call for each attempt. It returns how many messages were sent again.
func (w *world) judge(seconds int) (resent int) {
	messages := map[string]int{}
	require.NoError(w.t, fetch.ReadAll(w.t.Context(), w.Kafka, ticks, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		messages[header(r, "Belfry-Job")+" "+header(r, "Belfry-Due")]++
		if header(r, "Belfry-Attempt") != "1" {
			resent++
		}
		return nil
	}))
	for due, n := range messages {
		require.Equal(w.t, 1, n, "messages of %s", due)
	}
	found := 0
	w.eachDueTime(seconds, func(job string, due time.Time) { found += messages[job+" "+due.Format(time.RFC3339)] })
	require.Equal(w.t, seconds*w.senders, found)

	w.mu.Lock()
	defer w.mu.Unlock()
	for attempt, n := range w.calls {
		require.Equal(w.t, 1, n, "calls of %s", attempt)
	}
	require.Greater(w.t, len(w.calls), seconds*w.callers/2)
	w.t.Logf("figure: %d due times gave %d messages; %d were sent by a later attempt; none of %d calls was repeated",
		seconds*w.senders, found, resent, len(w.calls))
	return resent
}
