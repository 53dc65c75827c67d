package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// GaugesAreDue reports whether to call Overdue, Unclaimed, Busiest and Waiting again. They look at all
// unfinished runs, so a large backlog is counted less often than a small one.
func (s *Shard) GaugesAreDue() bool { return s.store.JustSwept() }

// Overdue is the number of a cluster's runs that should have started and have
// not, in any state. It also contains the planned start of the first.
type Overdue struct {
	Runs   int
	Oldest time.Time
}

// Overdue returns, by cluster, the runs with a planned start before the given
// time that have not started. It leaves out due times that wait for an earlier
// run of their job.
func (s *Shard) Overdue(before time.Time) map[string]Overdue {
	all := map[string]Overdue{}
	for _, a := range s.store.Active.Unstarted(before) {
		o := all[a.Cluster]
		if o.Runs++; o.Oldest.IsZero() || a.NotBefore.Before(o.Oldest) {
			o.Oldest = a.NotBefore
		}
		all[a.Cluster] = o
	}
	return all
}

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
	for j, a := range s.store.Active.Unstarted(before) {
		if a.Phase != phase.Dispatched || !hasRoom(s.runs.QueueOf(j, a)) {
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

// Busiest is a job and the number of slots for first attempts that its runs take.
type Busiest struct {
	Job   string
	Slots int
}

// Max returns the one with more slots, or else the first by name.
func (b Busiest) Max(other Busiest) Busiest {
	if other.Slots > b.Slots || other.Slots == b.Slots && other.Job < b.Job {
		return other
	}
	return b
}

// Busiest returns, by cluster, the job that takes the most slots for first attempts.
func (s *Shard) Busiest() map[string]Busiest {
	all, slots := map[string]Busiest{}, map[string]int{}
	for _, j := range s.store.Active.List {
		clear(slots)
		for i := 0; j.WithWorker && i < len(j.State.Active); i++ {
			if a := &j.State.Active[i]; a.Phase == phase.Running && a.WithWorker() && a.Attempt == 1 && !s.hasDedicatedSlot(j.Job, a) {
				slots[a.Cluster]++
				all[a.Cluster] = all[a.Cluster].Max(Busiest{j.Name, slots[a.Cluster]})
			}
		}
	}
	return all
}

// hasDedicatedSlot reports whether a runs in a call slot or a heavy slot.
func (s *Shard) hasDedicatedSlot(j *store.Job, a *jobstate.Active) bool {
	w := s.store.Workers[a.Holder]
	if w == nil || !j.Defines(a) {
		return false
	}
	def := j.RulesFor(a)
	return w.HasCallSlots(def.Kind()) || def.Class == job.ClassHeavy && w.Heavy.Total > 0
}
