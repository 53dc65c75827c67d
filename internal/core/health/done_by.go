package health

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// maxLookedAt limits the number of due times that one search looks at.
const maxLookedAt = 4000

// A doneBy is one day's deadline: the run that is due at due should succeed before by.
type doneBy struct {
	due, by time.Time
	// certainAt is from when it is certain that it will not, unless something changes.
	certainAt time.Time
}

func (j Job) watchesDoneBy() bool {
	return j.Watched() && !j.doneByFrom().IsZero() && j.Schedule != nil
}

// checkDoneBy adds the last deadline that the job has missed, or will miss.
func (c *check) checkDoneBy() {
	if !c.watchesDoneBy() || c.Pause() == PausedOnRequest {
		return
	}
	w := c.State.Watch
	missedUnderEarlierRelease := w.FindIncident(job.WhenNotDone) != nil && w.FindOverdue(job.WhenNotDone) == nil && !w.NotDone.IsZero()
	if missedUnderEarlierRelease {
		c.missDoneBy(doneBy{due: c.lastDueBefore(w.NotDone), by: w.NotDone})
		c.StateChanged = true
	}
	next := c.nextNotDone()
	isNew := c.reached(next.certainAt)
	if isNew {
		c.missDoneBy(c.lastNotDone(next))
	}
	if last := w.FindOverdue(job.WhenNotDone); last != nil {
		found := c.notDone(doneBy{due: last.Due, by: last.Until}, c.now)
		found.New = isNew
		c.add(found)
	}
}

// lastNotDone returns the latest deadline that is missed, given the first. After an outage or a jump of the clock,
// one notice stands for all of them. It searches back from now, because there may be thousands.
func (c *check) lastNotDone(first doneBy) doneBy {
	last := first
	for back := 24 * time.Hour; last == first && back < c.now.Sub(first.by); back *= 2 {
		last = c.laterNotDone(first, c.now.Add(-back))
	}
	return c.laterNotDone(last, last.by)
}

// laterNotDone returns the latest missed deadline of the due times from an instant on, or else known.
func (c *check) laterNotDone(known doneBy, from time.Time) doneBy {
	for {
		d, found := c.doneByAfter(instant.Latest(from.Add(-time.Nanosecond), c.doneThrough()))
		if !found || !c.reached(c.certainAt(d)) {
			return known
		}
		known, from = d, d.by
	}
}

// NoteDecidedEarly is called when the job passes over a due time that a clock has decided while it was ahead.
// The job owes no further run for it, unless its early run has failed.
func (j Job) NoteDecidedEarly(due time.Time) {
	failed := slices.ContainsFunc(j.State.Recent, func(r jobstate.Summary) bool { return r.Due.Equal(due) && r.Failed() })
	if !failed {
		j.excuse(run.Range{From: due.UTC(), To: j.State.Through})
	}
}

// NoteRepeated is called when other time zone data makes the job skip the due times in a period.
func (j Job) NoteRepeated(dues run.Range) { j.excuse(dues) }

// ExcusePassedOver follows the loading of the definitions, which also say whether a job is paused. Of the due times
// whose events are lost, a job does not owe those that it would have skipped on request. It would otherwise be overdue
// once the pause or the skip has ended.
func (j Job) ExcusePassedOver() (stateChanged bool) {
	w := j.State.Watch
	if w == nil || w.Unknown == nil || w.Unknown.PassedTo.IsZero() {
		return false
	}
	dues := run.Range{From: w.Unknown.PassedFrom, To: w.Unknown.PassedTo}
	if skip := j.State.Adjustments.Skip; dues.Contains(skip) {
		stateChanged = j.excuse(run.Range{From: skip, To: skip})
	}
	if j.Pause() != PausedOnRequest {
		return stateChanged
	}
	if end := j.State.Adjustments.PausedUntil; !j.Def.Paused {
		dues.To = instant.Sooner(dues.To, end)
	}
	if dues.To.Before(dues.From) {
		return stateChanged
	}
	return j.excuse(dues)
}

func (j Job) missDoneBy(d doneBy) {
	w := j.State.Watch
	w.NotDone = d.by
	j.setOverdue(jobstate.Deadline{When: job.WhenNotDone, Due: d.due.UTC(), Until: d.by, Success: w.Success})
}

// nextNotDone returns the first deadline that is neither met nor known to be missed. It is zero if there is none.
func (j Job) nextNotDone() doneBy {
	if !j.watchesDoneBy() || j.Pause() == PausedOnRequest {
		return doneBy{}
	}
	d, found := j.nextDoneBy()
	if found {
		d.certainAt = j.certainAt(d)
	}
	return d
}

// doneThrough returns the time up to which no due time needs watching any more.
func (j Job) doneThrough() time.Time {
	w := j.State.Watch
	return slices.MaxFunc([]time.Time{j.doneByFrom(), w.SuccessDue, w.NothingOwed, w.NotDone.Add(-time.Nanosecond)}, time.Time.Compare)
}

