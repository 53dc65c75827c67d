package ingest

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// longAbsence is how long a server may be away without missing a tombstone. Belfry asks Kafka to keep
// them for days, but some services only allow their default of one day.
const longAbsence = 12 * time.Hour

// removeMissedDeletions removes the jobs and locks of which Kafka has no record any more. Compaction
// removes tombstones too, so a server that was away for long would keep them for ever.
func (t *Ingester) removeMissedDeletions(ctx context.Context) error {
	if time.Since(t.o.History.LastHeartbeat()) < longAbsence {
		return nil
	}
	known, err := t.o.History.Keys(ctx)
	if err != nil {
		return err
	}
	for name, missing := range known {
		if len(missing) == 0 {
			continue
		}
		err := fetch.ReadAll(ctx, t.o.Kafka, name, nil, fetch.ReadUncommitted, func(r *kgo.Record) error {
			delete(missing, string(r.Key))
			return nil
		})
		if err != nil {
			return err
		}
		if err := t.o.History.FoldMissedTombstones(ctx, name, slices.Sorted(maps.Keys(missing)), time.Now()); err != nil {
			return err
		}
	}
	return nil
}
