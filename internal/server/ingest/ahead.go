package ingest

import (
	"context"
	"errors"
	"fmt"

	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// maxLostRecords is by how many records of a partition the history may be ahead of its own topics, and still be
// kept. A power cut can leave it so. A rebuild would lose everything that Kafka has deleted by its retention.
const maxLostRecords = 100_000

// errBeyond means that the history was read further than the log goes. It would ignore
// all new records up to there.
var errBeyond = errors.New("it belongs to another Kafka, or this one has lost records")

// beyond returns errBeyond if the history continues after the end of a partition.
func (w *watch) beyond(ctx context.Context, stable offsets) error {
	ends, err := w.endsBehind(ctx, stable)
	for p, end := range ends {
		err = fmt.Errorf("%w: it has read %s/%d to offset %d, and that ends at %d", errBeyond, p.topic, p.partition, w.from[p.topic][p.partition], end)
	}
	return err
}

// endsBehind returns the ends of the partitions that end before the history continues.
func (w *watch) endsBehind(ctx context.Context, stable offsets) (map[topicPartition]int64, error) {
	ends := map[topicPartition]int64{}
	for p := range w.behind(stable) {
		// The stable offset may be lower for a while.
		end, err := fetch.HighWatermark(ctx, w.cl, p.topic, p.partition)
		if err != nil {
			return nil, err
		}
		if end < w.from[p.topic][p.partition] {
			ends[p] = end
		}
	}
	return ends, nil
}

// behind returns those of the offsets that the history has read past.
func (w *watch) behind(all offsets) map[topicPartition]int64 {
	passed := map[topicPartition]int64{}
	for name, partitions := range all {
		for partition, offset := range partitions {
			if offset < w.from[name][partition] {
				passed[topicPartition{name, partition}] = offset
			}
		}
	}
	return passed
}

// rewindToLostRecords moves the history back in those of its own partitions that have lost their last records.
func (w *watch) rewindToLostRecords(ctx context.Context) error {
	ends := w.behind(w.o.EndsAtStart)
	if w.o.EndsAtStart == nil && len(w.unchanged) > 0 {
		stable, err := fetch.TopicOffsets(ctx, w.cl, w.unchanged, fetch.Stable())
		if err != nil && len(stable) == 0 {
			return err
		}
		ends, err = w.endsBehind(ctx, stable)
		if err != nil {
			return err
		}
	}
	for p, end := range ends {
		lost := w.from[p.topic][p.partition] - end
		if !w.unchanged.Has(p.topic) || lost > maxLostRecords {
			continue
		}
		w.o.Log.Warn("a topic has lost its last records, as after a power cut. The run history is kept", "topic", p.topic, "partition", p.partition, "records", lost)
		if err := w.o.History.Rewind(ctx, p.topic, p.partition, end); err != nil {
			return err
		}
		w.from[p.topic][p.partition] = end
	}
	w.o.EndsAtStart = nil // the history may now read past them
	return nil
}
