package message

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

const events = "t.events"

// world is an executor on a broker with the topics ticks and other. The tests take the part of
// the worker.
type world struct {
	t      *testing.T
	broker *kfake.Cluster
	host   executor.Host
	e      *Executor
}

func newWorld(t *testing.T, opts ...kfake.Opt) *world {
	t.Parallel()
	c, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1), kfake.SeedTopics(3, "ticks", "other", events), kfake.AllowAutoTopicCreation())...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	w := &world{t: t, broker: c, host: executor.Host{
		Name: "w1", Up: true, Kafka: kafka.Options{Brokers: c.ListenAddrs()}, Names: topic.Names{Prefix: "t."}, Log: slog.New(slog.DiscardHandler),
	}}
	w.e = w.open()
	return w
}

func (w *world) open() *Executor {
	w.host.Registry = prometheus.NewRegistry()
	opened, err := Open(w.t.Context(), w.host)
	require.NoError(w.t, err)
	e := opened.(*Executor)
	w.t.Cleanup(func() { require.NoError(w.t, e.Close()) })
	return e
}

func attempt(to, value string) executor.Attempt {
	return executor.Attempt{
		Action: job.Action{Kafka: &job.Message{Topic: to, Value: value}},
		Identity: executor.Identity{
			Job: "tick", RunID: "run-1", Attempt: 2, Due: time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC), Fence: 7, Cluster: "cluster-a",
		},
	}
}

// ended is what Commit returned and wrote.
type ended struct {
	run.Outcome
	submitted bool
	output    string
}

// begin begins an attempt whose `finished` event is the value of its message.
func (w *world) begin(ctx context.Context, a executor.Attempt, mayCommit func() bool) <-chan ended {
	done := make(chan ended, 1)
	go func() {
		var e ended
		e.Outcome, e.submitted = w.e.Commit(ctx, a, executor.Transaction{
			Finished:  func(run.Outcome) executor.Record { return executor.Record{Topic: events, Value: []byte(a.Kafka.Value)} },
			Written:   func() {},
			MayCommit: mayCommit,
		}, func(_ string, p []byte) { e.output += string(p) })
		done <- e
	}()
	return done
}

func yes() bool { return true }

func (w *world) send(a executor.Attempt) ended { return <-w.begin(w.t.Context(), a, yes) }

// hold begins an attempt, and returns when its transaction waits for the worker's answer.
func (w *world) hold(ctx context.Context, a executor.Attempt) (answer chan<- bool, done <-chan ended) {
	asked, answers := make(chan struct{}), make(chan bool)
	done = w.begin(ctx, a, func() bool { close(asked); return <-answers })
	<-asked
	return answers, done
}

// awaitWaiting returns when n messages wait for ticks.
func (w *world) awaitWaiting(n int) {
	require.Eventually(w.t, func() bool {
		w.e.mu.Lock()
		defer w.e.mu.Unlock()
		return len(w.e.queues["ticks"].waiting) == n
	}, time.Minute, time.Millisecond)
}

func (w *world) records(name string) (all []*kgo.Record) {
	require.NoError(w.t, fetch.ReadAll(w.t.Context(), w.host.Kafka, name, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		all = append(all, r)
		return nil
	}))
	return all
}

// requireCommitted requires that ticks and the events have exactly these values.
func (w *world) requireCommitted(want ...string) {
	w.t.Helper()
	for _, name := range []string{"ticks", events} {
		var values []string
		for _, r := range w.records(name) {
			values = append(values, string(r.Value))
		}
		require.ElementsMatch(w.t, want, values, name)
	}
}

func (w *world) refuse(name string, err *kerr.Error) *kfake.FaultHandle {
	return w.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: name, Err: err, Count: -1})
}

func TestOpenNeedsTopicsInThePolicy(t *testing.T) {
	for _, h := range []executor.Host{{}, {Policy: &policy.Policy{}}, {Up: true, Policy: &policy.Policy{}}} {
		e, err := Open(t.Context(), h)
		require.NoError(t, err)
		require.Nil(t, e)
	}
}

func TestMessageHasKeyValueAndHeaders(t *testing.T) {
	w := newWorld(t)
	a := attempt("ticks", "")
	a.Kafka.Key, a.Kafka.Headers, a.ParamValues = "eu", map[string]string{"team": "billing"}, map[string]string{"region": "a&b"}
	e := w.send(a)
	require.True(t, e.submitted)
	require.Equal(t, run.StateSucceeded, e.State)
	require.Equal(t, fmt.Sprintf("partition %d, offset 0", topic.Partition("eu", 3)), e.Status)

	w.requireCommitted("")
	r := w.records("ticks")[0]
	require.Equal(t, "eu", string(r.Key))
	require.Zero(t, r.Attrs.CompressionType(), "every client reads it")
	require.NotNil(t, r.Value, "an empty value is no tombstone")
	headers := map[string]string{}
	for _, h := range r.Headers {
		headers[h.Key] = string(h.Value)
	}
	require.Equal(t, map[string]string{
		"team": "billing", "Belfry-Job": "tick", "Belfry-Run-Id": "run-1", "Belfry-Due": "2026-01-02T03:00:00Z",
		"Belfry-Attempt": "2", "Belfry-Fence": "7", "Belfry-Cluster": "cluster-a", "Belfry-Params": "region=a%26b",
	}, headers)
}

