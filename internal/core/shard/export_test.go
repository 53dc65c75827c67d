package shard

import (
	"cmp"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// State returns the state of a job, so that tests can compare it with the log.
func (s *Shard) State(name string) (jobstate.JobState, bool) {
	j := s.store.Job(name)
	if j == nil {
		return jobstate.JobState{}, false
	}
	st := jobstate.Snapshot(*j.State)
	slices.SortFunc(st.Active, func(a, b jobstate.Active) int {
		return cmp.Or(a.Due.Compare(b.Due), cmp.Compare(a.ID, b.ID))
	})
	s.store.CloseOpened()
	return st, true
}

// Remembered returns the number of things that the shard remembers about jobs
// and runs, apart from the jobs themselves.
func (s *Shard) Remembered() int {
	return s.store.Remembered() + s.runs.Remembered() + s.backfills.Remembered() + s.tracker.Remembered() + s.placer.Remembered() +
		len(s.reports.late) + len(s.reports.recalled) + len(s.unsettled)
}
