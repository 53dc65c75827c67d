package admin

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// LateAfter is how late a run must be for its job to count as late.
const LateAfter = time.Minute

// Failing reports whether the job's last run failed.
func (j *JobState) Failing() bool {
	if j.Failed == nil { // from a server of an earlier release
		return j.Last != nil && failed(j.Last.State)
	}
	return *j.Failed
}

func failed(s run.State) bool { return StateWord(s) == string(PhaseFailed) }

// Judge sets Failed, LastSuccess and Late from the job's state in its shard. The rules are those
// of a server's history, which knows more than the last few results. c is the compiler of NewJobStatus.
func (j *JobState) Judge(c *job.Compiler, st *shard.JobState, now time.Time) {
	results := slices.DeleteFunc(slices.Clone(st.Recent), func(r shard.Summary) bool { return r.State != run.StateSucceeded && !failed(r.State) })
	var successDue time.Time
	for _, r := range results {
		if r.State == run.StateSucceeded {
			j.LastSuccess, successDue = r.EndedAt, slices.MaxFunc([]time.Time{successDue, r.Due}, time.Time.Compare)
		}
	}
	// A requeued run has the due time of the dead one, so a success that ended last counts for all.
	j.Failed = new(len(results) > 0 && failed(results[len(results)-1].State) &&
		slices.ContainsFunc(results, func(r shard.Summary) bool { return failed(r.State) && !r.Due.Before(successDue) }))
	limit := now.Add(-LateAfter)
	j.Late = hasOverdueRun(st, limit) || !j.Next.IsZero() && j.undecided(c, st, limit)
}

// hasOverdueRun reports whether a run should have started before limit. One that waits for its
// needs only counts if no shard has ended it at its timeout.
func hasOverdueRun(st *shard.JobState, limit time.Time) bool {
	return slices.ContainsFunc(st.Active, func(a shard.Active) bool { return a.State != run.StateStarted && a.NotBefore.Before(limit) }) ||
		slices.ContainsFunc(st.Deferred, func(d shard.Deferred) bool { return d.Due.Before(limit) }) ||
		st.Links != nil && slices.ContainsFunc(st.Links.Waiting, func(w shard.Waiting) bool { return w.Until.Before(limit) })
}

// undecided reports whether no scheduler has decided a due time before limit.
func (j *JobState) undecided(c *job.Compiler, st *shard.JobState, limit time.Time) bool {
	next, ok := c.Due(&j.Job.Job, slices.MaxFunc([]time.Time{st.Through, j.AppliedAt}, time.Time.Compare))
	return ok && next.Add(j.Job.Job.Jitter).Before(limit)
}

// Running returns the number of runs that have started and not ended.
func (j *JobState) Running() (n int) {
	for i := range j.Active {
		if j.Active[i].State == run.StateStarted {
			n++
		}
	}
	return n
}
