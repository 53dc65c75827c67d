package owner

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// offsetFunc asks Kafka for one offset of a partition. fetch.LastStableOffset is one, and so are endOf and startOf.
type offsetFunc func(ctx context.Context, cl *kgo.Client, name string, partition int32) (int64, error)

// endOf returns the end of a partition according to its current leader, without waiting for an election. It is called
// wherever a shard must know how far to read: in a load, before it uses commands, and while it saves.
func endOf(ctx context.Context, cl *kgo.Client, name string, partition int32) (int64, error) {
	ends, err := fetch.EndOffsets(ctx, cl, name, partition)
	if end, ok := ends[partition]; ok {
		return end, nil
	}
	return 0, fmt.Errorf("finding the end of %s/%d: %w", name, partition, err)
}

// startOf returns the first offset of a partition that Kafka has not deleted. A load calls it to find out whether records have expired.
func startOf(ctx context.Context, cl *kgo.Client, name string, partition int32) (int64, error) {
	starts, err := fetch.Offsets(ctx, cl, name, fetch.Start(), partition)
	if start, ok := starts[partition]; ok {
		return start, nil
	}
	return 0, fmt.Errorf("finding the start of %s/%d: %w", name, partition, err)
}

// lookUpOffsets asks for an offset of a shard's partition in several topics at once, and stores each answer in into. The loader calls
// it for the ends and starts of the shard's topics, and the inbox after a freeze. An offset that Kafka does not tell is 0.
func lookUpOffsets(ctx context.Context, cl *kgo.Client, partition int32, ask offsetFunc, into map[string]*int64) error {
	errs := make([]error, len(into))
	var asking sync.WaitGroup
	for i, name := range slices.Sorted(maps.Keys(into)) {
		asking.Go(func() { *into[name], errs[i] = ask(ctx, cl, name, partition) })
	}
	asking.Wait()
	return errors.Join(errs...)
}
