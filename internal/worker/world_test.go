package worker_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
)

const (
	shards  = 2
	cluster = "cluster-b"
	// patience is how long a test waits for something that must happen.
	patience = 30 * time.Second
)

// world is a Kafka with Belfry's topics, and everything that workers wrote to
// it. The tests take the part of schedulers.
type world struct {
	t      *testing.T
	broker *kfake.Cluster
	kafka  kafka.Options
	names  topic.Names
	cl     *kgo.Client
	stop   context.CancelFunc
	roles  sync.WaitGroup

	mute atomic.Bool // nobody answers claims of old runs

	mu         sync.Mutex
	changed    chan struct{}
	events     []run.Event
	heartbeats []member.Heartbeat
}

func newWorld(t *testing.T, c *kfake.Cluster, o kafka.Options) *world {
	t.Helper()
	w := &world{t: t, broker: c, kafka: o, names: topic.Names{Prefix: "w."}, changed: make(chan struct{})}
	cl, err := o.Client()
	require.NoError(t, err)
	w.cl = cl
	_, err = topicadmin.NewAdmin(cl, w.names).EnsureTopics(t.Context(), []string{cluster}, shards,
		topicadmin.EnsureOptions{QueuePartitions: 1})
	require.NoError(t, err)
	ctx, stop := context.WithCancel(context.Background())
	w.stop = stop
	w.follow(ctx, w.names.Events(), func(r *kgo.Record) error {
		ev, err := topic.DecodeEvent(r.Value)
		w.events = append(w.events, ev)
		if ev.Confirm && !w.mute.Load() {
			w.roles.Go(func() {
				w.control(run.Control{Type: run.ControlConfirm, Run: ev.Run, Fence: ev.Fence, Member: ev.By, Incarnation: ev.Incarnation})
			})
		}
		return err
	})
	w.follow(ctx, w.names.Members(), func(r *kgo.Record) error {
		b, err := topic.DecodeHeartbeat(r.Value)
		w.heartbeats = append(w.heartbeats, b)
		return err
	})
	return w
}

func (w *world) follow(ctx context.Context, name string, take func(*kgo.Record) error) {
	w.roles.Go(func() {
		_ = fetch.Follow(ctx, w.kafka, name, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			w.mu.Lock()
			defer w.mu.Unlock()
			close(w.changed)
			w.changed = make(chan struct{})
			return take(r)
		})
	})
}

func (w *world) close() {
	w.stop()
	w.roles.Wait()
	w.cl.Close()
}

// await waits until see returns true. It is called with everything that was
// written so far.
func (w *world) await(what string, see func(events []run.Event, heartbeats []member.Heartbeat) bool) {
	w.t.Helper()
	limit := time.After(patience)
	for {
		w.mu.Lock()
		events, heartbeats, changed := slices.Clone(w.events), slices.Clone(w.heartbeats), w.changed
		w.mu.Unlock()
		if see(events, heartbeats) {
			return
		}
		select {
		case <-changed:
		case <-limit:
			require.Fail(w.t, "waited in vain for "+what, "events: %+v", events)
		}
	}
}

// awaitEvent waits for an event about a run.
func (w *world) awaitEvent(t run.EventType, r run.Run) run.Event {
	w.t.Helper()
	var found run.Event
	w.await(string(t)+" of "+r.Job, func(events []run.Event, _ []member.Heartbeat) bool {
		i := slices.IndexFunc(events, func(ev run.Event) bool { return ev.Type == t && ev.Key() == r.Key() })
		if i >= 0 {
			found = events[i]
		}
		return i >= 0
	})
	return found
}

// count returns how many events of a type there are about a run.
func (w *world) count(t run.EventType, r run.Run) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := 0
	for _, ev := range w.events {
		if ev.Type == t && ev.Key() == r.Key() {
			n++
		}
	}
	return n
}

// newRun returns a run due after a while, staged now.
func newRun(name string, in time.Duration) run.Run {
	now := time.Now().UTC()
	return run.Run{
		ID: run.NewID(name, now.Add(in), ""), Job: name, Cluster: cluster, Due: now.Add(in), NotBefore: now.Add(in),
		StagedAt: now, Attempt: 1, Fence: 1, Trigger: run.TriggerSchedule, Action: job.Action{Command: []string{name}},
		OnLost: job.LostFail, Shard: topic.Partition(name, shards),
	}
}

