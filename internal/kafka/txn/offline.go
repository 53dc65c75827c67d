package txn

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// slowWrite is how long a write may take before Kafka is asked whether its partitions still have leaders.
const slowWrite = time.Second

// ErrOffline means that a transaction was given up because one of its partitions has no leader.
var ErrOffline = fmt.Errorf("the partition is offline: %w", kerr.LeaderNotAvailable)

// WhileOnline calls write, and cancels that with ErrOffline if the partition of a record has no leader.
// The client would wait for one until the transaction times out. Meanwhile, the open transaction would
// hide the later records of all its other partitions from their readers.
//
// plain must not be the client that writes: a question that is given up closes its connection.
func WhileOnline(ctx context.Context, plain *kgo.Client, records []*kgo.Record, write func(context.Context) error) error {
	partitions := map[string][]int32{}
	for _, r := range records {
		if !slices.Contains(partitions[r.Topic], r.Partition) {
			partitions[r.Topic] = append(partitions[r.Topic], r.Partition)
		}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watch := time.AfterFunc(slowWrite, func() { cancel(awaitOffline(ctx, plain, partitions)) })
	defer watch.Stop()

	err := write(ctx)
	if err != nil && errors.Is(context.Cause(ctx), ErrOffline) {
		return context.Cause(ctx)
	}
	return err
}

// awaitOffline returns ErrOffline when one of the partitions has no leader, or nil when ctx ends.
func awaitOffline(ctx context.Context, cl *kgo.Client, partitions map[string][]int32) error {
	names := slices.Collect(maps.Keys(partitions))
	for wait := time.Duration(0); len(names) > 0 && clock.Sleep(ctx, wait); wait = slowWrite {
		about, _ := metadata.Describe(ctx, cl, names...) // without an answer, the write may still succeed
		for name, numbers := range partitions {
			for _, number := range numbers {
				if about.Topics[name].Partitions[number].Leader < 0 {
					return fmt.Errorf("partition %d of %s: %w", number, name, ErrOffline)
				}
			}
		}
	}
	<-ctx.Done()
	return nil
}
