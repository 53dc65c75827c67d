package notice

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// maxDays limits how many days ahead a done_by is searched, and maxLookedAt
	// the number of due times for each.
	maxDays     = 40
	maxLookedAt = 4000
)

// A doneBy is one day's deadline: the run that is due at due should succeed before by.
type doneBy struct {
	due, by time.Time
	// certainAt is from when it is certain that it will not, unless something changes.
	certainAt time.Time
}

// nextNotDone returns the first deadline that is not met and has had no notice. It is zero if there is none.
func (j Job) nextNotDone() doneBy {
	d, ok := j.unmetAfter(j.State.Watch.NotDone)
	if ok {
		d.certainAt = j.certainAt(d)
	}
	return d
}

// notDoneConditions returns the deadline of the last notice, if the job has not succeeded for it since.
func (j Job) notDoneConditions(now time.Time) []condition {
	last := j.State.Watch.NotDone
	if last.IsZero() {
		return nil
	}
	// An edit may have changed done_by since, so this takes the last deadline up to that one.
	var d doneBy
	for next, ok := j.unmetAfter(last.Add(-24 * time.Hour)); ok && !next.by.After(last); next, ok = j.unmetAfter(next.by) {
		d = next
	}
	if d.by.IsZero() || j.skips(d) {
		return nil
	}
	return []condition{{occasion: j.notDone(d, now), began: d.due}}
}

// DueTimesChanged follows an edit that applies from since on. j has the schedule and the exclusions from
// before the edit. Removing last year's holidays from a calendar must not send not_done for the last of them.
func (j Job) DueTimesChanged(since time.Time) Result {
	if !j.watched() || j.Def.DoneBy == "" || j.Schedule == nil {
		return Result{}
	}
	if d, unmet := j.unmetAfter(time.Time{}); unmet {
		since = instant.Earliest(since, d.due.Add(-time.Second))
	}
	w := j.State.Watch
	w.NothingOwed = instant.Latest(w.NothingOwed, since).UTC()
	return Result{StateChanged: true}
}

// skips reports whether somebody has asked to skip the run of d.
func (j Job) skips(d doneBy) bool { return d.due.Equal(j.State.Holds.Skip) }

// unmetAfter returns the first deadline after the given time whose run has not succeeded.
func (j Job) unmetAfter(after time.Time) (d doneBy, ok bool) {
	watches := j.Def.DoneBy != "" && j.Schedule != nil && j.Def.NotifiesOn(job.WhenNotDone)
	if !watches || j.Pause() == PausedOnRequest {
		return d, false
	}
	clock, err := time.Parse(job.DoneByForm, j.Def.DoneBy)
	if err != nil {
		return d, false
	}
	w := j.State.Watch
	settled := instant.Latest(instant.Latest(w.Since, w.SuccessDue), w.NothingOwed)
	after = instant.Latest(after, settled)
	day := after.In(j.Schedule.Location())
	for range maxDays {
		by := time.Date(day.Year(), day.Month(), day.Day(), clock.Hour(), clock.Minute(), 0, 0, day.Location())
		day = day.AddDate(0, 0, 1)
		if !by.After(after) {
			continue
		}
		if due := j.lastDueBefore(by); due.After(settled) {
			return doneBy{due: due, by: by.UTC()}, true
		}
	}
	return d, false
}

// lastDueBefore returns the last due time in the day before by that runs, or zero.
func (j Job) lastDueBefore(by time.Time) (last time.Time) {
	for _, back := range []time.Duration{time.Minute, time.Hour, 24 * time.Hour} {
		due, ok := j.Schedule.Next(by.Add(-back - 1))
		for n := 0; ok && due.Before(by) && n < maxLookedAt; n++ {
			if j.Exclusions.Reason(due) == "" {
				last = due
			}
			due, ok = j.Schedule.Next(due)
		}
		if !last.IsZero() {
			break
		}
	}
	return last
}

func (j Job) certainAt(d doneBy) time.Time {
	latestStart := d.by.Add(-j.State.MedianDuration())
	if a := j.runFor(d.due); a != nil {
		switch {
		case a.Phase != phase.Running:
			return instant.Latest(latestStart, d.due)
		case a.Started.After(latestStart):
			return instant.Latest(a.Started, d.due)
		}
		return d.by
	}
	if w := j.waitingFor(d.due); w != nil {
		if needsComeTooLate := w.Failure != nil || w.Expected.At.After(latestStart); needsComeTooLate {
			return d.due
		}
		return instant.Latest(latestStart, d.due)
	}
	decided := !d.due.After(j.State.Through)
	deferred := slices.ContainsFunc(j.State.Deferred, func(later jobstate.Deferred) bool { return !later.Due.Before(d.due) })
	if noRunLeft := decided && !deferred; noRunLeft {
		return d.due
	}
	return instant.Latest(latestStart, d.due)
}

// notDone returns the occasion that d will not be met, or was not.
func (j Job) notDone(d doneBy, now time.Time) occasion {
	n := run.Notice{When: job.WhenNotDone, Due: d.due.UTC(), Since: j.State.Watch.Success, Until: d.by}
	usual := j.State.MedianDuration()
	if a := j.runFor(d.due); a != nil {
		begins := instant.Latest(a.NotBefore, now)
		if a.Phase == phase.Running {
			begins = a.Started
		}
		n.Run, n.Trigger, n.Attempt, n.State = a.ID, a.Trigger, a.Attempt, a.State()
		n.Expected = instant.Latest(begins.Add(usual), now).UTC()
	} else if w := j.waitingFor(d.due); w != nil {
		n.Run, n.Trigger, n.State, n.Reason, n.Failure = w.ID, w.Trigger, run.StateWaiting, run.ReasonNeeds, w.Failure
		if w.Failure == nil {
			n.Expected = instant.Latest(w.Expected.At, now).Add(usual).UTC()
		}
	}
	return occasion{Notice: n, key: keyOf(d.by)}
}

// runFor returns the unfinished run whose success would count for the due time.
func (j Job) runFor(due time.Time) *jobstate.Active {
	for i := range j.State.Active {
		if a := &j.State.Active[i]; j.State.Watches(a) && !a.IsChild() && !a.Due.Before(due) {
			return a
		}
	}
	return nil
}

// waitingFor is like runFor, for runs that wait for their needs.
func (j Job) waitingFor(due time.Time) *jobstate.Waiting {
	return j.State.Links.FirstWaiting(func(w *jobstate.Waiting) bool { return !w.MadeByBackfill() && !w.Due.Before(due) })
}
