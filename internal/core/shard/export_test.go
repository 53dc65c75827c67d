package shard

import (
	"cmp"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// State returns the state of a job, so that tests can compare it with the log.
func (s *Shard) State(name string) (jobstate.JobState, bool) {
	j := s.job(name)
	if j == nil {
		return jobstate.JobState{}, false
	}
	st := jobstate.Snapshot(*j.st)
	slices.SortFunc(st.Active, func(a, b jobstate.Active) int {
		return cmp.Or(a.Due.Compare(b.Due), cmp.Compare(a.ID, b.ID))
	})
	s.closeOpened()
	return st, true
}

// Remembered returns the number of things that the shard remembers about jobs
// and runs, apart from the jobs themselves.
func (s *Shard) Remembered() int {
	return len(s.wakes) + len(s.active.list) + len(s.active.index) + len(s.late) + s.tracker.Remembered() + s.placer.Remembered() +
		len(s.nextAdmission) + len(s.recalled) + len(s.backfilling) + len(s.waiting) + len(s.unsettled) + len(s.point.dirty) + len(s.point.round)
}
