package membership

import (
	"context"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/scheduler/metrics"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
)

// shards keeps one owner running for each shard that belongs to this scheduler. It belongs to the watcher's goroutine.
type shards struct {
	p     *process.Process
	group *owner.Group
	// assignment has the name of the scheduler to which each shard belongs, as of the last rebalance.
	assignment []string
	owned      map[int32]*owner.Owner
	// ready is true once this scheduler has loaded all of its shards for the first time.
	ready bool
}

// assign hands over the shards that now belong to another scheduler, and starts an owner for each one that is new here. The watcher
// calls it in each rebalance. It does not wait for an owner to end or to load, because the next owner fences the previous one anyway.
func (s *shards) assign(ctx context.Context, assignment []string) {
	s.assignment = assignment
	for number, o := range s.owned {
		if assignment[number] != s.p.Name {
			s.p.Log.Info("handing a group of jobs (shard) over to another scheduler", "shard", number, "to", assignment[number])
			delete(s.owned, number)
			o.HandOver()
		}
	}
	for number := range int32(len(assignment)) {
		if assignment[number] == s.p.Name && s.owned[number] == nil {
			if s.ready {
				s.p.Log.Info("taking over a group of jobs (shard) from another scheduler", "shard", number)
			}
			s.owned[number] = s.group.Start(ctx, number)
		}
	}
}

// publish publishes which shards this scheduler owns and which of them are loaded, for the heartbeats, the gauges and the readiness check. The
// watcher calls it after assign. The first time that all are loaded, it calls Ready. selfHeard says whether
// this scheduler has read its own heartbeat, without which it cannot know its shards.
func (s *shards) publish(selfHeard bool) {
	var all []*status.Shard
	var loaded []int32
	for _, number := range slices.Sorted(maps.Keys(s.owned)) {
		all = append(all, s.owned[number].Status)
		if s.owned[number].Status.Loaded.Load() {
			loaded = append(loaded, number)
		}
	}
	s.p.Status.Loaded.Set(loaded)
	s.p.Status.Shards.Set(all)
	s.p.Metrics.Shards.Set(float64(len(loaded)))
	allLoaded := len(loaded) == len(all)
	if selfHeard && allLoaded {
		s.p.Status.Working.Store(true)
	}
	if !s.ready && allLoaded && len(all) > 0 {
		s.ready = true
		if s.p.Options.Ready != nil {
			s.p.Options.Ready()
		}
	}
}

// ownsFirst reports whether shard 0 belongs to this scheduler. The watcher asks before the work that only one scheduler
// should do, which is publishing the free slots and growing the queues.
func (s *shards) ownsFirst() bool { return s.owned[0] != nil }

// unheard returns the workers that hold runs of the owned shards and are missing from the view. The watcher asks in each tick, and searches for their heartbeats.
func (s *shards) unheard() (workers []string) {
	for _, o := range s.owned {
		workers = append(workers, o.Status.Unheard.Get()...)
	}
	return workers
}

// deliver gives each owner a completed membership snapshot, in place of an earlier one that it has not taken yet. The watcher calls it when
// lookUpEnds has answered. A shard gets none if the end of its events is unknown, because it must read those before it may judge a worker.
func (s *shards) deliver(complete snapshot) {
	for number, o := range s.owned {
		end, known := complete.ends[number]
		if !known && !complete.idle {
			s.p.Metrics.Errors.WithLabelValues(metrics.WhatSnapshot, metrics.ClassIncomplete).Inc()
			continue
		}
		select {
		case <-o.Snapshots:
		default:
		}
		o.Snapshots <- owner.Snapshot{Heartbeats: complete.heartbeats, End: end, Idle: complete.idle} // only this goroutine sends, so there is room
	}
}

// snapshot is the state of all members at one moment, on its way from the watcher through lookUpEnds to the shards.
type snapshot struct {
	heartbeats shard.Heartbeats
	// ends has the end of each shard's events just after that moment. It is empty if idle is true.
	ends map[int32]int64
	idle bool
}

// lookUpEnds completes each snapshot from requests with the end of each shard's events, and sends it to answers. The watcher starts it as a
// goroutine, so that it keeps reading heartbeats while Kafka is slow, and closes requests when it stops.
//
// It asks the leaders of the latest election. A deposed leader would return an old end, and a shard would judge a worker before it
// has read all of its reports. If a leader does not answer, only its shards get no snapshot.
func lookUpEnds(ctx context.Context, p *process.Process, requests <-chan snapshot, answers chan<- snapshot) {
	for next := range requests {
		next.heartbeats.Asked = p.Clock.Elapsed()
		if !next.idle {
			next.ends = eventEnds(ctx, p)
		}
		if next.idle || len(next.ends) > 0 {
			process.Send(ctx, answers, next)
		}
	}
}

// eventEnds asks Kafka for the end of each partition of events, for one snapshot. It returns those that it has learned
// by the time of the next snapshot, and logs the failure of the others.
func eventEnds(ctx context.Context, p *process.Process) map[int32]int64 {
	bounded, cancel := context.WithTimeout(ctx, snapshotEvery)
	defer cancel()
	ends, err := fetch.EndOffsets(bounded, p.Client, p.Names.Events())
	if err != nil && ctx.Err() == nil {
		p.Metrics.CountError(metrics.WhatSnapshot, err)
		p.Log.Warn("cannot check Kafka for new reports of workers, so dead workers are noticed later; retrying", "error", err)
	}
	return ends
}
