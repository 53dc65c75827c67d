package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// If Kafka will never accept a decision, the decisions about other jobs must
// continue. The shard sets a job aside if its state cannot be read or if Kafka
// refuses its records. It then decides nothing for this job and does not write
// its state. The shard closes a cluster if its topics cannot be written. The
// runs of this cluster wait.

// setAside stops all decisions for a job until it has a new definition. If its
// state cannot be read, a new definition does not help, because this release
// does not know which due times have run.
func (s *Shard) setAside(in SetAside, now time.Time) {
	j := s.store.Job(in.Job)
	if j == nil {
		j = s.store.Add(&jobstate.JobState{Job: in.Job})
	}
	s.store.SetAside(in.Job, in.Reason)
	if in.Reason != run.ReasonUnreadableState { // for these, the shell writes a dead letter
		s.store.DeadLetter(store.Dead{Letter: run.DeadLetter{
			At: now.UTC(), By: s.store.Config.By, Reason: "set aside: " + in.Reason, Key: []byte(in.Job),
		}})
	}
	s.scheduleWake(j, now)
}

// Aside returns the jobs that are set aside and whose state is known: the first
// limit by name, and the number of the others.
func (s *Shard) Aside(limit int) (listed []SetAside, more int) {
	for _, name := range s.store.NamesAside() {
		switch reason := s.store.WhyAside(name); {
		case reason == run.ReasonUnreadableState:
		case len(listed) < limit:
			listed = append(listed, SetAside{Job: name, Reason: reason})
		default:
			more++
		}
	}
	return listed, more
}