func TestWorkerIsAskedAfterFinishedIsWritten(t *testing.T) {
	w := newWorld(t)
	answer, done := w.hold(t.Context(), attempt("ticks", "a"))
	written := w.broker.PartitionInfo(events, 0)
	answer <- false
	require.Greater(t, written.HighWatermark, written.LastStableOffset)
	e := <-done
	require.False(t, e.submitted)
	require.Equal(t, []any{run.StateLost, run.ReasonNotSent, 2 * time.Second}, []any{e.State, e.Reason, e.RetryAfter})
	require.Contains(t, e.output, "lost contact with Kafka")
	w.send(attempt("ticks", "b"))
	w.requireCommitted("b")
}

func TestAttemptThatGaveUpIsNeverCommitted(t *testing.T) {
	w := newWorld(t)
	ctx, cancel := context.WithCancelCause(t.Context())
	answer, done := w.hold(ctx, attempt("ticks", "a"))
	cancel(errors.New("replaced"))
	e := <-done
	answer <- true
	require.Equal(t, []any{run.StateCancelled, "replaced", false}, []any{e.State, e.Reason, e.submitted})
	w.send(attempt("ticks", "b"))
	w.requireCommitted("b")
}

func TestBadMessagesDoNotFailTheirBatch(t *testing.T) {
	w := newWorld(t)
	require.NoError(t, w.broker.DeleteTopic("ticks"))
	require.NoError(t, w.broker.CreateTopic("ticks", 1, map[string]string{"max.message.bytes": "1000"}))
	var random string
	for range 100 {
		random += rand.Text()
	}
	for i, bad := range []struct {
		value string
		may   bool
		state run.State
	}{{random, true, run.StateFailed}, {"not held", false, run.StateLost}} {
		answer, first := w.hold(t.Context(), attempt("ticks", fmt.Sprint("first ", i)))
		good := w.begin(t.Context(), attempt("ticks", fmt.Sprint("good ", i)), yes)
		done := w.begin(t.Context(), attempt("ticks", bad.value), func() bool { return bad.may })
		w.awaitWaiting(2)
		answer <- true
		require.Equal(t, run.StateSucceeded, (<-first).State)
		require.Equal(t, run.StateSucceeded, (<-good).State)
		e := <-done
		require.Equal(t, bad.state, e.State)
		require.Equal(t, bad.may, e.Permanent)
	}
	w.requireCommitted("first 0", "good 0", "first 1", "good 1")
}

func TestRefusedTopics(t *testing.T) {
	w := newWorld(t)
	w.refuse("other", kerr.TopicAuthorizationFailed)
	for name, why := range map[string]string{"missing": "does not exist", "other": "lacks the right WRITE", events: "belongs to Belfry"} {
		e := w.send(attempt(name, "a"))
		require.Equal(t, []any{run.StateFailed, false, name == events}, []any{e.State, e.submitted, e.Permanent}, name)
		require.Contains(t, e.StartFailure, why)
	}
	require.Nil(t, w.broker.TopicInfo("missing"))
	require.Zero(t, w.broker.PartitionInfo(events, 0).HighWatermark)
}

func TestStalledTopicHoldsUpOnlyItself(t *testing.T) {
	w := newWorld(t)
	stall := w.refuse("ticks", kerr.NotEnoughReplicas)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	w.begin(ctx, attempt("ticks", "a"), yes)
	require.NoError(t, stall.Wait(ctx, 1))
	require.Zero(t, w.broker.PartitionInfo(events, 0).HighWatermark, "no transaction is open on the events")
	require.Equal(t, run.StateSucceeded, w.send(attempt("other", "b")).State)

	hurried := attempt("ticks", "c")
	hurried.Timeout = time.Millisecond
	require.Equal(t, run.StateTimedOut, w.send(hurried).State)
}

func TestStalledTopicTakesFewSlots(t *testing.T) {
	w := newWorld(t)
	answer, _ := w.hold(t.Context(), attempt("ticks", "a"))
	defer close(answer)
	w.e.mu.Lock()
	w.e.queues["ticks"].progress = time.Now().Add(-2 * stallAfter)
	w.e.mu.Unlock()
	for range maxStalled {
		w.begin(t.Context(), attempt("ticks", "b"), yes)
	}
	w.awaitWaiting(maxStalled)
	e := w.send(attempt("ticks", "c"))
	require.Equal(t, run.StateLost, e.State)
	require.Contains(t, e.output, errStalled.Error())
}