// nextDoneBy returns the deadline that follows the first owed due time, however far away that is.
func (j Job) nextDoneBy() (d doneBy, found bool) { return j.doneByAfter(j.doneThrough()) }

// doneByAfter returns the deadline that follows the first owed due time after an instant.
func (j Job) doneByAfter(after time.Time) (d doneBy, found bool) {
	clock, err := time.Parse(job.DoneByForm, j.Def.DoneBy)
	first := j.nextOwed(after)
	if err != nil || first.IsZero() {
		return d, false
	}
	day := first.In(j.Schedule.Location())
	for later := 0; !d.by.After(first); later++ {
		d.by = time.Date(day.Year(), day.Month(), day.Day()+later, clock.Hour(), clock.Minute(), 0, 0, day.Location()).UTC()
	}
	d.due = instant.Latest(first, j.lastDueBefore(d.by))
	return d, true
}

// nextOwed returns the first due time after an instant that nobody has chosen to skip, or zero.
func (j Job) nextOwed(after time.Time) time.Time {
	for range maxLookedAt {
		due := j.nextDue(after)
		after = j.excusedThrough(due)
		if due.IsZero() || after.IsZero() {
			return due
		}
	}
	return time.Time{}
}

// excusedThrough returns the last of the due times that somebody has chosen to skip together with this one, or zero.
func (j Job) excusedThrough(due time.Time) time.Time {
	for _, r := range j.State.Watch.Excused {
		if r.Contains(due) {
			return r.To
		}
	}
	if due.Equal(j.State.Adjustments.Skip) {
		return due
	}
	return time.Time{}
}

// excuse records that done_by does not watch some due times.
func (j Job) excuse(dues run.Range) (stateChanged bool) {
	if !j.watchesDoneBy() {
		return false
	}
	w, done := j.State.Watch, j.doneThrough()
	all := append(slices.Clone(w.Excused), dues)
	all = slices.DeleteFunc(all, func(r run.Range) bool { return !r.To.After(done) })
	slices.SortFunc(all, func(a, b run.Range) int { return a.From.Compare(b.From) })
	w.Excused = nil
	for i, r := range all {
		last := len(w.Excused) - 1
		follows := i > 0 && !j.nextDue(w.Excused[last].To).Before(r.From)
		noRoom := i == 1 && len(all) > jobstate.MaxStops
		if follows || noRoom {
			w.Excused[last].To = instant.Latest(w.Excused[last].To, r.To)
		} else {
			w.Excused = append(w.Excused, r)
		}
	}
	return true
}

// DueTimesChanged follows an edit that applies from since on. j has the schedule and the exclusions from before
// the edit. Removing last year's holidays from a calendar must not make the job overdue for the last of them.
func (j Job) DueTimesChanged(since time.Time, to *schedule.Schedule) (stateChanged bool) {
	if !j.Watched() || j.Def.DoneBy == "" {
		return false
	}
	w, settled := j.State.Watch, since
	if d, found := j.nextDoneBy(); found && d.due.Before(since) {
		settled = d.due.Add(-time.Second)
		if job.TimingOf(j.Schedule) != job.TimingOf(to) { // the new schedule may have a due time that has passed since
			j.excuse(run.Range{From: d.due.Add(time.Millisecond).UTC(), To: since.UTC()})
		}
	}
	// A jump ahead replaces a missed deadline. After its correction, the job must find that one again.
	if missed := w.FindOverdue(job.WhenNotDone); missed != nil && missed.Until.Before(settled) {
		return j.excuse(run.Range{From: missed.Until, To: settled.UTC()})
	}
	w.NothingOwed = instant.Latest(w.NothingOwed, settled).UTC()
	return true
}

// lastDueBefore returns the last due time in the day before by that is owed, or zero.
func (j Job) lastDueBefore(by time.Time) (last time.Time) {
	for _, back := range []time.Duration{time.Minute, time.Hour, 24 * time.Hour} {
		due, ok := j.Schedule.Next(by.Add(-back - 1))
		for n := 0; ok && due.Before(by) && n < maxLookedAt; n++ {
			if j.Exclusions.Reason(due) == "" && j.excusedThrough(due).IsZero() {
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

// notDone returns the condition that d will not be met, or was not.
func (j Job) notDone(d doneBy, now time.Time) Condition {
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
	return Condition{Notice: n, Key: KeyOf(d.by), Began: d.due}
}

// runFor returns the earliest unfinished run whose success would count for the due time, or nil.
func (j Job) runFor(due time.Time) (first *jobstate.Active) {
	for i := range j.State.Active {
		a := &j.State.Active[i]
		counts := j.State.Watches(a) && !a.IsChild() && !a.Due.Before(due)
		earlier := first == nil || a.Due.Before(first.Due)
		if counts && earlier {
			first = a
		}
	}
	return first
}

// waitingFor is like runFor, for runs that wait for their needs.
func (j Job) waitingFor(due time.Time) *jobstate.Waiting {
	return j.State.Links.FirstWaiting(func(w *jobstate.Waiting) bool { return !w.MadeByBackfill() && !w.Due.Before(due) })
}
