package owner

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
)

// After an error, an owner waits for firstRetry before its next term. The wait doubles up to lastRetry.
const firstRetry, lastRetry = 100 * time.Millisecond, 2 * time.Second

// errHandedOver is the cause with which HandOver ends an owner's context.
var errHandedOver = errors.New("another scheduler takes the shard over")

// Group starts the owners of one process, and contains what they share. The owners of all shards
// read and write these fields, each of which is safe for concurrent use.
type Group struct {
	p *process.Process
	// loadSlots has an element for each large shard that is being loaded.
	loadSlots  chan struct{}
	turns      turns
	saveRounds saveRounds
	// fieldTables has a *job.FieldTable for each goroutine that decodes definitions.
	fieldTables sync.Pool
}

// NewGroup returns a group without owners. A scheduler or an export calls it once, after it has opened p.
func NewGroup(p *process.Process) *Group {
	g := &Group{p: p, turns: turns{moved: make(chan struct{})}, loadSlots: make(chan struct{}, max(2, runtime.GOMAXPROCS(0)/2))}
	g.fieldTables.New = func() any { return new(job.FieldTable) }
	return g
}

// Snapshot is a membership snapshot for one shard: the state of all members at one moment. The core needs
// it to place runs, and to find out that a worker has died.
type Snapshot struct {
	Heartbeats shard.Heartbeats
	// End is where the shard's events ended just after that moment. The core gets the snapshot only when it has read that
	// far, or it could take a run for lost although the worker had reported its end.
	End int64
	// Idle is true if End was not looked up, because no shard had an unfinished run.
	Idle bool
}

// Owner is the watcher's handle for the goroutine that runs one shard. The watcher writes to Snapshots and
// calls the methods. The goroutine writes Status, and reads Snapshots.
type Owner struct {
	Status *status.Shard
	// Snapshots has room for one membership snapshot. The watcher replaces it if the owner has not taken it yet.
	Snapshots chan Snapshot
	cancel    context.CancelCauseFunc
	done      chan struct{}
}

// Start starts the goroutine that takes a shard over and runs it, until ctx ends or the owner is stopped. The watcher calls
// it when the heartbeats say that the shard belongs to this scheduler. The previous owner may still be running.
func (g *Group) Start(ctx context.Context, number int32) *Owner {
	ctx, cancel := context.WithCancelCause(ctx)
	o := &Owner{Status: &status.Shard{Number: number}, Snapshots: make(chan Snapshot, 1), cancel: cancel, done: make(chan struct{})}
	o.Status.Unloaded.Set(time.Now())
	go func() {
		defer close(o.done)
		g.own(ctx, o.Status, o.Snapshots)
	}()
	return o
}

// HandOver ends the owner without saving the shard, and does not wait for it. The watcher calls it when the shard
// belongs to another scheduler, which fences this owner anyway.
func (o *Owner) HandOver() { o.cancel(errHandedOver) }

// StopAll makes the owners save their shards, and returns when all have ended. The watcher calls it when the process
// stops. They must all be told before one is waited for, because they save together, in rounds.
func StopAll(owners map[int32]*Owner) {
	for _, o := range owners {
		o.cancel(nil)
	}
	for _, o := range owners {
		<-o.done
	}
}

// own is the goroutine of an owner. It serves one term after the other until ctx ends. Every error ends a term,
// because only the log shows whether the last transaction was committed. Only the refusals outlive a term.
func (g *Group) own(ctx context.Context, st *status.Shard, snapshots <-chan Snapshot) {
	refused := newRefusals(g.p, st)
	for wait := firstRetry; ; wait = min(2*wait, lastRetry) {
		began := time.Now()
		jobsRead, err := g.serve(ctx, st, refused, snapshots)
		publishUnloaded(st)
		if ctx.Err() != nil {
			g.p.Log.Debug("shard stopped", "shard", st.Number, "error", err)
			return
		}
		causeRemoved := refused.learnFrom(err, jobsRead)
		reportFailedTerm(g.p, st.Number, err)
		if causeRemoved || errors.Is(err, errWaitedForClock) || time.Since(began) > 10*lastRetry {
			wait = firstRetry
		}
		if !clock.Sleep(ctx, wait) {
			return
		}
		frozen := errors.Is(err, errFrozen) || errors.Is(err, errFellBehind) || errors.Is(err, errWaitedForClock)
		if frozen && g.p.Options.AfterFreeze != nil {
			g.p.Options.AfterFreeze(ctx)
		}
	}
}

// serve is one term: it takes the shard over, loads it, and steps it until ctx ends or an error occurs. own calls it
// in a loop. jobsRead is the offset up to which the definitions were read. If a job must be set aside
// because of the error, only a definition after that offset brings it back.
func (g *Group) serve(ctx context.Context, st *status.Shard, refused *refusals, snapshots <-chan Snapshot) (jobsRead int64, err error) {
	if _, _, err := g.p.Clock.Now(ctx); err != nil { // a scheduler that is about to be outvoted must not fence the owner
		return 0, err
	}
	began := time.Now()
	t, err := takeOver(ctx, g, st, refused)
	if err != nil {
		return 0, err
	}
	defer t.producer.Close()
	if err := t.load(ctx); err != nil {
		return t.state.Intake.Read.Jobs, err
	}
	reportLoaded(g.p, st, t.state.Core, time.Since(began))
	loadedAt := time.Now()
	err = t.run(ctx, snapshots)
	if time.Since(loadedAt) > tryClosedAgain {
		refused.forgetUnconfirmed()
	}
	return t.state.Intake.Read.Jobs, err
}

// Visit takes a shard over and loads it, calls visit with its core, and commits the effects that visit returns, unless they are nil. It then lets the
// shard go. Package export calls it while no scheduler runs. One load handles at most maxEarly requests, so Visit loads the shard until all are handled.
func (g *Group) Visit(ctx context.Context, number int32, visit func(*shard.Shard) *shard.Effects) error {
	st := &status.Shard{Number: number}
	t, err := takeOver(ctx, g, st, newRefusals(g.p, st))
	if err != nil {
		return err
	}
	err = t.load(ctx)
	if err == nil && t.loaded.moreCommands {
		t.producer.Close()
		return g.Visit(ctx, number, visit)
	}
	defer t.producer.Close()
	if err != nil {
		return fmt.Errorf("reading shard %d: %w", number, err)
	}
	effects := visit(t.state.Core)
	if effects == nil {
		return nil
	}
	return t.committer.commit(ctx, *effects)
}