func TestOfflinePartitionTakesNoProducer(t *testing.T) {
	w := newWorld(t)
	w.broker.ControlKey(int16(kmsg.Metadata), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if len(r.(*kmsg.MetadataRequest).Topics) != 1 {
			return nil, nil, false
		}
		answer := r.ResponseKind().(*kmsg.MetadataResponse)
		answer.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 0}}
		answer.Topics = []kmsg.MetadataResponseTopic{{
			Topic: new("ticks"), Partitions: []kmsg.MetadataResponseTopicPartition{{ErrorCode: kerr.LeaderNotAvailable.Code, Leader: -1}},
		}}
		return answer, nil, true
	})
	inits := w.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.InitProducerID}, Observe: true, Count: -1})
	e := w.send(attempt("ticks", "a"))
	require.Equal(t, run.StateLost, e.State)
	require.Equal(t, "topic ticks: partition 0 is offline\n", e.output)
	require.Zero(t, inits.Hits())
}

func TestFencedCommitIsLeftToTheShard(t *testing.T) {
	w := newWorld(t)
	answer, done := w.hold(t.Context(), attempt("ticks", "a"))
	for _, id := range txn.MessageIDs(w.host.Names, "w1") {
		require.NoError(t, txn.AbortOpenTransaction(t.Context(), w.e.metadata, id))
	}
	answer <- true
	e := <-done
	require.Equal(t, []any{run.StateLost, true}, []any{e.State, e.submitted})
	require.Equal(t, run.StateSucceeded, w.send(attempt("ticks", "b")).State, "the idle producer was fenced too")
	w.requireCommitted("b")
}

func TestNextProcessAbortsOpenTransaction(t *testing.T) {
	w := newWorld(t)
	answer, _ := w.hold(t.Context(), attempt("ticks", "a"))
	defer close(answer)
	aborts := w.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.InitProducerID}, Observe: true, Count: -1})
	w.host.Up, w.host.Policy = false, &policy.Policy{Topics: []string{"ticks"}}
	w.open()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, aborts.Wait(ctx, txn.MessageProducers))
}

// From Kafka 4 on, the commit itself raises it.
func TestRepeatedCommitRaisesTheEpoch(t *testing.T) {
	w := newWorld(t, kfake.MaxVersions(kversion.V3_9_0()))
	answer, done := w.hold(t.Context(), attempt("ticks", "a"))
	var id atomic.Pointer[string]
	w.broker.ControlKey(int16(kmsg.EndTxn), func(r kmsg.Request) (kmsg.Response, error, bool) {
		id.Store(&r.(*kmsg.EndTxnRequest).TransactionalID)
		return nil, errors.New("cut"), true
	})
	inits := w.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.InitProducerID}, Observe: true, Count: -1, When: func(r kmsg.Request) bool {
		return id.Load() != nil && *r.(*kmsg.InitProducerIDRequest).TransactionalID == *id.Load()
	}})
	answer <- true
	require.Equal(t, run.StateSucceeded, (<-done).State)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, inits.Wait(ctx, 1))
	w.requireCommitted("a")
}

func TestManyTopicsShareThePool(t *testing.T) {
	w := newWorld(t)
	const n = 2 * txn.MessageProducers
	for i := range n {
		require.NoError(t, w.broker.CreateTopic(fmt.Sprint("topic-", i), 1, nil))
	}
	var senders sync.WaitGroup
	for i := range 4 * n {
		senders.Go(func() { w.send(attempt(fmt.Sprint("topic-", i%n), "a")) })
	}
	senders.Wait()
	require.Len(t, w.records(events), 4*n)
	require.Eventually(t, func() bool {
		w.e.mu.Lock()
		defer w.e.mu.Unlock()
		return len(w.e.queues) == 0
	}, time.Minute, time.Millisecond)
}

func TestTimerGivesWhatTheJobLeavesOut(t *testing.T) {
	a := executor.Attempt{Identity: executor.Identity{Job: "expire", Due: time.Unix(0, 0)}}
	a.Kafka, a.TimerKey, a.ParamValues = &job.Message{}, `a"b`, map[string]string{"reason": "late"}
	require.Empty(t, recordOf(t, a).Value, "run --at changes no message")
	a.Timers = &job.Timers{}
	require.Equal(t, `a"b`, string(recordOf(t, a).Key))
	require.JSONEq(t, `{"job":"expire","key":"a\"b","due":"1970-01-01T00:00:00Z","params":{"reason":"late"}}`, string(recordOf(t, a).Value))
	a.Kafka = &job.Message{Key: "k", Value: "v"}
	require.Equal(t, "kv", string(recordOf(t, a).Key)+string(recordOf(t, a).Value))
}

func recordOf(t *testing.T, a executor.Attempt) *kgo.Record {
	content, err := contentOf(&a)
	require.NoError(t, err)
	a.Kafka = content
	return newRecord(&a, 1)
}
