package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Failing reports whether a run of the job has failed, and no success has made up for it.
func Failing(st *jobstate.JobState) bool { return len(jobstate.FailuresInRow(st.Recent)) > 0 }

// RecoversBy reports whether the job is failing or stalled, and the success of this past due time ends that.
func (j Job) RecoversBy(due time.Time) bool {
	w := j.State.Watch
	if w == nil || j.State.HasProblemAfter(due) {
		return false
	}
	failing := w.Failures > 0 && Failing(j.State)
	return failing || j.State.Stall != nil
}

// Failure returns the condition that a, whose end is ev, is the last of so many failures in a row.
func (j Job) Failure(a *jobstate.Active, ev *run.Event, failures int) Condition {
	c := AboutEnd(job.WhenFailing, a, ev)
	c.Count, c.CountBefore = failures, failures-1
	c.Blocks = j.blockedBy(a)
	if a.FanOut != nil && a.FanOut.NewFailure {
		c.CountBefore = 0 // it is the first failure on that host
	}
	return c
}

// blockedBy returns the dependants that wait because a has failed.
func (j Job) blockedBy(a *jobstate.Active) (names []string) {
	links := j.State.Links
	if links == nil || !isAwaited(links, a) {
		return nil
	}
	for i := range links.Dependants {
		if d := &links.Dependants[i]; d.Need.Result() == job.OnSuccess && d.Job != j.State.Job {
			names = append(names, d.Job)
		}
	}
	slices.Sort(names)
	return names
}

// isAwaited reports whether dependants need the success of a. They do not wait for a manual run or one with other
// parameters, except in a chain. Nor do they wait for the repetition of a due time that has succeeded.
func isAwaited(links *jobstate.Links, a *jobstate.Active) bool {
	if a.Trigger == run.TriggerManual || a.Override.HasOtherParams() {
		return links.ChainedRun(a.ID) != nil
	}
	result := links.Results.Find(a.Due)
	return result == nil || result.Result != run.ResultSucceeded
}

// FailurePause returns the condition that pause_after_failures has paused j.
func (j Job) FailurePause() Condition {
	c := j.lastFailure()
	c.When, c.Count = run.WhenPaused, j.State.Adjustments.PausedAfterFailures
	c.Key = KeyOf(j.State.Adjustments.PausedAt)
	return c
}

func (c *check) checkFailing() {
	switch {
	case c.State.Watch.Failures == 0:
	case c.State.Adjustments.PausedAfterFailures > 0:
		c.add(c.FailurePause())
	case Failing(c.State):
		c.add(c.lastFailure())
	}
}

// lastFailure describes the latest of the failures in a row.
func (j Job) lastFailure() Condition {
	n := run.Notice{When: job.WhenFailing, Count: j.State.Watch.Failures, State: run.StateDead}
	for _, r := range slices.Backward(j.State.Recent) {
		if !r.Failed() {
			continue
		}
		n.Run, n.Due, n.Attempt = r.ID, r.Due.UTC(), r.Attempts
		if !j.mayBeBackfill(r) {
			break
		}
	}
	if muted := j.State.Watch.MutedFailure; muted != nil && muted.Run == n.Run {
		n.Reason, n.Outcome = muted.Reason, muted.Outcome
	}
	return Condition{Notice: n}
}

// mayBeBackfill reports whether r is for a due time of the schedule, and is not its scheduled run.
func (j Job) mayBeBackfill(r jobstate.Summary) bool {
	if j.Schedule == nil || r.ID == run.NewID(j.State.Job, r.Due, "") {
		return false
	}
	due, ok := j.Schedule.Next(r.Due.Add(-1))
	return ok && due.Equal(r.Due)
}

// failureWait is how long a failure on one host waits for the other hosts, which may hang or be down for days.
const failureWait = 5 * time.Minute

// hostFailureAt returns when that time is over for a, or zero.
func (j Job) hostFailureAt(a *jobstate.Active) time.Time {
	f := a.FanOut
	waitsForHosts := f != nil && !f.FailedAt.IsZero() && !f.Notified && f.Left > 0
	if !waitsForHosts || a.Cancel != "" || !j.State.Watches(a) {
		return time.Time{}
	}
	return f.FailedAt.Add(failureWait)
}

// checkHosts finds a host of a that is silent or has failed. The failure is counted only when all hosts have ended.
func (c *check) checkHosts(a *jobstate.Active) {
	if !a.Silent.IsZero() && c.State.Watches(a) {
		c.add(Unknown(a))
	}
	isNew := c.reached(c.hostFailureAt(a))
	if isNew {
		a.FanOut = new(*a.FanOut)
		a.FanOut.Notified = true
	}
	f := a.FanOut
	if f == nil || !f.Notified {
		return
	}
	end := run.Event{
		State:   run.StateDead,
		Reason:  run.Detailed(run.ReasonHostsFailed, fmt.Sprintf("%s; not yet ended on %d more", &f.Results, f.Left)),
		Outcome: &run.Outcome{State: run.StateFailed, ExitCode: run.NoExitCode, Status: f.Status()},
	}
	if isNew { // the output may be deleted later
		end.Outcome.StderrLine = f.Cause
	}
	failure := c.Failure(a, &end, c.State.Watch.Failures+1)
	failure.New, failure.Partial = isNew, true
	c.add(failure)
}

// Unknown returns the condition that the host of a is silent.
func Unknown(a *jobstate.Active) Condition {
	c := AboutRun(run.WhenUnknown, a, a.State())
	c.Host, c.Began, c.Partial = a.Holder, a.Silent, true
	c.Key += " " + KeyOf(a.Silent)
	c.Continues = a.Permit == nil // each permit that it keeps holds up other jobs
	if a.Permit != nil {
		c.Reason = run.Detailed(run.ReasonLock, a.Permit.Lock)
	}
	return c
}
