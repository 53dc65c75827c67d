package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// decideMissed decides the due times up to until that are older than the grace,
// according to the catch-up policy, until burst of them have become runs. It reports whether there are more.
func (s *Shard) decideMissed(j *shardJob, until time.Time, burst int, now time.Time) (more bool) {
	var missed []time.Time
	newer := false
	for due, ok := j.next(); ok && !due.After(until); due, ok = j.nextAfter(due) {
		late := now.Sub(due) > grace
		if !late || len(missed) == maxWalk {
			newer, more = j.runsLater(due, until), late
			break
		}
		missed = append(missed, due)
	}
	if len(missed) == 0 {
		return false
	}
	s.outage.resumedAt = now
	s.noteCatchUp(j, missed[0], now)
	first := s.caughtUp(j, missed, newer, now)
	runs := 0
	for i, due := range missed {
		if _, single := j.whyMissed(due, i >= first || s.excused(j, due, now)); single {
			runs++
		}
		if runs > burst {
			missed, more = missed[:i], true
			break
		}
	}
	s.settleMissed(j, missed, first, now)
	return more
}

// runsLater reports whether a due time from due to until will run. It looks at
// up to maxWalk of them, and assumes so if there are more.
func (j *shardJob) runsLater(due, until time.Time) bool {
	ok := true
	for range maxWalk {
		if !ok || due.After(until) {
			return false
		}
		if j.except.Reason(due) == "" {
			return true
		}
		due, ok = j.nextAfter(due)
	}
	return true
}

// settleMissed decides the missed due times. It skips those before first. It
// runs the others unless a pause, a calendar or a blackout excludes them.
func (s *Shard) settleMissed(j *shardJob, missed []time.Time, first int, now time.Time) {
	var row span
	why := ""
	for i, due := range missed {
		reason, single := j.whyMissed(due, i >= first || s.excused(j, due, now))
		known := j.st.Knows(run.NewID(j.st.Job, due, ""))
		if reason != why || single || known || j.interrupts(row, due) {
			s.skip(j, row, why, now)
			row, why = span{}, reason
		}
		// A query tells the upstream job that the results up to Through are no longer wanted. If Through
		// were the last missed due time already, that job could forget them before it reads the next query.
		j.st.Through = due
		switch {
		case single:
			s.decideAs(j, due, run.TriggerCatchUp, reason, now)
		case known:
			s.write(j)
		default:
			row.add(due)
		}
	}
	s.skip(j, row, why, now)
}

// whyMissed returns why a missed due time is skipped, or "". single says that it becomes a run, if
// only to ask whether it counts.
func (j *shardJob) whyMissed(due time.Time, caughtUp bool) (reason string, single bool) {
	reason = j.skips(due)
	if j.inherits() && !jobstate.Excluded(reason) && !due.After(j.st.Links.Passed.Through) {
		if passed := j.st.Links.Passed.Reason; reason == "" || jobstate.Excluded(passed) {
			reason = passed
		}
		return reason, false
	}
	if reason == "" && !caughtUp {
		reason = run.ReasonMissed
	}
	return reason, reason == "" || j.asksFirst(reason)
}

// caughtUp returns the index of the first of the overdue due times that runs, or their number if none
// does. newer means that a later due time runs anyway.
func (s *Shard) caughtUp(j *shardJob, overdue []time.Time, newer bool, now time.Time) int {
	first := len(overdue)
	if j.paused() {
		return first
	}
	if j.follows() && j.def.CatchUp.Policy != job.CatchUpNone {
		return 0 // the job that it follows decides
	}
	rules := s.admissionJob(j)
	for first > 0 && !rules.Missed(overdue[first-1], newer, now) {
		first--
		newer = newer || j.except.Reason(overdue[first]) == ""
	}
	return first
}
