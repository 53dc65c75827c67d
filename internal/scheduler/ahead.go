package scheduler

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// loadChunk is the number of records that are decoded and passed to the
	// core together. loadAhead is the number of chunks that are decoded in
	// advance.
	loadChunk = 250
	loadAhead = 4
)

// decodeAhead decodes records in chunks on all processors. It calls take for
// the chunks in the order of the log. It uses the memory of a chunk again after
// that, because collecting garbage is a third of the work of a load: decode gets
// what an earlier record has left.
func decodeAhead[T any](
	ctx context.Context, read func(ctx context.Context, each func(*kgo.Record) error) error,
	decode func(*kgo.Record, *T), take func([]T) error,
) error {
	var group sync.WaitGroup
	defer group.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	chunks := make(chan chan []T, loadAhead)
	spare := make(chan []T, loadAhead+2)
	var failed error
	group.Go(func() {
		defer close(chunks)
		var records []*kgo.Record
		begin := func() error {
			chunk, all := make(chan []T, 1), records
			group.Go(func() { chunk <- decodeAll(all, decode, spare) })
			records = make([]*kgo.Record, 0, loadChunk)
			if !give(ctx, chunks, chunk) {
				return ctx.Err()
			}
			return nil
		}
		failed = read(ctx, func(r *kgo.Record) error {
			if records = append(records, r); len(records) < loadChunk {
				return nil
			}
			return begin()
		})
		if failed == nil {
			failed = begin()
		}
	})
	for chunk := range chunks {
		all := <-chunk
		if err := take(all); err != nil {
			return err
		}
		spare <- all // it has room for all chunks that exist
	}
	return failed
}

func decodeAll[T any](records []*kgo.Record, decode func(*kgo.Record, *T), spare <-chan []T) []T {
	var all []T
	select {
	case all = <-spare:
	default:
	}
	all = slices.Grow(all[:0], len(records))[:len(records)]
	for i, r := range records {
		decode(r, &all[i])
	}
	return all
}
