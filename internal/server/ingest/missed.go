package ingest

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/kafka"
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

// applyOutputDeletions gives the history all deletions of output before any other record. Otherwise a
// history that is being rebuilt would show such output for a while, and one that release 0.6 has
// written, which ignores deletions, would show it for good.
func (t *Ingester) applyOutputDeletions(ctx context.Context) error {
	deletionsFound := auditlog.Deletions{}
	err := fetch.ReadAll(ctx, t.o.Kafka, t.o.Names.Audit(), nil, fetch.ReadUncommitted, func(r *kgo.Record) error {
		deletionsFound.Add(r.Value)
		return nil
	})
	if err != nil && kafka.Classify(err) != kafka.ClassTopicGone {
		return err
	}
	if len(deletionsFound) == 0 {
		return nil
	}
	return t.o.History.FoldDeletions(ctx, deletionsFound)
}
