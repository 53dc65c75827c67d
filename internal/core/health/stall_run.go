package health

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// A run is hung after this many times its expected_duration, or its usual time. The latter is only a guess, so it gets more.
const (
	hungExpectedFactor, hungExpectedSlack = 2, time.Minute
	hungUsualFactor, hungUsualSlack       = 5, time.Hour
)

// firstToHang returns the running attempt that first counts as hung, and from when.
func (j Job) firstToHang() (first *jobstate.Active, at time.Time) {
	for i := range j.State.Active {
		a := &j.State.Active[i]
		if !a.Running() || a.FanOut != nil || !a.Silent.IsZero() || a.Orphaned {
			continue
		}
		from := instant.Sooner(j.hangsAt(a), j.blocksHostAt(a))
		if sooner := instant.Sooner(at, from); !sooner.Equal(at) {
			first, at = a, sooner
		}
	}
	return first, at
}

// hangsAt returns when a has taken far too long, or zero if that is not known. A timeout says how long it may take.
func (j Job) hangsAt(a *jobstate.Active) time.Time {
	switch expected, took := j.Def.ExpectedDuration, j.State.LongestSuccess(); {
	case expected > 0:
		return a.RunningSince().Add(max(hungExpectedFactor*expected, expected+hungExpectedSlack))
	case took > 0 && j.Def.Timeout == 0:
		return a.RunningSince().Add(max(hungUsualFactor*took, took+hungUsualSlack))
	}
	return time.Time{}
}

// blocksHostAt is jobStallsAt for one host of a job with each. The due times that the host skips count as
// successes because of the other hosts, but its work is still owed.
func (j Job) blocksHostAt(a *jobstate.Active) time.Time {
	if !a.IsChild() || a.Trigger.Manual() || j.Def.Each == "" || j.Def.Overlap == job.OverlapAllow {
		return time.Time{}
	}
	next := j.nextDue(a.Due)
	if next.IsZero() {
		return next
	}
	return instant.Latest(next, a.RunningSince().Add(max(j.usualAttempt(), minStall)))
}

// HasHungRun reports whether a run other than the given one is hung.
func (j Job) HasHungRun(except run.ID, now time.Time) bool {
	a, at := j.firstToHang()
	return a != nil && a.ID != except && !now.Before(at)
}

// hungRun describes the result of firstToHang, which must not be nil.
func (j Job) hungRun(now time.Time) jobstate.Stall {
	a, _ := j.firstToHang()
	since := a.Due
	if a.Trigger.Repeats() || a.Due.After(now) { // its due time says nothing about when it ran
		since = a.Started
	}
	return jobstate.Stall{Since: since.UTC(), Run: a.ID, Due: a.Due.UTC(), Host: a.Host, Attempt: a.Attempt, Running: true, Hung: true}
}

// stillHangs reports whether the job's stall is about a single attempt that is still running.
func stillHangs(st *jobstate.JobState) bool {
	a := st.Find(st.Stall.Run)
	if a == nil || !a.Running() {
		return false
	}
	onOneHost := a.IsChild() && a.Due.Equal(st.Stall.Since) // release 0.9 does not set Hung
	return st.Stall.Hung || onOneHost
}

// NoteSuspended gives j back a period in which its machine was suspended, or by which its clock has jumped ahead.
func (j Job) NoteSuspended(skipped jobstate.Jump) (stateChanged bool) {
	st := j.State
	if st.Unfinished() == 0 || !st.Continued.Before(skipped.To) {
		return false
	}
	for i := range st.Active {
		st.Active[i].NoteSuspended(skipped.From, skipped.To)
	}
	st.Owed = new(st.Owed.Copy())
	st.Owed.Resumed, st.Continued = instant.Latest(st.Owed.Resumed, skipped.To), skipped.To
	return true
}
