package health

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// A job with each can hang on one host, which then skips the following due times. These count as successes
// because of the other hosts, but the work of that host is still owed.

// hungPart returns the oldest part of a scheduled run that keeps its host from starting others, or nil.
func (j Job) hungPart() (oldest *jobstate.Active) {
	if j.Def.Each == "" || j.Def.Overlap == job.OverlapAllow {
		return nil
	}
	for i := range j.State.Active {
		a := &j.State.Active[i]
		runsOnLiveHost := a.IsChild() && a.Running() && a.Silent.IsZero()
		if !runsOnLiveHost || a.Trigger.Manual() {
			continue
		}
		if oldest == nil || a.Due.Before(oldest.Due) {
			oldest = a
		}
	}
	return oldest
}

// hostStallsAt is stallsAt for the host of hungPart.
func (j Job) hostStallsAt() time.Time {
	a := j.hungPart()
	if a == nil {
		return time.Time{}
	}
	next := j.nextDue(a.Due)
	if next.IsZero() {
		return time.Time{}
	}
	needs := max(j.usual().attempt, minStall)
	return instant.Latest(next, a.Started.Add(needs))
}

// hostStall describes hungPart, which must not be nil.
func (j Job) hostStall() jobstate.Stall {
	a := j.hungPart()
	return jobstate.Stall{Since: a.Due.UTC(), Run: a.ID, Due: a.Due.UTC(), Host: a.Host, Attempt: a.Attempt, Running: true}
}

// StalledOnHost reports whether the stall of a job is about a run that still hangs on one of its hosts.
func StalledOnHost(st *jobstate.JobState) bool {
	if st.Stall == nil {
		return false
	}
	a := st.Find(st.Stall.Run)
	return a != nil && a.IsChild() && a.Running() && a.Due.Equal(st.Stall.Since)
}