func (w *world) stage(r run.Run) {
	w.t.Helper()
	value, err := topic.EncodeRun(r)
	require.NoError(w.t, err)
	name := w.names.Runs(cluster)
	if r.Attempt > 1 {
		name = w.names.Retries(cluster)
	}
	w.produce(name, string(r.ID), value)
}

func (w *world) control(c run.Control) {
	w.t.Helper()
	c.At = time.Now().UTC()
	value, err := topic.EncodeControl(c)
	require.NoError(w.t, err)
	r := &kgo.Record{
		Topic: w.names.Control(), Key: []byte(topic.ControlKey(&c)), Value: value,
		Partition: topic.ControlPartition(cluster, topic.ControlPartitions),
	}
	require.NoError(w.t, w.cl.ProduceSync(w.t.Context(), r).FirstErr())
}

func (w *world) produce(name, key string, value []byte) {
	w.t.Helper()
	r := &kgo.Record{Topic: name, Key: []byte(key), Value: value}
	require.NoError(w.t, w.cl.ProduceSync(w.t.Context(), r).FirstErr())
}

// read returns the values of a topic's records.
func (w *world) read(name string) [][]byte {
	w.t.Helper()
	var values [][]byte
	err := fetch.ReadAll(w.t.Context(), w.kafka, name, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		values = append(values, r.Value)
		return nil
	})
	require.NoError(w.t, err)
	return values
}

// start runs a worker until the returned function is called, which waits until
// the worker has left.
func (w *world) start(e executor.Executor, change func(*worker.Options)) (stop func()) {
	w.t.Helper()
	leave, done := w.begin(e, change)
	return func() {
		leave()
		require.NoError(w.t, <-done)
	}
}

// begin starts a worker that may end by itself. done gets the result.
func (w *world) begin(e executor.Executor, change func(*worker.Options)) (stop func(), done <-chan error) {
	w.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan error, 1)
	o := worker.Options{
		Name: "w1", Cluster: cluster, Queues: []run.Queue{run.QueueRuns, run.QueueRetries},
		Slots: 1, RetrySlots: 1, Kafka: w.kafka, Names: w.names, Shards: shards, Executors: executor.Table{job.KindExec: e},
		Ready: func() { close(ready) },
	}
	if e == nil {
		o.Drivers = executor.Drivers{job.KindExec: {Open: exec.Open, PerWorker: true}}
	}
	if change != nil {
		change(&o)
	}
	go func() { ended <- worker.Run(ctx, o) }()
	select {
	case <-ready:
	case err := <-ended:
		require.NoError(w.t, err)
		require.Fail(w.t, "the worker left at once")
	case <-time.After(patience):
		require.Fail(w.t, "the worker is not ready")
	}
	return cancel, ended
}

// fault lets the broker cut every connection over which a request of that kind
// comes. heal ends that, and returns how often it happened.
func (w *world) fault(key int16) (heal func() int64) {
	var cut atomic.Int64
	var healed atomic.Bool
	w.broker.ControlKey(key, func(kmsg.Request) (kmsg.Response, error, bool) {
		w.broker.KeepControl()
		if healed.Load() {
			return nil, nil, false
		}
		cut.Add(1)
		return nil, errors.New("cut"), true
	})
	return func() int64 { healed.Store(true); return cut.Load() }
}

// script is an executor without processes. A command whose name is in blocking
// runs until it is cancelled; all others succeed at once.
type script struct {
	blocking []string
	started  chan start
}

// start is one call of Run.
type start struct {
	command executor.Attempt
	at      time.Time
}

func newScript(blocking ...string) *script {
	return &script{blocking: blocking, started: make(chan start, 100)}
}

func (*script) Capabilities() run.Capabilities { return run.Capabilities{} }

func (s *script) Run(ctx context.Context, c executor.Attempt, out executor.Output) run.Outcome {
	begin := time.Now()
	s.started <- start{command: c, at: begin}
	o := run.Outcome{State: run.StateSucceeded, StartedAt: begin.UTC()}
	if slices.Contains(s.blocking, c.Command[0]) {
		<-ctx.Done()
		o.State, o.ExitCode, o.Reason = run.StateCancelled, -1, context.Cause(ctx).Error()
	} else {
		out(executor.Stdout, []byte("hello from "+c.Command[0]))
	}
	o.EndedAt = time.Now().UTC()
	return o
}
