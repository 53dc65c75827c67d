package owner

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/ownership"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
)

// readChangesWait limits the wait for edits and requests after a freeze. An offline partition of jobs must not stop the runs.
const readChangesWait = 2 * time.Second

// batch is what the consumer or the timer feed sends to the owner's goroutine.
type batch struct {
	inputs []shard.Input
	// read has the offsets after those inputs, for the topics from which they come.
	read shard.Offsets
	// err ends the term.
	err error
	// timers is set by the timer feed, which then waits until the batch is applied. It says where the feed's offsets are valid.
	timers *metadata.Origin
}

// inbox takes the batches and membership snapshots that other goroutines send to a loaded shard, and puts them into
// the intake until the next step is due. It belongs to the owner's goroutine.
type inbox struct {
	p         *process.Process
	status    *status.Shard
	state     *ownership.State
	pace      *pace
	headers   *headers
	turns     *turns
	batches   <-chan batch
	snapshots <-chan Snapshot
	timers    *timerProgress
	// taken is how far the intake has received each topic. The core has only seen that up to Intake.Read.
	taken shard.Offsets
	// feedWaits is true from the arrival of a batch of the timer feed until the core has applied all of it.
	feedWaits bool
}

// gather waits until the next step is due, and returns the inputs that have arrived by then. The term's main loop calls it before
// each step. The intake says when a step is due, but gather returns after maxStepInterval without any input at the latest.
// If ctx ends, it returns neither inputs nor an error.
func (in *inbox) gather(ctx context.Context) ([]shard.Input, error) {
	for {
		wait, turnChanged := in.untilStep()
		asleepSince := time.Now()
		var due, timedOut bool
		var snapshot *Snapshot
		select {
		case <-ctx.Done():
			return nil, nil
		case b := <-in.batches:
			if err := in.takeBatch(b); err != nil {
				return nil, err
			}
		case next := <-in.wantedSnapshots():
			snapshot = &next
		case <-turnChanged:
		case <-time.After(min(wait, maxStepInterval)):
			timedOut = true
		}
		if time.Since(asleepSince) > admission.Grace {
			return nil, errFrozen
		}
		if in.pace.mustReadChanges(in.p.Clock.Elapsed()) {
			if err := in.readChanges(ctx); err != nil {
				return nil, err
			}
		}
		if snapshot != nil {
			taken := in.takeSnapshot(*snapshot)
			due = taken && snapshot.Idle // the core must get it before any input arrives
		}
		if timedOut {
			if err := in.takeWaiting(); err != nil {
				return nil, err
			}
		}
		if due || timedOut {
			return in.state.Intake.Next(in.p.Clock.Elapsed()), nil
		}
	}
}

// untilStep returns how long gather may wait before the next step, and is called before each wait. If the step is urgent, the shard joins
// the queue of turns, and must also wait for its turn. The channel is then closed when that queue changes.
func (in *inbox) untilStep() (wait time.Duration, turnChanged <-chan struct{}) {
	now := in.p.Clock.Elapsed()
	wait, ok := in.state.Intake.Wait(in.state.Core, time.Now(), now)
	if !ok {
		wait = maxStepInterval
	}
	if !in.state.Intake.Urgent(in.state.Core) {
		return wait, nil
	}
	turn, turnChanged := in.turns.wait(in, now)
	return max(wait, turn), turnChanged
}

// takeWaiting takes a batch and a snapshot if they are ready, without waiting. gather calls it just before a step.
//
// After a slow step, the next one is due at once, and select chooses at random among the timer and the channels. A new
// owner with a backlog could otherwise take many steps before it learned that its runs have workers again.
func (in *inbox) takeWaiting() error {
	select {
	case b := <-in.batches:
		if err := in.takeBatch(b); err != nil {
			return err
		}
	default:
	}
	select {
	case snapshot := <-in.wantedSnapshots():
		in.takeSnapshot(snapshot)
	default:
	}
	return nil
}

// takeBatch adds the inputs of a batch to the intake, or returns the batch's error. It is called for each batch that the inbox receives.
func (in *inbox) takeBatch(b batch) error {
	if b.err != nil {
		return b.err
	}
	in.state.Intake.Take(b.inputs, b.read)
	in.taken = in.taken.Max(b.read)
	if b.timers != nil {
		in.feedWaits, in.headers.timersOrigin = true, *b.timers
	}
	return nil
}

// wantedSnapshots returns the channel on which gather waits for the next membership snapshot. It returns nil, which blocks, while an
// earlier snapshot waits for its events. A newer one would have to wait longer, so a busy shard would never get any.
func (in *inbox) wantedSnapshots() <-chan Snapshot {
	if !in.state.Intake.Listens() {
		return nil
	}
	return in.snapshots
}

