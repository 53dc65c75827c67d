package health

import (
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// longLimit returns the running part of a and when it counts as long. The time is zero if it cannot.
func (j Job) longLimit(a *jobstate.Active) (part *jobstate.Active, limit time.Time) {
	if !j.State.Watches(a) || !j.Def.NotifiesOn(job.WhenLong) {
		return nil, limit
	}
	part = j.State.WatchedPart(a, (*jobstate.Active).Running)
	if part == nil {
		return nil, limit
	}
	if j.Def.ExpectedDuration > 0 {
		return part, part.RunningSince().Add(j.Def.ExpectedDuration)
	}
	if usual, known := j.State.LongAfter(); known {
		return part, part.RunningSince().Add(usual)
	}
	return nil, limit
}

// nextLongAt returns when a, or its next host, will count as long, or zero.
func (j Job) nextLongAt(a *jobstate.Active, now time.Time) time.Time {
	_, limit := j.longLimit(a)
	if a.Long && !limit.After(now) {
		return time.Time{}
	}
	return limit
}

func (c *check) checkLong(a *jobstate.Active) {
	part, limit := c.longLimit(a)
	if !c.reached(limit) {
		return
	}
	long := AboutRun(job.WhenLong, a, a.State())
	long.Host, long.Since, long.Until = part.Host, part.Started.UTC(), limit.UTC()
	long.Key += " " + strconv.FormatInt(a.Fence, 10)
	long.Began, long.New, long.Partial = limit, !a.Long, true
	a.Long = true
	c.add(long)
}
