package scheduler

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

const (
	// maxStepInterval is the longest wait between two steps. It allows the loop to
	// notice soon that the clock was set ahead. Usually, the next snapshot comes before that.
	maxStepInterval = snapshotEvery * 3 / 2
	// The wait before taking a shard over again after an error.
	firstRetry, lastRetry = 100 * time.Millisecond, 2 * time.Second
)

// loop owns a shard while it belongs to this scheduler.
type loop struct {
	*scheduler
	shard     int32
	snapshots chan snapshotted
	cancel    context.CancelCauseFunc
	done      chan struct{}
	loaded    atomic.Bool
	// idle says that the shard was idle at its last snapshot, and has had no run since.
	idle atomic.Bool
	// unheard has the workers whose heartbeats the shard needs, and the snapshots lack.
	unheard atomic.Pointer[[]string]
	refused refusals
	status  loopStatus
}

// snapshotted is a membership snapshot for a shard, with the end of the shard's events at that
// time.
type snapshotted struct {
	heartbeats shard.Heartbeats
	end        int64
	// idle says that the end was not looked up, because all shards were idle.
	idle bool
}

func (w *watcher) start(ctx context.Context, p int32) *loop {
	ctx, cancel := context.WithCancelCause(ctx)
	l := &loop{
		scheduler: w.scheduler, shard: p, cancel: cancel,
		snapshots: make(chan snapshotted, 1), done: make(chan struct{}),
	}
	l.status.unloaded.Set(time.Now())
	go l.run(ctx)
	return l
}

