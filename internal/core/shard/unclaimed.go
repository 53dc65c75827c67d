package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Unclaimed returns the number of runs that should have started before the
// given time and are still on their queue, although a worker has free slots for
// them according to its latest heartbeat. oldest is the planned start of the first.
func (s *Shard) Unclaimed(before time.Time) (n int, oldest time.Time) {
	room := map[placement.Target]bool{}
	hasRoom := func(k placement.Target) bool {
		free, known := room[k]
		if !known {
			free = s.placer.Capacity(k).Free > 0
			room[k] = free
		}
		return free
	}
	for j, a := range s.active.unstarted(before) {
		if a.Phase != phase.Dispatched || !hasRoom(s.queueOf(j, a)) {
			continue
		}
		// A run of a backlog is overdue before any worker could claim it.
		justDispatched := !s.placer.WasMoved(a.ID) && a.Staged.After(before)
		if justDispatched {
			continue
		}
		if n++; oldest.IsZero() || a.NotBefore.Before(oldest) {
			oldest = a.NotBefore
		}
	}
	return n, oldest
}

// Waiting returns the number of runs that no queue can take, by the label of their reason.
func (s *Shard) Waiting() map[string]int {
	byReason := map[string]int{}
	for _, j := range s.waiting {
		for i := range j.st.Active {
			if a := &j.st.Active[i]; a.Reason.LacksWorker() || a.Reason.AwaitsTurn() {
				byReason[string(a.Reason)]++
			}
		}
	}
	byLabel := map[string]int{}
	for reason, n := range byReason {
		byLabel[run.ReasonLabel(reason)] += n
	}
	return byLabel
}
