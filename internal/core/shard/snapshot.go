package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// observe handles a membership snapshot. It takes runs from lost workers and updates the free slots.
func (s *Shard) observe(in Heartbeats, now time.Time) {
	before, first := s.workers, !s.snapshotted
	s.snapshotted = true
	last := s.outage.aliveAt
	s.outage.noteSnapshot(now)

	s.workers = member.WorkersOf(in.Workers)
	s.followDrains(in.Workers, now)
	s.placer.Observe(s.workers)
	s.tracker.Observe(dispatch.Snapshot{
		Workers: s.workers, Deaf: in.Deaf, Search: in.Search,
		Asked: in.Asked, LanesRead: in.LanesRead, Committed: in.Committed,
	})

	s.updateRosters(before, first, now)
	s.wakeWaiting(first)
	s.wakeBackfills(now)
	s.recallLate(now)
	s.followLostCommands(now)
	s.judgeDispatches(now)
	s.recallOnHold(last, now)
	s.rebalance(now)
}