// run takes the shard over, and again after every error, because only the log
// shows what was committed.
func (l *loop) run(ctx context.Context) {
	defer close(l.done)
	wait := firstRetry
	for {
		began := time.Now()
		jobs, err := l.serve(ctx)
		l.loaded.Store(false)
		l.idle.Store(false)
		l.unheard.Store(nil)
		l.status.unloaded.SetIfZero(time.Now())
		l.status.troubles.Store(nil)
		if ctx.Err() != nil {
			l.o.Log.Debug("shard stopped", "shard", l.shard, "error", err)
			return
		}
		class := kafka.Classify(err)
		if errors.Is(err, errRetryLocks) {
			l.refused.releaseLocks()
		}
		if l.recordRefusal(err, jobs) {
			wait = firstRetry
		}
		l.metrics.givenUp.WithLabelValues(string(class)).Inc()
		l.o.Log.Warn("scheduling failed for a group of jobs (shard). It resumes automatically once their state is reloaded from Kafka. If this repeats, run belfry doctor", "shard", l.shard, "class", class, "error", err)
		if time.Since(began) > 10*lastRetry {
			wait = firstRetry
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		wait = min(2*wait, lastRetry)
		frozen := errors.Is(err, errFrozen) || errors.Is(err, errFellBehind)
		if frozen && l.o.AfterFreeze != nil {
			l.o.AfterFreeze(ctx)
		}
	}
}

// serve takes the shard over and runs it until ctx ends or an error occurs. It
// returns the offset up to which the definitions were read.
func (l *loop) serve(ctx context.Context) (jobs int64, err error) {
	if _, err := l.wallTime(ctx); err != nil { // a load also decides by the time, such as which records have expired
		return 0, err
	}
	began := time.Now()
	t, err := l.takeOver(ctx)
	if err != nil {
		return 0, err
	}
	defer t.close()
	err = t.load(ctx)
	if t.holdsLoadSlot {
		<-l.loadSlots
	}
	if err != nil {
		return t.intake.Read.Jobs, err
	}
	l.metrics.takeOvers.Observe(time.Since(began).Seconds())
	l.o.Log.Debug("shard loaded", "shard", l.shard, "jobs", t.core.Jobs(), "took", time.Since(began).Round(time.Millisecond))
	l.loaded.Store(true)
	l.status.unloaded.Clear()
	loadedAt := time.Now()
	err = t.steps(ctx)
	if time.Since(loadedAt) > tryClosedAgain {
		l.refused.forgetUnconfirmed()
	}
	return t.intake.Read.Jobs, err
}

// term is the time from a take-over to the next error or owner.
type term struct {
	*loop
	producer *txn.Producer
	cl       *kgo.Client // the producer's
	// producerID is the ID that the producer has now. owners contains those under which the shard's
	// states were written: Kafka 4 changes the ID every 32,767 transactions.
	producerID atomic.Int64
	owners     map[int64]bool
	core       *shard.Shard
	intake     *shard.Intake
	timers     *timerFeed
	// written is the shard's record in the log. An earlier owner has handled
	// the definitions before the offset replayed.
	written  topic.ShardRecord
	replayed int64
	// recordChanged says that the next transaction must write that record.
	recordChanged bool
	// clockSeen is what the core knows of the clock.
	clockSeen wallclock.Evidence
	// origin is that of the shard's record, and timersOrigin that of the cursor of its timers.
	origin, timersOrigin metadata.Origin
	lostJobs             lostJobs
	// unsent contains the signals that wait for an offline partition, oldest first.
	unsent []signal
	// holdsLoadSlot says that the load has one of the turns.
	holdsLoadSlot bool
	// ended is where the topics ended when this term began.
	ended shard.Offsets
	// clamped contains the states that had read beyond ended.Events, corrected.
	clamped map[string]jobstate.JobState
	// unhandled contains the events that the last owner had not handled, by offset,
	// until the first decision.
	unhandled []*kgo.Record
	// early is how far commands and events are read for that decision.
	early shard.Offsets
	// moreCommands says that there are too many requests for it.
	moreCommands bool
	gauges       struct{ jobs, unfinished int }
	// lastStep is when the core was last called, and changesRead when readChanges last returned, by the monotonic clock.
	lastStep, changesRead time.Duration
	// taken is how far the intake has got the topics from the consumer.
	taken shard.Offsets
}

// clock returns the monotonic time for the intake.
func (t *term) clock() time.Duration { return time.Since(t.born) }

// steps runs the core until ctx ends. An open commit may still end after that.
func (t *term) steps(ctx context.Context) error {
	feeding, stop := context.WithCancel(context.WithoutCancel(ctx)) // save still reads
	feedingTimers, stopTimers := context.WithCancel(ctx)
	batches, read := make(chan batch), t.intake.Read
	var consumer sync.WaitGroup
	consumer.Go(func() { t.consume(feeding, read, batches) })
	t.timers = t.newTimerFeed(batches)
	consumer.Go(func() { t.timers.feed(feedingTimers) })
	defer consumer.Wait() // it reads what the loop changes after this term
	defer stop()
	defer stopTimers()
	defer t.resetGauges()
	defer t.turns.leave(t)
	t.saveRounds.join()
	defer t.saveRounds.leave()
	retryLocks := time.After(tryClosedAgain)
	for {
		select {
		case <-retryLocks:
			if t.refused.hasLocks() {
				return errRetryLocks
			}
		default:
		}
		inputs, err := t.gather(ctx, batches)
		if err != nil || errors.Is(context.Cause(ctx), errHandedOver) {
			return err
		}
		if ctx.Err() != nil {
			return t.save(feeding, inputs, batches)
		}
		if err := t.step(ctx, append(inputs, t.reopened(time.Now())...)); err != nil {
			return err
		}
		t.turns.leave(t)
		t.timers.stepped()
	}
}

// step decides and commits. It repeats this if a transaction has no room for
// all decisions.
func (t *term) step(ctx context.Context, inputs []shard.Input) error {
	for {
		now, err := t.wallTime(ctx)
		if err != nil {
			return err
		}
		if t.fellBehind() {
			return errFellBehind
		}
		t.lastStep = t.clock()
		effects := t.core.Step(t.withClockNews(inputs), now)
		if t.core.Unfinished() > 0 {
			t.idle.Store(false)
		}
		if !t.drainingSince.IsZero() {
			effects.Enqueue = nil
		}
		if err := t.commit(ctx, effects); err != nil {
			return err
		}
		if err := t.producer.Spent(); err != nil {
			return err
		}
		t.updateGauges()
		t.unheard.Store(new(t.core.Unheard()))
		t.status.drains.Store(new(t.core.Drains()))
		t.status.troubles.Store(&troubles{clockWait: t.core.ClockWait(), loss: t.written.Loss})
		inputs = t.refusals(effects)
		wake, ok := t.core.Wake()
		decidedAll := !ok || wake.After(now) || effects.Empty()
		mustReadChanges := t.loaded.Load() && t.delayed()
		if len(inputs) == 0 && (decidedAll || mustReadChanges) {
			return nil
		}
	}
}

// fellBehind reports whether the shard has missed due times since its last step. A process that is frozen or
// cut off during a commit can still finish it, and would then catch up before it has read the edits of that time.
// A shorter wait for a failed broker is no reason to reload, because the runs of that time are staged.
func (t *term) fellBehind() bool {
	return t.loaded.Load() && t.clock()-t.lastStep > max(admission.Grace, t.o.Lead)
}

// refusals returns an input for each run that could not be enqueued.
func (t *term) refusals(effects shard.Effects) []shard.Input {
	var inputs []shard.Input
	for i := range effects.Enqueue {
		if q := &effects.Enqueue[i]; q.Refused != "" {
			inputs = append(inputs, shard.Refused{Run: q.Run, Reason: q.Refused})
		}
	}
	return inputs
}

// updateGauges updates the gauges that are sums over all shards.
func (t *term) updateGauges() {
	jobs, unfinished := t.core.Jobs(), t.core.Unfinished()
	t.metrics.jobs.Add(float64(jobs - t.gauges.jobs))
	t.metrics.unfinished.Add(float64(unfinished - t.gauges.unfinished))
	t.gauges.jobs, t.gauges.unfinished = jobs, unfinished
}

func (t *term) resetGauges() {
	t.metrics.jobs.Sub(float64(t.gauges.jobs))
	t.metrics.unfinished.Sub(float64(t.gauges.unfinished))
	t.metrics.lag.DeleteLabelValues(t.label())
}

func (t *term) label() string { return strconv.Itoa(int(t.shard)) }

var errNotOurs = errors.New("another scheduler has taken over the shard, or a transaction is stuck in the shard's partition of the state topic")

// These end a term, because only a load reads the pauses and edits of an outage before it catches up.
var (
	errFrozen     = errors.New("this process was suspended or frozen, and its jobs may have changed meanwhile")
	errFellBehind = errors.New("this process was frozen or has waited long for Kafka or its clock, and its jobs may have changed meanwhile")
)
