package health

import (
	"strconv"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// NoteEnd handles an event for which jobstate.EndsWithoutResult holds, before it is written. It sets its MissedBy.
func (j Job) NoteEnd(ev *run.Event) (stateChanged bool) {
	j.State.NoteOwed(ev)
	if j.Def == nil {
		return false
	}
	ev.MissedBy = j.missedBy(ev)
	if !j.Watched() || ev.MissedBy != "" {
		return false
	}
	dues := run.Range{From: ev.Due.UTC(), To: instant.Latest(ev.Due, ev.Through).UTC()}
	switch reason := run.Reason(ev.Reason); {
	case reason.Is(run.ReasonPaused) && j.Exclusions.Reason(ev.Due) != "" && ev.Count == 0:
		return false // it would not have run anyway
	case reason.Is(run.ReasonPaused):
		stopped := j.stopClockFor(ev)
		excused := j.excuse(dues)
		return stopped || excused
	case reason.Is(run.ReasonCancelled):
		return j.excuse(dues)
	}
	return false
}

func (j Job) missedBy(ev *run.Event) run.MissedBy {
	reason := run.Reason(ev.Reason)
	couldNotStart := reason.Is(run.ReasonMissed, run.ReasonHostsMissed) || reason.IsObstacle() || reason.AwaitsTurn()
	wouldHaveRun := j.Exclusions.Reason(ev.Due) == "" && !ev.Due.Equal(j.State.Adjustments.Skip)
	switch {
	case reason.Is(run.ReasonQueueFull):
		return run.MissedByFullQueue
	case reason == run.ReasonPaused && j.Pause() == PausedByFailures && wouldHaveRun:
		return run.MissedByFailurePause
	case couldNotStart && j.Def.StartDeadline > 0:
		return run.MissedByStartDeadline
	case jobstate.OccasionOfSkip(ev.Reason) == job.WhenMissed:
		return ""
	case ev.Need != nil && ev.Need.Missed && !j.State.Links.HandlesFailures():
		return run.MissedByDependency
	case j.State.Drops(ev) && j.stalled(ev.At):
		return run.MissedByStall
	}
	return ""
}

// Missed reports whether a due time that was skipped or replaced counts against its job.
func Missed(reason string, by run.MissedBy) bool {
	return by != "" || jobstate.OccasionOfSkip(reason) == job.WhenMissed
}

// MissedStartDeadline reports whether a due time that was skipped has also missed its start_deadline.
func MissedStartDeadline(reason string, by run.MissedBy) bool {
	return by == run.MissedByStartDeadline || run.Reason(reason).Is(run.ReasonStartDeadline)
}

// AboutSkip describes due times that did not run. The state has counted them. When is empty if that was intended.
func (j Job) AboutSkip(ev *run.Event) Condition {
	c := Condition{Key: KeyOf(ev.Due), New: true, Notice: run.Notice{
		When: jobstate.OccasionOfSkip(ev.Reason), Run: ev.Run, Due: ev.Due, Trigger: ev.Trigger, State: ev.State, Reason: ev.Reason, Count: max(ev.Count, 1),
	}}
	if ev.Need != nil {
		c.Failure = ev.Need.Failure
	}
	if w := j.State.Watch; c.When == job.WhenSkipped {
		c.CountBefore = w.Skips - c.Count
		c.Count, c.Since = w.Skips, w.SkipsFrom
		c.Key = KeyOf(w.SkipsFrom) + " " + strconv.Itoa(w.Skips)
	}
	return c
}

// checkSkips adds the due times in a row that earlier runs have kept from running.
func (c *check) checkSkips() {
	w := c.State.Watch
	if w.Skips == 0 {
		return
	}
	n := run.Notice{When: job.WhenSkipped, Due: w.SkipsFrom, State: run.StateSkipped, Reason: run.ReasonOverlap, Count: w.Skips, Since: w.SkipsFrom}
	c.add(Condition{Notice: n, Key: KeyOf(w.SkipsFrom), Began: w.SkipsFrom})
}

// AboutUnknownWork describes what a shard has given up because its events have expired: failed for each run, and
// missed for all other due times. It counts at most so many of these.
func (j Job) AboutUnknownWork(u *jobstate.UnknownWork, most int) (all []Condition) {
	for _, r := range u.Runs {
		all = append(all, Condition{Key: string(r.ID), New: true, Notice: run.Notice{
			When: job.WhenFailed, Run: r.ID, Due: r.Due, Trigger: r.Trigger, Attempt: r.Attempt, TimerKey: r.TimerKey,
			State: run.StateCancelled, Reason: run.ReasonEventsLost, Count: 1,
		}})
	}
	first, count := u.FirstWaiting, u.Waiting
	from := u.PassedFrom
	if j.Pause() == PausedOnRequest {
		from = u.PassedTo
		if end := j.State.Adjustments.PausedUntil; !j.Def.Paused {
			from = instant.Sooner(from, end)
		}
	}
	for due := j.nextDue(instant.Latest(from, u.PassedFrom).Add(-1)); !due.IsZero() && due.Before(u.PassedTo) && count < most; due = j.nextDue(due) {
		if !due.Equal(j.State.Adjustments.Skip) {
			first, count = instant.Sooner(first, due), count+1
		}
	}
	if count > 0 {
		n := run.Notice{When: job.WhenMissed, Due: first, State: run.StateSkipped, Reason: run.ReasonEventsLost, Count: count}
		all = append(all, Condition{Notice: n, Key: KeyOf(first), New: true})
	}
	return all
}
