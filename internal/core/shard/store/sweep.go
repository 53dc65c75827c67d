package store

import (
	"cmp"
	"slices"
)

// A membership snapshot comes each second, and says nothing new about most runs of a backlog. With 50,000 runs
// that wait for a slot, looking at all of them took a fifth of a core. So a snapshot only visits the jobs that
// have changed since the last one, and those that a layer has asked to see again.
//
// A sweep is a snapshot that visits all jobs with unfinished runs. It follows any change among the workers, and is
// also repeated regularly, for what only a look at each run can find: a claim that its worker no longer lists.

// SweepRuns is how many unfinished runs the regular sweeps visit for each snapshot, on average. In a shard with no
// more than that, each snapshot is a sweep.
const SweepRuns = 1000

type sweeps struct {
	// revisit has the jobs for the next snapshot, unless that is a sweep.
	revisit map[*Job]bool
	// skipped counts the snapshots since the last sweep.
	skipped int
}

// Visit is what one membership snapshot looks at.
type Visit struct {
	// Jobs are in no particular order.
	Jobs  []*Job
	Sweep bool
}

// Revisit asks that the next snapshot visits j.
func (s *Store) Revisit(j *Job) { s.sweeps.revisit[j] = true }

// Index is called after a change of the state of j.
func (s Owner) Index(j *Job) {
	s.deleted.Set(j, j.onlyProgress())
	s.Active.note(j)
	if len(j.State.Active) > 0 {
		s.Revisit(j)
	} else {
		delete(s.sweeps.revisit, j)
	}
}

// BeginVisit returns the jobs for a snapshot. mustSweep says that the snapshot may concern any run.
func (s Owner) BeginVisit(mustSweep bool) Visit {
	v := Visit{Sweep: mustSweep || s.Active.Runs <= (s.sweeps.skipped+1)*SweepRuns}
	if v.Sweep {
		s.sweeps.skipped = 0
		v.Jobs = make([]*Job, 0, len(s.Active.List)+len(s.touched))
		for i := range s.Active.List {
			v.Jobs = append(v.Jobs, s.Active.List[i].Job)
		}
	} else {
		s.sweeps.skipped++
		for j := range s.sweeps.revisit {
			v.Jobs = append(v.Jobs, j)
		}
	}
	// The indexes do not have the changes of this Step yet.
	v.Jobs = slices.DeleteFunc(v.Jobs, (*Job).Touched)
	v.Jobs = append(v.Jobs, s.touched...)
	s.sweeps.revisit = map[*Job]bool{} // clear would keep the size of the largest burst
	return v
}

// JustSwept reports whether the last snapshot was a sweep.
func (s Owner) JustSwept() bool { return s.sweeps.skipped == 0 }

// Where returns the visited jobs that fit, by name, so that the same inputs give the same effects.
func (v Visit) Where(fits func(*Job) bool) (jobs []*Job) {
	for _, j := range v.Jobs {
		if fits(j) {
			jobs = append(jobs, j)
		}
	}
	slices.SortFunc(jobs, func(a, b *Job) int { return cmp.Compare(a.Name, b.Name) })
	return jobs
}
