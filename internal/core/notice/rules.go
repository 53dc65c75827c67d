package notice

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// wants reports whether a rule asks for a notice about c. A rule cannot name a pause after failures, or a run whose
// result is unknown, so those go to the rules that ask for failures.
func (j Job) wants(rule *job.Notify, c *health.Condition) bool {
	switch {
	case c.When == run.WhenPaused: // there will be no more failures in a row
		return wantsFailures(rule, math.MaxInt)
	case c.When == run.WhenUnknown:
		return wantsFailures(rule, j.State.Watch.Failures+1)
	case c.When == job.WhenFailing && !c.New: // a target of failed has missed that event
		return wantsFailures(rule, c.Count)
	case !slices.Contains(rule.When, c.When):
		return false
	case c.When == job.WhenLate:
		return lateAfter(c) == rule.LateLimit()
	}
	return c.Count >= inARow(rule, c.When)
}

// wantsFailures reports whether a rule asks for a notice about a job that has failed so many times in a row.
func wantsFailures(rule *job.Notify, failures int) bool {
	failing := slices.Contains(rule.When, job.WhenFailing) && failures >= rule.FailuresInARow()
	return failing || slices.Contains(rule.When, job.WhenFailed)
}

// inARow returns how many failures or skips in a row a rule requires before it sends a notice. It returns zero for the
// other occasions, which are not counted.
func inARow(rule *job.Notify, when job.When) int {
	if when == job.WhenFailing {
		return rule.FailuresInARow()
	}
	if when == job.WhenSkipped {
		return cmp.Or(rule.InARow, job.DefaultInARow)
	}
	return 0
}

// lateAfter returns the late_after that a late run has exceeded, which tells the notices of rules with different limits
// apart. It returns zero for other conditions.
func lateAfter(c *health.Condition) time.Duration {
	if c.When != job.WhenLate {
		return 0
	}
	return c.Until.Sub(c.Since)
}

// targetsOf returns the targets of all rules that ask for c.
func (j Job) targetsOf(c *health.Condition) (targets []string) {
	for i := range j.Def.Notify {
		if rule := &j.Def.Notify[i]; j.wants(rule, c) {
			targets = jobstate.Union(targets, rule.To)
		}
	}
	return targets
}

// TargetsOfNextFailure returns the targets that will be told if a run of j fails now, at most jobstate.MaxTold. The
// jobs that depend on j leave these targets out of their own notices, so that one failure does not cause a notice for
// each job that it blocks.
func (j Job) TargetsOfNextFailure(trigger run.Trigger, now time.Time) []string {
	if !j.Watched() || trigger == run.TriggerBackfill || now.Before(j.State.Adjustments.MutedUntil) {
		return nil
	}
	targets := j.targetsOf(&health.Condition{Notice: run.Notice{When: job.WhenFailing, Count: j.State.Watch.Failures + 1}})
	return targets[:min(len(targets), jobstate.MaxTold)]
}
