package scheduler

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// search looks for the heartbeats of workers that died before the part of the members topic that the watcher has read.
type search struct {
	busy   atomic.Bool
	result atomic.Pointer[dispatch.Search]
}

// searchUnheard returns the result of the latest search, and begins the next one if a shard still waits for a worker.
func (w *watcher) searchUnheard(ctx context.Context) *dispatch.Search {
	var names []string
	for _, l := range w.loops {
		if unheard := l.unheard.Load(); unheard != nil {
			names = append(names, *unheard...)
		}
	}
	if len(names) == 0 {
		return nil
	}
	result := w.search.result.Load()
	wasBusy := w.search.busy.Swap(true)
	if !wasBusy {
		go w.runSearch(ctx, names)
	}
	return result
}

func (w *watcher) runSearch(ctx context.Context, names []string) {
	defer w.search.busy.Store(false)
	found := member.NewFinder(names)
	asked := time.Since(w.born)
	// A start may be announced in any lane, so the search fails unless it can read them all.
	err := fetch.ReadAll(ctx, w.o.Kafka, w.o.Names.Members(), nil, fetch.ReadUncommitted, func(r *kgo.Record) error {
		if !found.Wants(string(r.Key)) {
			return nil
		}
		if b, err := topic.DecodeHeartbeat(r.Value); err == nil && b.ID == string(r.Key) {
			found.Observe(r.Partition, b)
		}
		return nil
	})
	switch {
	case err == nil:
		w.search.result.Store(&dispatch.Search{Asked: asked, Found: found.Workers()})
	case ctx.Err() == nil:
		w.metrics.errors.WithLabelValues(whatSnapshot, string(kafka.Classify(err))).Inc()
		w.o.Log.Warn("cannot read the last heartbeats of a dead worker, so its runs wait; retrying", "workers", names, "error", err)
	}
}
