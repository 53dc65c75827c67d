package message

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

const (
	// attemptTimeout is how long an attempt may take to get to its commit.
	attemptTimeout = 15 * time.Second
	// The wait before a lost attempt is repeated grows by resendStep, up to maxResendWait.
	resendStep, maxResendWait = time.Second, time.Minute
)

// The causes with which the context of an attempt ends by itself.
var (
	errTimedOut = errors.New("the job timed out")
	errTooSlow  = errors.New("timed out waiting for Kafka to accept the message")
)

// Executor sends the messages of jobs.
type Executor struct {
	names    topic.Names
	metadata *kgo.Client
	pool     *pool
	metrics  *metrics
	log      *slog.Logger

	stop    context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex
	queues map[string]*queue // by topic
}

// Open is the executor.Opener. A worker offers the executor if its policy lists topics, and so
// does belfry up without a policy. The worker enforces that list. No producer is opened before
// the first message.
func Open(_ context.Context, h executor.Host) (executor.Executor, error) {
	if h.Policy == nil && !h.Up || h.Policy != nil && len(h.Policy.Topics) == 0 {
		return nil, nil
	}
	k, names := h.Kafka, h.Names
	k.ClientID = h.Name
	metadata, err := k.Client()
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	e := &Executor{names: names, metadata: metadata, metrics: newMetrics(h.Registry), log: h.Log, stop: stop, queues: map[string]*queue{}}
	e.pool = newPool(k, metadata, h.Log, ctx.Done())
	for _, id := range txn.MessageIDs(names, h.Name) {
		e.running.Go(func() {
			if !h.Up { // the embedded broker aborts open transactions when it starts
				e.pool.fence(ctx, id)
			}
			e.pool.maintain(ctx, id)
		})
	}
	return e, nil
}

// Close aborts the open transactions and closes all clients.
func (e *Executor) Close() error {
	e.stop()
	e.running.Wait()
	e.metadata.Close()
	return nil
}

// Capabilities implements executor.Executor.
func (*Executor) Capabilities() run.Capabilities {
	return run.Capabilities{Call: true, EndsWithWorker: true}
}

// Run refuses the attempt: a message is only sent together with its `finished` event.
func (*Executor) Run(context.Context, executor.Attempt, executor.Output) run.Outcome {
	return executor.NotStarted(errors.New("a Kafka message needs a worker that commits it"))
}

// Commit implements executor.Committer.
func (e *Executor) Commit(ctx context.Context, a executor.Attempt, t executor.Transaction, out executor.Output) (run.Outcome, bool) {
	if ctx.Err() != nil {
		return executor.Cancelled(ctx), false
	}
	started := time.Now()
	limit, cause := attemptTimeout, errTooSlow
	if a.Timeout > 0 && a.Timeout <= limit {
		limit, cause = a.Timeout, errTimedOut
	}
	limited, cancel := context.WithTimeoutCause(ctx, limit, cause)
	defer cancel()
	r := e.deliver(limited, &a, t, started)
	e.metrics.attempts.WithLabelValues(string(r.status)).Inc()

	o := run.Outcome{State: run.StateLost, ExitCode: run.NoExitCode, StartedAt: started.UTC(), EndedAt: time.Now().UTC()}
	switch {
	case r.status == statusCommitted:
		return r.outcome, true
	case r.status == statusUnknown:
		o.Reason = run.ReasonUnknownOutcome
		return o, true
	case ctx.Err() != nil:
		o.State, o.Reason = run.StateCancelled, context.Cause(ctx).Error()
	case r.status == statusRefused:
		o = executor.NotStarted(r.err)
		o.Permanent = r.permanent
	case errors.Is(r.err, errTimedOut):
		o.State = run.StateTimedOut
	default:
		o.Reason, o.RetryAfter = run.ReasonNotSent, min(time.Duration(a.Identity.Attempt)*resendStep, maxResendWait)
		out(executor.Stderr, fmt.Appendf(nil, "topic %s: %v\n", a.Kafka.Topic, r.err))
	}
	return o, false
}

// deliver puts the message of a into transactions until one has a result for it, or ctx ends.
func (e *Executor) deliver(ctx context.Context, a *executor.Attempt, t executor.Transaction, started time.Time) result {
	if name := a.Kafka.Topic; kafka.Reserved(e.names, name) {
		return result{status: statusRefused, permanent: true, err: fmt.Errorf("topic %s belongs to Belfry; choose another", name)}
	}
	content, err := contentOf(a)
	if err != nil {
		return result{status: statusRefused, permanent: true, err: err}
	}
	a.Kafka = content
	for alone := false; ; {
		m := &message{attempt: a, worker: t, started: started, alone: alone, result: make(chan result, 1)}
		e.enqueue(m)
		r := m.await(ctx)
		if !r.again {
			return r
		}
		if ctx.Err() != nil {
			return notSent(context.Cause(ctx))
		}
		alone = alone || r.alone
	}
}
