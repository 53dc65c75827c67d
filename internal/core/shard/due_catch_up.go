package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// decideMissed decides the due times up to until that are older than the grace,
// according to the catch-up policy, until burst of them have become runs. It reports whether there are more.
// newer says that a due time after until runs.
func (dt *dueTimes) decideMissed(j *store.Job, until time.Time, burst int, newer bool, now time.Time) (more bool) {
	var missed []time.Time
	for due, ok := j.Next(); ok && !due.After(until); due, ok = j.NextAfter(due) {
		late := now.Sub(due) > admission.Grace
		if !late || len(missed) == maxWalk {
			newer, more = newer || runsLater(j, due, until), late
			break
		}
		missed = append(missed, due)
	}
	if len(missed) == 0 {
		return false
	}
	if dt.awaitRoom[j.Name] == nil { // a full queue is no outage of the shard
		dt.store.Outage.ResumedAt = now
	}
	dt.store.Write(j)
	dt.store.Clock(j).NoteCatchUp(missed[0], now)
	if end, reason := dt.uncountedUntil(j, missed, until, now); reason != "" {
		dt.skipUncounted(j, missed[0], end, reason, now)
		return true
	}
	first := max(dt.caughtUp(j, missed, newer, now), overtaken(j, missed, now))
	runs := 0
	for i, due := range missed {
		if _, single := whyMissed(j, due, i >= first || dt.excused(j, due, now)); single {
			runs++
		}
		if runs > burst {
			missed, more = missed[:i], true
			break
		}
	}
	dt.settleMissed(j, missed, first, now)
	return more
}

// overtaken returns how many of the missed due times come before one that was decided by a clock that seemed ahead.
// If that clock was right after all, catching up on them would run old work after new.
func overtaken(j *store.Job, missed []time.Time, now time.Time) int {
	for i, due := range slices.Backward(missed) {
		if decidedAfter(j, due, now) {
			return i + 1
		}
	}
	return 0
}

// decidedAfter reports whether the due time after due has passed, and was decided before the clock was set back.
func decidedAfter(j *store.Job, due, now time.Time) bool {
	if !due.Before(j.State.Clock.Reached) {
		return false
	}
	next, ok := j.Schedule.Next(due)
	_, decided := j.State.Clock.DecidedUntil(next)
	return ok && decided && !next.After(now)
}

// interrupts reports whether a due time that ran early is between a row of skips and due.
func interrupts(j *store.Job, row span, due time.Time) bool {
	return row.count > 0 && decidedAfter(j, row.last, due)
}

// Counting the missed due times of ten years would stop a job that is due every second for minutes, and its whole shard with it.
const (
	// countedOutage is the longest outage whose due times are all counted. It is as long as a report, and longer than any catch-up window.
	countedOutage = 400 * 24 * time.Hour
	// countedIfFrequent is how much of a longer one is counted if a job is due more often than each minute.
	countedIfFrequent = 7 * 24 * time.Hour
)

// uncountedUntil returns up to when the due times from the first missed one on are skipped without being counted,
// and why. The reason is "" unless that is older than countedOutage, and they are too many for one Step.
func (dt *dueTimes) uncountedUntil(j *store.Job, missed []time.Time, until, now time.Time) (end time.Time, reason string) {
	const day = 24 * time.Hour
	first, last := missed[0], missed[len(missed)-1]
	if len(missed) < maxWalk || now.Sub(first) <= countedOutage {
		return time.Time{}, ""
	}
	counted := countedOutage
	if last.Sub(first) < (maxWalk-1)*time.Minute {
		counted = max(countedIfFrequent, j.Def.CatchUp.Window)
	}
	// With a whole day, a job and its followers choose the same end.
	end = now.Add(-counted).Truncate(day).Add(-jobstate.Tick)
	end = j.State.Clock.UndecidedUntil(first, instant.Earliest(end, until))
	switch {
	case !last.Before(end), dt.excused(j, first, now), j.State.HasRunIn(run.Range{From: first, To: end}, ""):
		return time.Time{}, ""
	case j.PausedAt(first) != j.PausedAt(end):
		return time.Time{}, ""
	case j.PausedAt(first):
		return end, run.ReasonPaused
	}
	return end, run.ReasonMissed
}

