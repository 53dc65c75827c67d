package notice

import (
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A condition is something that is wrong with a job now.
type condition struct {
	occasion
	began time.Time
	// alwaysRepeated is set for failures. People mute a job because they know that it fails, and
	// want to be reminded if that has not changed.
	alwaysRepeated bool
}

// conditions returns what is wrong with j, the newest first. It leaves out the deadlines that Advance has not
// seen pass yet.
func (j Job) conditions(now time.Time) []condition {
	return slices.DeleteFunc(j.reportedConditions(now), func(c condition) bool { return c.began.After(now) })
}

// reportedConditions also has those that will hold again: an edit has moved their limit, or their run has moved on
// to another host.
func (j Job) reportedConditions(now time.Time) []condition {
	all := slices.Concat(j.noSuccessConditions(), j.notDoneConditions(now), j.lateConditions(), j.runConditions(), j.skipConditions())
	slices.SortStableFunc(all, func(a, b condition) int { return b.began.Compare(a.began) })
	return append(all, j.failureConditions()...)
}

func (j Job) failureConditions() []condition {
	if j.State.Holds.PausedAfterFailures > 0 && j.State.Watch.Failures > 0 {
		return []condition{{occasion: j.paused(), alwaysRepeated: true}}
	}
	failing := j.lastFailure()
	for i := range j.State.Active {
		// It has failed on a host, and is counted only when all hosts have ended.
		if a := &j.State.Active[i]; a.FanOut != nil && a.FanOut.Notified {
			failing = aboutRun(job.WhenFailing, a, run.StateDead)
			failing.Count = j.State.Watch.Failures + 1
		}
	}
	if failing.Count == 0 {
		return nil
	}
	failing.likeFailures = failing.Count
	return []condition{{occasion: failing, alwaysRepeated: true}}
}

// lastFailure returns an occasion about the latest of the failures in a row.
func (j Job) lastFailure() occasion {
	n := run.Notice{When: job.WhenFailing, Count: j.State.Watch.Failures, State: run.StateDead}
	for _, r := range slices.Backward(j.State.Recent) {
		if r.State != run.StateDead {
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
	return occasion{Notice: n}
}

func (j Job) failedSince(at time.Time) bool {
	return slices.ContainsFunc(j.State.Recent, func(r jobstate.Summary) bool { return r.State == run.StateDead && !r.EndedAt.Before(at) })
}

// mayBeBackfill reports whether r is for a due time of the schedule, and is not its scheduled run.
func (j Job) mayBeBackfill(r jobstate.Summary) bool {
	if j.Schedule == nil || r.ID == run.NewID(j.State.Job, r.Due, "") {
		return false
	}
	due, ok := j.Schedule.Next(r.Due.Add(-1))
	return ok && due.Equal(r.Due)
}

// paused returns the occasion of a pause after failures. It also goes to the rules that wait for more
// failures in a row, because there will be none.
func (j Job) paused() occasion {
	o := j.lastFailure()
	o.When, o.Count = run.WhenPaused, j.State.Holds.PausedAfterFailures
	o.key, o.likeFailures = keyOf(j.State.Holds.PausedAt), math.MaxInt
	return o
}

// runConditions returns the attempts that take long, and those whose host is silent.
func (j Job) runConditions() (all []condition) {
	for i := range j.State.Active {
		a := &j.State.Active[i]
		if long, ok := j.long(a); ok && a.Long {
			all = append(all, condition{occasion: long, began: long.Until})
		}
		if !a.Silent.IsZero() && j.State.Watches(a) {
			all = append(all, condition{occasion: j.unknown(a), began: a.Silent})
		}
	}
	return all
}

// unknown returns the occasion of a run whose host is silent.
func (j Job) unknown(a *jobstate.Active) occasion {
	o := aboutRun(run.WhenUnknown, a, a.State())
	o.Host, o.likeFailures = a.Holder, j.State.Watch.Failures+1
	o.key += " " + keyOf(a.Silent)
	if a.Permit != nil {
		o.Reason = run.Detailed(run.ReasonLock, a.Permit.Lock)
	}
	return o
}

// skipConditions returns the due times in a row that earlier runs have kept from running.
func (j Job) skipConditions() []condition {
	w := j.State.Watch
	if w.Skips == 0 {
		return nil
	}
	n := run.Notice{When: job.WhenSkipped, Due: w.SkipsFrom, State: run.StateSkipped, Reason: run.ReasonOverlap, Count: w.Skips, Since: w.SkipsFrom}
	return []condition{{occasion: occasion{Notice: n, key: keyOf(w.SkipsFrom)}, began: w.SkipsFrom}}
}
