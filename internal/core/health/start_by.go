package health

import (
	"cmp"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// LateAfter is how late a run must be for its job to count as late.
const LateAfter = time.Minute

// StartBy returns when a run that has not started should do so. Its job is late from LateAfter later.
// A run that waits for its needs, or for its turn in a backfill, has until its needs_timeout.
func StartBy(r *ledger.Run) time.Time {
	never := r.Due.AddDate(100, 0, 0)
	switch {
	case r.AwaitsNeeds(), r.AwaitsTurn() && r.Backfill != "":
		return r.NeedsUntil
	case !run.Reason(r.Reason).MakesLate():
		return never
	case run.Reason(r.Reason).Info().Wait == run.WaitEarlierRun && r.Trigger == run.TriggerBackfill: // a backfill goes last
		return never
	case MayBeParked(r): // the retries before it show whether something is wrong
		return never
	case r.NotBefore.IsZero() && repeats(r.Trigger) && len(r.Notes) > 0:
		return r.Notes[0].At
	}
	return cmp.Or(r.NotBefore, r.Due)
}

// MayBeParked reports whether r is the retry of a timer that its shard has not asked the rules about yet.
func MayBeParked(r *ledger.Run) bool {
	return r.TimerKey != "" && r.State == run.StateWaiting && r.Reason == ""
}

// FirstStartBy returns the earliest StartBy of a job's runs that have not started, or zero.
func FirstStartBy(st *jobstate.JobState) (first time.Time) {
	for _, r := range Unfinished(st) {
		if r.State != run.StateStarted {
			first = instant.Sooner(first, StartBy(&r))
		}
	}
	return first
}

// Plan says when the due times of a job should be decided. The zero Plan has no due times.
type Plan struct {
	times    *schedule.Schedule
	excluded *job.Exclusions
	applied  time.Time
	jitter   time.Duration
}

// PlanOf returns the plan of a definition. A job that follows another has none, because only that one is late.
func PlanOf(c *job.Compiler, def *job.Job, applied time.Time) Plan {
	if def.Follows() != "" {
		return Plan{}
	}
	times, excluded, err := c.DueTimes(def)
	if err != nil {
		return Plan{}
	}
	return Plan{times: times, excluded: excluded, applied: applied, jitter: def.Jitter}
}

// DecideBy returns when the due time after the newest decided one should have been decided, or zero.
func (p *Plan) DecideBy(decided time.Time) time.Time {
	if p.times == nil {
		return time.Time{}
	}
	due, _, ok := p.excluded.Next(p.times, instant.Latest(decided, p.applied))
	if !ok {
		return time.Time{}
	}
	return due.Add(p.jitter)
}
