package store

import (
	"cmp"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Unfinished returns the IDs of the unfinished runs that fit, by due time. The
// caller may end and begin runs while it uses the IDs. Pointers to runs would
// become invalid.
func Unfinished(st *jobstate.JobState, fits func(*jobstate.Active) bool) []run.ID {
	var fit []*jobstate.Active
	for i := range st.Active {
		if fits(&st.Active[i]) {
			fit = append(fit, &st.Active[i])
		}
	}
	slices.SortFunc(fit, compareRuns)
	ids := make([]run.ID, len(fit))
	for i, a := range fit {
		ids[i] = a.ID
	}
	return ids
}

// compareRuns orders runs by due time, and children by the names of their hosts.
func compareRuns(a, b *jobstate.Active) int {
	return cmp.Or(a.Due.Compare(b.Due), cmp.Compare(a.Host, b.Host), cmp.Compare(a.ID, b.ID))
}

// Count returns how many unfinished runs of j fit.
func (j *Job) Count(fits func(*jobstate.Active) bool) int {
	n := 0
	for i := range j.State.Active {
		if fits(&j.State.Active[i]) {
			n++
		}
	}
	return n
}

// UnfinishedRuns yields the runs of j without children, whichever list they are in. Those that have left
// Links.Waiting have no unmet needs.
func (j *Job) UnfinishedRuns(yield func(jobstate.Waiting) bool) {
	for i := range j.State.Active {
		a := &j.State.Active[i]
		if !a.IsChild() && !yield(jobstate.Waiting{ID: a.ID, Due: a.Due, Trigger: a.Trigger, Backfill: a.Backfill, Override: a.Override}) {
			return
		}
	}
	for _, d := range j.State.Deferred {
		if !yield(jobstate.Waiting{ID: d.ID, Due: d.Due, Trigger: d.Trigger, Override: d.Override}) {
			return
		}
	}
	for i := 0; j.State.Links != nil && i < len(j.State.Links.Waiting); i++ {
		if !yield(j.State.Links.Waiting[i]) {
			return
		}
	}
}
