package jobstate

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Succeeded reports whether r is a success that does the work of its due time.
func (r *Summary) Succeeded() bool {
	return r.State == run.StateSucceeded && !r.OtherParams && !r.Orphaned
}

// Failed reports whether r is a failure. A reader also sees runs whose attempt has just failed.
func (r *Summary) Failed() bool {
	failed := r.State == run.StateDead || r.State == run.StateFailed || r.State == run.StateTimedOut || r.State == run.StateLost
	return failed && !r.Orphaned
}

// Early reports whether r has ended long before its due time, because a clock was ahead.
func (r *Summary) Early() bool { return r.Due.Sub(r.EndedAt) > ClockTolerance && !r.EndedAt.IsZero() }

// order returns the time that orders r among the results. That of an early run would put it after those to come.
func (r *Summary) order() time.Time {
	if r.Early() {
		return r.EndedAt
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

// ShowsPresentState reports whether r says how the job is doing now. A successful backfill of last week does not.
func (r *Summary) ShowsPresentState() bool {
	ownSuccess := r.Succeeded() && !r.Repeat
	return ownSuccess || r.Failed()
}

// FailuresInRow returns the failed runs that make a job failing. The results are in the order of their ends.
//
// A success ends the failures up to its own due time, so a failed backfill of old days does not count.
// If it is the last result and no repetition, it ends all of them.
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

// HasProblemAfter reports whether a later due time makes the job failing, stalled or overdue.
func (st *JobState) HasProblemAfter(due time.Time) bool {
	failures := FailuresInRow(st.Recent)
	failed := slices.ContainsFunc(failures, func(r Summary) bool { return r.order().After(due) })
	// With depends_on_past, the later due times only wait for the repair of the failure.
	stalled := len(failures) == 0 && st.Stall != nil && instant.Latest(st.Stall.Since, st.Owed.newest()).After(due)
	notDone := st.Watch.FindOverdue(job.WhenNotDone)
	overdue := notDone != nil && notDone.Due.After(due)
	return failed || stalled || overdue
}

// SettledThrough returns the time up to which the job's due times have been followed by a result.
func (st *JobState) SettledThrough() time.Time {
	through := NewestSuccess(st.Recent)
	for i := range st.Recent {
		if r := &st.Recent[i]; r.settlesEarlier() {
			through = instant.Latest(through, r.EndedAt)
		}
	}
	return through
}

// settlesEarlier reports whether the due times before the end of r are no longer owed.
func (r *Summary) settlesEarlier() bool { return r.ShowsPresentState() && !r.Repeat && !r.Early() }

// HasResultSince reports whether a run that is no repetition has succeeded or failed since an instant.
func (st *JobState) HasResultSince(at time.Time) bool {
	return slices.ContainsFunc(st.Recent, func(r Summary) bool { return r.settlesEarlier() && !r.EndedAt.Before(at) })
}

// decisive returns the runs of Recent that FailuresInRow needs: the result with the newest due time,
// and the last one that shows the job's present state.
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
