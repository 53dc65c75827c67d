package direct_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// On a passive Kafka, a webhook gets a warning if it has waited in vain.
func TestNotAllWebhooksWaitForAnAbsentScheduler(t *testing.T) {
	const places = 256
	w, j := newWorld(t), backup()
	s := w.mutator()
	j.Schedule, j.Timers = "", &job.Timers{}
	_, err := w.Topics.Admin().EnsureTopics(t.Context(), nil, 0, topicadmin.EnsureOptions{Timers: true})
	require.NoError(t, err)
	_, err = s.As(editor("ann")).PutJob(t.Context(), j, edits.NoVersion)
	require.NoError(t, err)
	require.NoError(t, w.Topics.Admin().SetPassive(t.Context(), true))
	s = direct.NewWriters(direct.WriterOptions{Topics: w.Topics, Job: func(context.Context, string) (topic.Job, error) { return topic.Job{Job: j}, nil }})

	var wg sync.WaitGroup
	results, errs := make([]timers.Result, places), make([]error, places)
	for i := range places {
		request := run.TimerRequest{Job: j.Name, Type: run.TimerSet, Key: strconv.Itoa(i), At: time.Now()}
		wg.Go(func() { results[i], errs[i] = s.Webhooks().SendTimer(t.Context(), request) })
	}
	wg.Wait()
	require.NoError(t, errors.Join(errs...))
	require.True(t, slices.ContainsFunc(results, func(r timers.Result) bool { return r.Warning == "" }), "all have waited")
	written, err := fetch.HighWatermark(t.Context(), w.Client, w.Names.Timers(), 0)
	require.NoError(t, err)
	require.EqualValues(t, places, written)
}

func TestAnAcceptedRepetitionClosesTheLetterOfAWebhook(t *testing.T) {
	t.Parallel()
	w, j, now := newWorld(t), backup(), time.Now()
	j.Schedule, j.Timers = "", &job.Timers{}
	_, err := w.Topics.Admin().EnsureTopics(t.Context(), nil, 0, topicadmin.EnsureOptions{Timers: true})
	require.NoError(t, err)
	s := direct.NewWriters(direct.WriterOptions{Topics: w.Topics, Letters: direct.NewReader(w.Topics).DeadLetters})
	_, err = s.As(editor("ann")).PutJob(t.Context(), j, edits.NoVersion)
	require.NoError(t, err)
	delivery := func(key string, at time.Time) run.TimerRequest {
		return run.TimerRequest{Job: j.Name, Type: run.TimerSet, Key: key, ID: key, At: at}
	}
	refuse := func(r run.TimerRequest, why string) {
		require.NoError(t, s.Webhooks().RefuseTimer(t.Context(), j.Name, &r, why))
	}

	refuse(delivery("h:1", now.Add(-time.Second)), "repeated later")
	refuse(delivery("h:2", now.Add(-time.Second)), "not repeated")
	_, err = s.Webhooks().SendTimer(t.Context(), delivery("h:1", now))
	require.NoError(t, err)
	refuse(delivery("h:1", now), "refused after it was accepted")
	refuse(delivery("h:1", now.Add(time.Second)), "a duplicate of the accepted one")
	refuseAsShard(t, w, delivery("h:1", now.Add(time.Second)), "the shard refused another server's delivery")
	require.NoError(t, s.Webhooks().CloseRepeatedHooks(t.Context()))

	page, err := direct.NewReader(w.Topics).DeadLetters(t.Context(), dead.Filter{Waiting: true})
	require.NoError(t, err)
	var open []string
	for _, l := range page.Letters {
		open = append(open, l.Reason)
	}
	require.ElementsMatch(t, []string{
		"timer refused: not repeated",
		"timer refused: refused after it was accepted",
		"timer refused: the shard refused another server's delivery",
	}, open)
}

// refuseAsShard writes the dead letter that a shard writes for a request from the topic of timers.
func refuseAsShard(t *testing.T, w *world, r run.TimerRequest, why string) {
	t.Helper()
	request, err := topic.EncodeTimerRequest(r)
	require.NoError(t, err)
	reason := fmt.Errorf("%s: %s", run.ReasonTimerRefused, why)
	letter := topic.Unreadable(time.Now(), "scheduler-1", reason, topic.Position{Topic: w.Names.Timers()}, []byte(r.Job), request)
	value, err := topic.EncodeDeadLetter(letter)
	require.NoError(t, err)
	record := &kgo.Record{Topic: w.Names.Dead(), Key: []byte(r.Job), Value: value}
	require.NoError(t, w.Client.ProduceSync(t.Context(), record).FirstErr())
}