// skipUncounted skips the due times from first through end with one event, which does not have their number.
func (dt *dueTimes) skipUncounted(j *store.Job, first, end time.Time, reason string, now time.Time) {
	dt.store.Write(j)
	dt.store.ApplyResult(run.Event{
		Type: run.EventSkipped, Job: j.Name, Cluster: j.Def.Cluster, Due: first, Through: end.UTC(), Reason: reason, State: run.StateSkipped,
	}, now)
	j.State.Through = end.UTC()
}

// runsLater reports whether a due time from due to until will run. It looks at
// up to maxWalk of them, and assumes so if there are more.
func runsLater(j *store.Job, due, until time.Time) bool {
	ok := true
	for range maxWalk {
		if !ok || due.After(until) {
			return false
		}
		if j.Exclusions.Reason(due) == "" {
			return true
		}
		due, ok = j.NextAfter(due)
	}
	return true
}

// settleMissed decides the missed due times. It skips those before first. It
// runs the others unless a pause, a calendar or a blackout excludes them.
func (dt *dueTimes) settleMissed(j *store.Job, missed []time.Time, first int, now time.Time) {
	var row span
	why := ""
	// Hashing the ID of each due time would take most of the time.
	anyKnown := j.State.HasRunIn(run.Range{From: missed[0], To: missed[len(missed)-1]}, "")
	for i, due := range missed {
		reason, single := whyMissed(j, due, i >= first || dt.excused(j, due, now))
		known := anyKnown && j.State.Knows(run.NewID(j.State.Job, due, ""))
		if single && row.count > 0 { // if the clock comes back, an edit may put due times between the skips and this run
			dt.store.Clock(j).NoteNotDue(due.Add(-jobstate.Tick), now)
		}
		if reason != why || single || known || interrupts(j, row, due) {
			dt.skip(j, row, why, now)
			row, why = span{}, reason
		}
		// A query tells the upstream job that the results up to Through are no longer wanted. If Through
		// were the last missed due time already, that job could forget them before it reads the next query.
		j.State.Through = due
		switch {
		case single:
			dt.decideAs(j, due, run.TriggerCatchUp, reason, now)
		case known:
			dt.store.Write(j)
		default:
			row.add(due)
		}
	}
	dt.skip(j, row, why, now)
}

// whyMissed returns why a missed due time is skipped, or "". single says that it becomes a run, if
// only to ask whether it counts.
func whyMissed(j *store.Job, due time.Time, caughtUp bool) (reason string, single bool) {
	reason = whySkipped(j, due)
	if j.Inherits() && !jobstate.Excluded(reason) && !due.After(j.State.Links.Passed.Through) {
		if passed := j.State.Links.Passed.Reason; reason == "" || jobstate.Excluded(passed) {
			reason = passed
		}
		return reason, false
	}
	if reason == "" && !caughtUp {
		reason = run.ReasonMissed
	}
	return reason, reason == "" || asksFirst(j, reason)
}

// caughtUp returns the index of the first of the overdue due times that runs, or their number if none
// does. newer means that a later due time runs anyway.
func (dt *dueTimes) caughtUp(j *store.Job, overdue []time.Time, newer bool, now time.Time) int {
	first := len(overdue)
	if j.Paused() {
		return first
	}
	if j.Follows() && j.Def.CatchUp.Policy != job.CatchUpNone {
		return 0 // the job that it follows decides
	}
	// The due times of a wait for the clock all run. They must not replace one that catch_up would have run before it.
	if delay := dt.store.ClockDelay; now.Sub(delay.To).Abs() < jobstate.ClockTolerance {
		first, _ = slices.BinarySearchFunc(overdue, delay.From, time.Time.Compare)
		next, _ := j.NextAfter(overdue[len(overdue)-1])
		newer = newer && next.Before(delay.From)
	}
	rules := dt.runs.AdmissionJob(j)
	for first > 0 && !rules.Missed(overdue[first-1], newer, now) {
		first--
		newer = newer || j.Exclusions.Reason(overdue[first]) == ""
	}
	return first
}
