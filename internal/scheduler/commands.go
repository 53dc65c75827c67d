package scheduler

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

const (
	// maxCommandBatches is how many batches of commands the consumer may be ahead.
	maxCommandBatches = 16
	// retryInterval is the pause before the end of the jobs topic is looked up
	// again.
	retryInterval = 100 * time.Millisecond
)

// delayCommands delays commands until the loop has read all definitions that were
// written before them. This is necessary because a command may concern a job
// that was applied immediately before it, while each topic is read at its own
// speed.
//
// It takes batches from commands and sends them to into. jobs receives the
// offsets up to which the loop has read the jobs topic, and read is the first
// of them.
func (t *term) delayCommands(ctx context.Context, read int64, commands <-chan batch, jobs <-chan int64, into chan<- batch) {
	type delayed struct {
		batch
		end int64 // of the jobs topic when the commands were read
	}
	var waiting []delayed
	for {
		var ready chan<- batch
		var first batch
		if len(waiting) > 0 && read >= waiting[0].end {
			ready, first = into, waiting[0].batch
		}
		select {
		case <-ctx.Done():
			return
		case read = <-jobs:
		case ready <- first:
			waiting = waiting[1:]
		case b := <-commands: // always taken, because the consumer must go on to read definitions
			end, err := t.jobsEnd(ctx)
			if err != nil {
				return
			}
			waiting = append(waiting, delayed{b, end})
		}
	}
}

// jobsEnd looks up the end of the shard's jobs topic, until there is an answer.
func (t *term) jobsEnd(ctx context.Context) (int64, error) {
	for {
		ends, err := fetch.EndOffsets(ctx, t.plain, t.o.Names.Jobs(), t.shard)
		if end, ok := ends[t.shard]; ok {
			return end, nil
		}
		t.metrics.errors.WithLabelValues(whatJobsEnd, string(kafka.Classify(err))).Inc()
		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-time.After(retryInterval):
		}
	}
}
