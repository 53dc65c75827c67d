package scheduler

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// gather returns the inputs of the next step when it is due, or after
// maxStepInterval.
func (t *term) gather(ctx context.Context, batches <-chan batch) ([]shard.Input, error) {
	for {
		wait, ok := t.intake.Wait(t.core, time.Now(), t.clock())
		if !ok {
			wait = maxStepInterval
		}
		var moved <-chan struct{}
		if t.intake.Urgent(t.core) {
			var turn time.Duration
			turn, moved = t.turns.wait(t)
			wait = max(wait, turn)
		}
		asleepSince := time.Now()
		var due, timedOut bool
		var snapshot *snapshotted
		select {
		case <-ctx.Done():
			return nil, nil
		case b := <-batches:
			if err := t.takeBatch(b); err != nil {
				return nil, err
			}
		case sv := <-t.wantedSnapshots():
			snapshot = &sv
		case <-moved:
		case <-time.After(min(wait, maxStepInterval)):
			timedOut = true
		}
		if time.Since(asleepSince) > admission.Grace {
			return nil, errFrozen
		}
		if t.delayed() {
			if err := t.readChanges(ctx, batches); err != nil {
				return nil, err
			}
		}
		if snapshot != nil {
			taken := t.takeSnapshot(*snapshot)
			due = taken && snapshot.idle // before any input arrives
		}
		if timedOut {
			if err := t.takeWaiting(batches); err != nil {
				return nil, err
			}
		}
		if due || timedOut {
			return t.intake.Next(t.clock()), nil
		}
	}
}

// takeWaiting takes the batch and the snapshot that are ready. After a slow step, the next one is due at once, and
// select chooses among the timer and these at random. A new owner with a backlog could so take many steps before
// it learned that its runs have workers again.
func (t *term) takeWaiting(batches <-chan batch) error {
	select {
	case b := <-batches:
		if err := t.takeBatch(b); err != nil {
			return err
		}
	default:
	}
	select {
	case sv := <-t.wantedSnapshots():
		t.takeSnapshot(sv)
	default:
	}
	return nil
}

func (t *term) takeBatch(b batch) error {
	if b.err != nil {
		return b.err
	}
	t.intake.Take(b.inputs, b.read)
	t.taken.Jobs, t.taken.Commands = max(t.taken.Jobs, b.read.Jobs), max(t.taken.Commands, b.read.Commands)
	t.taken.Events = max(t.taken.Events, b.read.Events)
	if b.timers != nil {
		t.timers.unapplied, t.timersOrigin = true, *b.timers
	}
	return nil
}

// wantedSnapshots returns the channel of snapshots, or nil while an earlier one waits for its events.
func (t *term) wantedSnapshots() <-chan snapshotted {
	if !t.intake.Listens() {
		return nil
	}
	return t.snapshots
}

// takeSnapshot passes sv to the intake, unless it was made for an idle shard and this one no longer is.
func (t *term) takeSnapshot(sv snapshotted) (taken bool) {
	idle := t.intake.Idle(t.core)
	t.idle.Store(idle)
	if sv.idle && !idle {
		return false // the next snapshot comes with the end of the events
	}
	t.intake.TakeSnapshot(sv.heartbeats, sv.end)
	t.metrics.lag.WithLabelValues(t.label()).Set(float64(t.intake.Lag()))
	t.publishUnclaimed(time.Now())
	return true
}
