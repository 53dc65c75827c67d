package jobstate

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Create prepares the state for a job that was just created, and applied at the given time. Whatever the state already
// has belongs to a deleted job of the same name, perhaps one of another team. Create marks that job's runs and results
// as orphaned, and removes what the new job must not inherit.
func (st *JobState) Create(def *job.Job, at time.Time) {
	st.Created = run.Creation{Fence: st.Fence, At: at.UTC()}
	for i := range st.Active {
		st.Active[i].Orphaned = !st.Active[i].Phase.InShard() // the deletion has ended all others
	}
	for i := range st.LostCommands {
		st.LostCommands[i].Orphaned = true
	}
	for i := range st.Recent {
		st.Recent[i].Orphaned = true
	}
	st.Usual, st.Past = nil, nil
	if l := st.Links; l != nil { // the dependants stay, because they need whichever job has the name
		l.Lost = nil
		l.ForgetResults(def.DependsOnPast, at)
	}
}

// LastResult returns a copy of the result of the job's run that has ended last, or nil.
func (st *JobState) LastResult() *Summary {
	for _, r := range slices.Backward(st.Recent) {
		if !r.Orphaned {
			return new(r)
		}
	}
	return nil
}
