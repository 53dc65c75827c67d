package admin

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
)

// Health returns the conditions of the job.
func (j *JobState) Health() health.Summary {
	h := health.Summary{
		Suspended: j.Aside != "", Failing: j.Failing(), Blocked: j.Blocked != nil, Late: j.Late, NotInTime: j.NotInTime,
		Paused: j.Paused, Running: j.Running() > 0,
	}
	return h.WithStall(j.Stall)
}

// BlockedText says what b counts, or returns "" if it is nil.
func BlockedText(b *jobstate.Blocked) string {
	switch {
	case b == nil:
		return ""
	case b.Lost == 0:
		return fmt.Sprintf("%s %s blocked by a dependency", counted(b.Waiting, "run"), isOrAre(b.Waiting))
	case b.Waiting == 0:
		return fmt.Sprintf("%s%s skipped because of a dependency", AtLeast(b.Lost, jobstate.MaxLostCount), counted(b.Lost, "run"))
	}
	return fmt.Sprintf("%s blocked and %s%d skipped because of a dependency", counted(b.Waiting, "run"), AtLeast(b.Lost, jobstate.MaxLostCount), b.Lost)
}

// AtLeast returns what to write before a count that stops at limit: "at least ", or "" if it is exact.
func AtLeast(n, limit int) string {
	if n >= limit {
		return "at least "
	}
	return ""
}

// Failing reports whether the job's last run failed.
func (j *JobState) Failing() bool {
	return j.Failed != nil && *j.Failed
}

// Judge sets Failed, Blocked, Hosts, Starved, Late, NotInTime and Stall from the job's state in its shard. c is the compiler
// of NewJobStatus.
func (j *JobState) Judge(c *job.Compiler, st *jobstate.JobState, now time.Time) {
	if meantToRun := !j.Paused || st.Adjustments.PausedAfterFailures > 0; meantToRun {
		j.Deadline, j.NotInTime = health.Overdue(st)
	}
	j.Failed, j.Blocked = new(health.Failing(st)), st.Links.Blocked()
	j.Starved, j.LostCommands = st.Starved, LostCommandsOf(st)
	if st.Roster != nil {
		j.Hosts = st.Roster.Hosts
	}
	j.PendingTimers, j.UnstartedTimers = st.Timers.Count(), st.UnstartedTimers()
	plan := health.PlanOf(c, &j.Job.Job, j.AppliedAt)
	unstarted := health.Unstarted{Run: health.FirstStartBy(st), DueTime: plan.DecideBy(st.Through), Timer: st.Timers.NextDue(), Held: st.IsHeld()}
	j.Late = j.Health().WithUnstarted(unstarted, now).Late
	j.QueuedRequests, j.Backfilling = st.QueuedRequests(), st.Backfilling()
	j.SetStall(health.StallOf(st))
}

// SetStall sets Stall, unless another condition hides it. It must follow the others.
func (j *JobState) SetStall(stall *jobstate.Stall) {
	j.Stall = stall
	if !j.Health().Stalled {
		j.Stall = nil
	}
}

// Running returns the number of runs that have started and not ended.
func (j *JobState) Running() (n int) {
	for i := range j.Active {
		if j.Active[i].Phase == phase.Running && !j.Active[i].IsChild() {
			n++
		}
	}
	return n
}
