package scheduler

import (
	"context"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// A scheduler that was frozen for some seconds has not read the edits and pauses of that time. Its next step is
// overdue, and would dispatch runs with the old settings before the consumer has caught up.

const (
	// longStep is the time between two steps from which the shard may have missed changes.
	longStep = maxStepInterval + 250*time.Millisecond
	// readChangesWait limits the wait for them. An offline partition of jobs must not stop the runs.
	readChangesWait = 2 * time.Second
)

// delayed reports whether it is long since the last step, and since the last call of readChanges.
func (t *term) delayed() bool { return t.clock()-max(t.lastStep, t.changesRead) > longStep }

// readChanges takes batches until the intake has all definitions and requests that exist now.
func (t *term) readChanges(ctx context.Context, batches <-chan batch) error {
	defer func() { t.changesRead = t.clock() }()
	ctx, cancel := context.WithTimeout(ctx, readChangesWait)
	defer cancel()
	ends := t.endsOfChanges(ctx)
	for max(t.intake.Read.Jobs, t.taken.Jobs) < ends.Jobs || max(t.intake.Read.Commands, t.taken.Commands) < ends.Commands {
		select {
		case <-ctx.Done():
			return nil
		case b := <-batches:
			if err := t.takeBatch(b); err != nil {
				return err
			}
		}
	}
	return nil
}

// endsOfChanges returns how far the consumer can read jobs and commands. An end that Kafka does not tell is 0.
func (t *term) endsOfChanges(ctx context.Context) (ends shard.Offsets) {
	var asking sync.WaitGroup
	for name, into := range map[string]*int64{t.o.Names.Jobs(): &ends.Jobs, t.o.Names.Commands(): &ends.Commands} {
		asking.Go(func() {
			if end, err := fetch.LastStableOffset(ctx, t.plain, name, t.shard); err == nil {
				*into = end
			}
		})
	}
	asking.Wait()
	return ends
}