// takeSnapshot adds a membership snapshot that has just arrived to the intake, and publishes whether the shard is idle, and its gauges.
// It drops a snapshot that was made for idle shards if this one has work by now, because that lacks the end of the events.
func (in *inbox) takeSnapshot(snapshot Snapshot) (taken bool) {
	idle := in.state.Intake.Idle(in.state.Core)
	in.status.Idle.Store(idle)
	if snapshot.Idle && !idle {
		return false
	}
	in.state.Intake.TakeSnapshot(snapshot.Heartbeats, snapshot.End)
	publishGauges(in.p.Metrics, in.status, in.state)
	return true
}

// readChanges takes batches until the intake has all definitions and requests that exist now. gather calls it if the
// process was frozen for some seconds, so that the overdue step does not dispatch runs of a job that was paused or edited meanwhile.
// If Kafka does not deliver them within readChangesWait, the shard goes on without them.
func (in *inbox) readChanges(ctx context.Context) error {
	defer func() { in.pace.changesRead = in.p.Clock.Elapsed() }()
	ctx, cancel := context.WithTimeout(ctx, readChangesWait)
	defer cancel()
	var ends shard.Offsets
	_ = lookUpOffsets(ctx, in.p.Client, in.status.Number, fetch.LastStableOffset, map[string]*int64{in.p.Names.Jobs(): &ends.Jobs, in.p.Names.Commands(): &ends.Commands})
	return in.readUpTo(ctx, ends)
}

// readUpTo takes batches, without stepping the core, until the intake has each topic up to its offset in ends. readChanges calls
// it, and so does a stopping shard while it saves. It stops early when ctx ends, and returns only the error of a batch.
func (in *inbox) readUpTo(ctx context.Context, ends shard.Offsets) (err error) {
	for err == nil {
		has := in.taken.Max(in.state.Intake.Read)
		if has.Max(ends) == has {
			return nil
		}
		select {
		case <-ctx.Done():
			return nil
		case b := <-in.batches:
			err = in.takeBatch(b)
		}
	}
	return err
}

// drain returns all inputs that the intake has, whether or not a step is due, and how far the timer feed has read. A stopping shard
// calls it for each round of saving. The feed reports that position only every timerIdleEvery, and the next owner must not start from an older one.
func (in *inbox) drain() []shard.Input {
	inputs := in.state.Intake.Next(in.p.Clock.Elapsed())
	if next := in.timers.handled.Load(); next != nil {
		inputs = append(inputs, shard.TimersRead{Next: *next})
	}
	return inputs
}

// updateTimerFeed tells the timer feed when the next timer is due, how far the definitions are read, and whether its last
// batch is applied. The term calls it once before the feed starts, and then after each step.
func (in *inbox) updateTimerFeed() {
	core, progress := in.state.Core, in.timers
	progress.due.Set(core.TimersDue())
	progress.queued.Store(core.TimersQueued())
	progress.jobsRead.Store(in.state.Intake.Read.Jobs)
	in.status.HasTimers.Store(core.HasTimers())
	if core.HasTimers() {
		progress.want.Do(func() { close(progress.wanted) })
	}
	if in.feedWaits && !core.TimersBusy() {
		in.feedWaits = false
		progress.applied <- struct{}{}
	}
}

// turns is the queue of the shards that take an urgent step or wait to take one. Urgent steps come every few milliseconds,
// and each costs a transaction, so only a few shards may take one at a time (shard.TurnWait). The owners of all shards read and write it.
type turns struct {
	mu sync.Mutex
	// queue identifies each shard's term by its inbox, and asked says when each of them joined.
	queue []*inbox
	asked []time.Duration
	moved chan struct{}
}

// wait puts a shard into the queue unless it is there. Its inbox calls it before each wait while the next step is urgent. It returns
// how long the shard must wait for its turn, and a channel that is closed when another shard leaves and that may have changed.
func (q *turns) wait(in *inbox, now time.Duration) (time.Duration, <-chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !slices.Contains(q.queue, in) {
		q.queue, q.asked = append(q.queue, in), append(q.asked, now)
	}
	return shard.TurnWait(q.asked[:slices.Index(q.queue, in)], now), q.moved
}

// leave takes a shard out of the queue if it is there, and wakes the others. The term calls it after each step, and when it ends.
func (q *turns) leave(in *inbox) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if i := slices.Index(q.queue, in); i >= 0 {
		q.queue, q.asked = slices.Delete(q.queue, i, i+1), slices.Delete(q.asked, i, i+1)
		close(q.moved)
		q.moved = make(chan struct{})
	}
}
