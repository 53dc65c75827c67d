package jobstate

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Succeeded reports whether r is a success that counts for its due time. A run with other parameters does not, and nor
// does one of a deleted job of the same name.
func (r *Summary) Succeeded() bool {
	return r.State == run.StateSucceeded && !r.OtherParams && !r.Orphaned
}

// Failed reports whether r is a failure of this job. The shard only stores dead runs as failures, but readers also
// build summaries of runs whose attempt has just failed.
func (r *Summary) Failed() bool {
	failed := r.State == run.StateDead || r.State == run.StateFailed || r.State == run.StateTimedOut || r.State == run.StateLost
	return failed && !r.Orphaned
}

// Early reports whether r has ended long before its due time, because a clock was ahead.
func (r *Summary) Early() bool {
	endedBeforeDue := r.Due.After(r.EndedAt) && !r.EndedAt.IsZero() // Sub is slower, and each run asks about ten results
	return endedBeforeDue && r.Due.Sub(r.EndedAt) > ClockTolerance
}

// order returns the time by which r is compared with other results, which is usually its due time. For a run that a
// wrong clock started early it is the start, or the run would seem newer than those that have started after it.
func (r *Summary) order() time.Time {
	if r.Early() {
		return r.EndedAt.Add(-r.Took)
	}
	return r.Due
}

// NewestSuccess returns the newest due time that has succeeded, and not early. It is zero if there is none.
func NewestSuccess(results []Summary) (due time.Time) {
	for i := range results {
		if r := &results[i]; r.Succeeded() && !r.Early() {
			due = instant.Latest(due, r.Due)
		}
	}
	return due
}

// ShowsPresentState reports whether r says how the job is doing now. Every failure does, but the success of a repeated
// due time, such as a backfill of last week, does not.
func (r *Summary) ShowsPresentState() bool {
	ownSuccess := r.Succeeded() && !r.Repeat
	return ownSuccess || r.Failed()
}

// FailuresInRow returns the failed runs that make a job count as failing. results must be in the order in which the
// runs ended.
//
// A success cancels the failures up to its own due time, so a failed backfill of old days does not count. If the last
// result is a success that repeats no earlier due time, it cancels all failures.
func FailuresInRow(results []Summary) (failures []Summary) {
	var newestSuccess time.Time
	lastSucceeded := false
	for i := range results {
		r := &results[i]
		if r.Succeeded() {
			newestSuccess = instant.Latest(newestSuccess, r.order())
		}
		if r.ShowsPresentState() {
			lastSucceeded = r.Succeeded()
		}
	}
	if lastSucceeded {
		return nil
	}
	for _, r := range results {
		notEnded := newestSuccess.IsZero() || r.order().After(newestSuccess)
		if r.Failed() && notEnded {
			failures = append(failures, r)
		}
	}
	return failures
}

// HasProblemAfter reports whether the job is failing, stalled or overdue because of a due time after the given one. A
// successful repetition of the given due time must then not end the job's incidents.
func (st *JobState) HasProblemAfter(due time.Time) bool {
	failures := FailuresInRow(st.Recent)
	failed := slices.ContainsFunc(failures, func(r Summary) bool { return r.order().After(due) })
	// With depends_on_past, the later due times only wait for the repair of the failure.
	stalled := len(failures) == 0 && st.Stall != nil && instant.Latest(st.Stall.Since, st.Owed.newest()).After(due)
	notDone := st.Watch.FindOverdue(job.WhenNotDone)
	overdue := notDone != nil && notDone.Due.After(due)
	return failed || stalled || overdue
}

// SettledThrough returns the time up to which skipped due times no longer count towards a stall, because a run has
// succeeded or failed after them.
func (st *JobState) SettledThrough() time.Time {
	through := NewestSuccess(st.Recent)
	for i := range st.Recent {
		if r := &st.Recent[i]; r.settlesEarlier() {
			through = instant.Latest(through, r.EndedAt)
		}
	}
	return through
}

// settlesEarlier reports whether r shows that the job runs again, so that the due times skipped before its end no
// longer count towards a stall.
func (r *Summary) settlesEarlier() bool { return r.ShowsPresentState() && !r.Repeat && !r.Early() }

// HasResultSince reports whether a run that is no repetition has succeeded or failed since an instant.
func (st *JobState) HasResultSince(at time.Time) bool {
	return slices.ContainsFunc(st.Recent, func(r Summary) bool { return r.settlesEarlier() && !r.EndedAt.Before(at) })
}

// decisive returns the two results that must stay in Recent for FailuresInRow to be right: the one with the newest due
// time, and the last one that shows the job's present state.
func (st *JobState) decisive() (newest, last run.ID) {
	var due time.Time
	for i := range st.Recent {
		r := &st.Recent[i]
		if !r.Succeeded() && !r.Failed() {
			continue
		}
		if r.ShowsPresentState() {
			last = r.ID
		}
		repairsNewest := r.order().Equal(due) && r.Succeeded()
		if r.order().After(due) || repairsNewest {
			newest, due = r.ID, r.order()
		}
	}
	return newest, last
}
