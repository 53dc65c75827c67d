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
	if err := t.readReports(ctx, batches); err != nil {
		return err
	}
	inputs = append(inputs, t.intake.Next(t.clock())...)
	if next := t.timers.handled.Load(); next != nil {
		inputs = append(inputs, shard.TimersRead{Next: *next})
	}
	err := t.step(ctx, append(inputs, shard.Stopping{}))
	if err != nil || !t.core.Saved() {
		return err
	}
	record, _ := t.record()
	record.Stopped = true
	var x transaction
	if err := t.encodeRecord(&x, record); err != nil {
		return err
	}
	return t.transact(ctx, &x)
}

// readReports takes batches until the intake has all events that exist now. The workers of `belfry up` have just sent their last.
func (t *term) readReports(ctx context.Context, batches <-chan batch) error {
	end, err := fetch.LastStableOffset(ctx, t.plain, t.o.Names.Events(), t.shard)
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
