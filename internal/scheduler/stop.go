package scheduler

import (
	"context"
	"errors"
	"time"

	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// saveTimeout limits the time for saving a shard when the process stops. Whatever is not saved by then is replayed.
const saveTimeout = 3 * time.Second

// errHandedOver ends a loop whose shard now belongs to another scheduler.
var errHandedOver = errors.New("another scheduler takes the shard over")

// save writes all that the shard knows, so that the next owner needs none of the records that Kafka may delete meanwhile.
func (t *term) save(ctx context.Context, inputs []shard.Input, batches <-chan batch) error {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	end, err := fetch.LastStableOffset(ctx, t.plain, t.o.Names.Events(), t.shard)
	if err != nil {
		return err
	}
	if err := t.readUpTo(ctx, end, batches); err != nil {
		return err
	}
	if err := t.saveInRounds(ctx, inputs, batches); err != nil {
		return err
	}
	if !t.core.Saved() {
		return nil
	}
	record, _ := t.record()
	record.Stopped = true
	var x transaction
	if err := t.encodeRecord(&x, record); err != nil {
		return err
	}
	return t.transact(ctx, &x)
}

// saveInRounds saves the states until no shard of this scheduler has new events.
func (t *term) saveInRounds(ctx context.Context, inputs []shard.Input, batches <-chan batch) error {
	waiting, cancel := context.WithTimeout(ctx, saveTimeout/2) // a shard with an offline partition must not use up the time
	defer cancel()
	hasNews := true
	for range shard.MaxSaves {
		if hasNews {
			if err := t.saveStates(ctx, inputs); err != nil {
				return err
			}
		}
		anyWrote := t.saveRounds.finish(waiting, hasNews)
		if !anyWrote {
			break
		}
		inputs, hasNews = nil, t.readFurther(ctx, batches)
	}
	return nil
}

// saveStates handles the inputs and what the intake has, and writes all states.
func (t *term) saveStates(ctx context.Context, inputs []shard.Input) error {
	inputs = append(inputs, t.intake.Next(t.clock())...)
	if next := t.timers.handled.Load(); next != nil {
		inputs = append(inputs, shard.TimersRead{Next: *next})
	}
	return t.step(ctx, append(inputs, shard.Stopping{}))
}

// readUpTo takes batches until the intake has the events before end. The workers of `belfry up` have just sent their last.
func (t *term) readUpTo(ctx context.Context, end int64, batches <-chan batch) (err error) {
	for err == nil && max(t.intake.Read.Events, t.taken.Events) < end {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case b := <-batches:
			err = t.takeBatch(b)
		}
	}
	return err
}

// readFurther reads the events that were written during a save. It gives up soon, because
// the open transaction of a crashed worker would hold them back.
func (t *term) readFurther(ctx context.Context, batches <-chan batch) (found bool) {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout/(2*shard.MaxSaves))
	defer cancel()
	ends, err := fetch.EndOffsets(ctx, t.plain, t.o.Names.Events(), t.shard)
	if err != nil || t.intake.Read.Events >= ends[t.shard] {
		return false
	}
	return t.readUpTo(ctx, ends[t.shard], batches) == nil
}
