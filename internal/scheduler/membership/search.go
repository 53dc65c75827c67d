package membership

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/scheduler/metrics"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
)

// search reads the whole members topic for the last heartbeats of workers that died before the part that the watcher has read. A shard
// needs them after a long outage, to know which of its runs such a worker had started. The watcher sets busy and starts a goroutine,
// which writes result and clears busy.
type search struct {
	p      *process.Process
	busy   atomic.Bool
	result atomic.Pointer[dispatch.Search]
}

// latest returns the result of the last search, and begins the next one unless one is running. The watcher calls it in each tick, with the
// workers for which shards wait, and puts the result into the snapshot. Without such workers it does nothing and returns nil.
func (s *search) latest(ctx context.Context, names []string) *dispatch.Search {
	if len(names) == 0 {
		return nil
	}
	result := s.result.Load()
	wasBusy := s.busy.Swap(true)
	if !wasBusy {
		go s.run(ctx, names)
	}
	return result
}

// run is the goroutine of one search, which latest starts. It reads all lanes from their start, and stores what the named workers last said. After a failure, the next tick starts it again.
func (s *search) run(ctx context.Context, names []string) {
	defer s.busy.Store(false)
	found := member.NewFinder(names)
	asked := s.p.Clock.Elapsed()
	// A start may be announced in any lane, so the search fails unless it can read them all.
	err := fetch.ReadAll(ctx, s.p.Kafka, s.p.Names.Members(), nil, fetch.ReadUncommitted, func(r *kgo.Record) error {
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
		s.result.Store(&dispatch.Search{Asked: asked, Found: found.Workers()})
	case ctx.Err() == nil:
		s.p.Metrics.CountError(metrics.WhatSnapshot, err)
		s.p.Log.Warn("cannot read the last heartbeats of a dead worker, so its runs wait; retrying", "workers", names, "error", err)
	}
}
