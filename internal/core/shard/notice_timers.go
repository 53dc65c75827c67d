package shard

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Some notices have no event as their cause, but the passing of time. The state
// of the job determines when they are due.

// nextNoticeAt returns when the next of these notices is due, or zero.
func (j *shardJob) nextNoticeAt() time.Time {
	if !j.watched() || j.st.Watch == nil {
		return time.Time{}
	}
	next := time.Time{}
	sooner := func(at time.Time, ok bool) {
		if ok && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	for i := range j.st.Deferred {
		if d := &j.st.Deferred[i]; !d.Trigger.Manual() {
			sooner(j.lateAt(d.waiting()))
		}
	}
	for i := range j.st.Active {
		a := &j.st.Active[i]
		sooner(j.lateAt(a))
		sooner(j.longAt(a))
		sooner(a.failureNoticeAt())
	}
	for _, a := range j.st.Links.heldUp {
		sooner(j.lateAt(a))
	}
	sooner(j.noSuccessAt())
	if at, _, _, ok := j.notDoneAt(); ok {
		sooner(at, ok)
	}
	return next
}

// notifyTimed writes the notices that are due.
func (s *Shard) notifyTimed(j *shardJob, now time.Time) {
	if !j.watched() || j.st.Watch == nil {
		return
	}
	reached := func(at time.Time, ok bool) bool { return ok && !now.Before(at) }
	for i := range j.st.Deferred {
		if d := &j.st.Deferred[i]; !d.Trigger.Manual() {
			a := d.waiting()
			s.notifyLate(j, a, nil, now)
			d.Late = a.Late
		}
	}
	for i := range j.st.Active {
		a := &j.st.Active[i]
		s.notifyLate(j, a, nil, now)
		if reached(a.failureNoticeAt()) {
			s.notifyFailedEarly(j, a, now)
		}
		if reached(j.longAt(a)) {
			a.Long = true
			s.write(j)
			n := noticeOf(a, &run.Event{State: a.State})
			limit, _ := j.longest()
			part := j.st.watchedPart(a, (*Active).running)
			n.Host, n.Since, n.Until = part.Host, part.Started.UTC(), part.Started.Add(limit).UTC()
			s.notify(j, job.WhenLong, string(a.ID)+" "+strconv.FormatInt(a.Fence, 10), n, now)
		}
	}
	for w, a := range j.st.Links.heldUp {
		s.notifyLate(j, a, w.Failure, now)
		w.Late = a.Late
	}
	if at, ok := j.noSuccessAt(); reached(at, ok) {
		j.st.Watch.NoSuccess = at.UTC()
		s.write(j)
		n := run.Notice{Since: j.st.Watch.Success, Until: at.UTC()}
		s.notify(j, job.WhenNoSuccess, keyOf(at), n, now)
	}
	if at, by, due, ok := j.notDoneAt(); reached(at, ok) {
		j.st.Watch.NotDone = by
		s.write(j)
		s.notify(j, job.WhenNotDone, keyOf(by), j.notDone(by, due, now), now)
	}
}

// notifyLate writes the notices for which a is late. failure is what holds it up, or nil.
func (s *Shard) notifyLate(j *shardJob, a *Active, failure *run.Failure, now time.Time) {
	for at, ok := j.lateAt(a); ok && !now.Before(at); at, ok = j.lateAt(a) {
		after, _ := j.lateAfter(a.Late)
		a.Late = after
		part := j.st.watchedPart(a, j.canBeLate)
		n := noticeOf(a, &run.Event{State: part.State, Reason: part.Waits})
		n.Host, n.Since, n.Failure = part.Host, part.time().UTC(), failure
		n.Until = n.Since.Add(after)
		s.notifyIf(j, job.WhenLate, string(a.ID)+" "+after.String(), n, now, func(rule int) bool {
			return cmp.Or(j.def.Notify[rule].LateAfter, job.DefaultLateAfter) == after
		})
	}
}

// waiting returns the run of a due time that waits for the runs before it.
func (d *Deferred) waiting() *Active {
	return &Active{
		ID: d.ID, Due: d.Due, NotBefore: d.Due, Trigger: d.Trigger, Attempt: 1,
		State: run.StateWaiting, Waits: run.ReasonOverlap, Late: d.Late,
	}
}

// heldUp yields the waiting due times that can be late, each also as a run. One that is blocked counts
// from its due time, and one that waits for its turn from when its needs were met. l may be nil.
func (l *Links) heldUp(yield func(*Waiting, *Active) bool) {
	for i := 0; l != nil && i < len(l.Waiting); i++ {
		w := &l.Waiting[i]
		if w.Trigger.Manual() || w.Met.IsZero() && !w.Blocked() {
			continue
		}
		a := (&Deferred{ID: w.ID, Due: w.Due, Trigger: w.Trigger, Late: w.Late}).waiting()
		if a.NotBefore = latest(w.Due, w.Met); w.Blocked() {
			a.Waits = run.ReasonNeeds
		}
		if !yield(w, a) {
			return
		}
	}
}

// notifiesOn reports whether the job has a notice for the occasion.
func (j *shardJob) notifiesOn(when job.When) bool {
	for i := range j.def.Notify {
		if slices.Contains(j.def.Notify[i].When, when) {
			return true
		}
	}
	return false
}

// lateAfter returns the shortest delay that is longer than the given one and
// counts as late according to a rule.
func (j *shardJob) lateAfter(longer time.Duration) (after time.Duration, ok bool) {
	for i := range j.def.Notify {
		rule := &j.def.Notify[i]
		wait := cmp.Or(rule.LateAfter, job.DefaultLateAfter)
		for _, w := range rule.When {
			if w == job.WhenLate && wait > longer && (!ok || wait < after) {
				after, ok = wait, true
			}
		}
	}
	return after, ok
}

// lateAt returns when a counts as late, if it has not started.
func (j *shardJob) lateAt(a *Active) (time.Time, bool) {
	if after, ok := j.lateAfter(a.Late); ok {
		if part := j.st.watchedPart(a, j.canBeLate); part != nil {
			return part.time().Add(after), true
		}
	}
	return time.Time{}, false
}

func (j *shardJob) canBeLate(a *Active) bool {
	return a.Attempt <= 1 && a.Trigger != run.TriggerBackfill && !a.begun() && !j.pauses(a) && a.Waits != run.ReasonMaxParallel
}

func (a *Active) running() bool { return a.State == run.StateStarted && !a.Started.IsZero() }

// time returns the planned start of a. For a due time that was requested again,
// this is not the due time, which has long passed.
func (a *Active) time() time.Time {
	if a.Trigger.Manual() {
		return latest(a.NotBefore, a.Staged)
	}
	return a.NotBefore
}

// longAt returns when a counts as unusually long.
func (j *shardJob) longAt(a *Active) (time.Time, bool) {
	if !a.Long && a.Trigger != run.TriggerBackfill && j.notifiesOn(job.WhenLong) {
		if part := j.st.watchedPart(a, (*Active).running); part != nil {
			limit, ok := j.longest()
			return part.Started.Add(limit), ok
		}
	}
	return time.Time{}, false
}

// longest returns after how long a run of j counts as long, and false if that is not known.
func (j *shardJob) longest() (time.Duration, bool) {
	if j.def.ExpectedDuration > 0 {
		return j.def.ExpectedDuration, true
	}
	return j.st.longest()
}

// noSuccessAt returns when the job has been without a success for too long.
func (j *shardJob) noSuccessAt() (time.Time, bool) {
	w := j.st.Watch
	if j.def.ExpectSuccessWithin == 0 || j.paused() || !j.notifiesOn(job.WhenNoSuccess) {
		return time.Time{}, false
	}
	at := latest(w.Success, w.Since).Add(j.def.ExpectSuccessWithin)
	return at, at.After(w.NoSuccess)
}

// notDoneAt returns the time from which it is certain that the job will not be
// done by its next done_by, by. due is the due time of the run that should have
// succeeded.
func (j *shardJob) notDoneAt() (at, by, due time.Time, ok bool) {
	if j.def.DoneBy == "" || j.paused() || !j.notifiesOn(job.WhenNotDone) {
		return at, by, due, false
	}
	w := j.st.Watch
	by, due, ok = j.deadline(latest(latest(w.NotDone, w.Since), w.SuccessDue))
	if !ok {
		return at, by, due, false
	}
	a, waiting := j.runFor(due), j.waitingFor(due)
	switch last := by.Add(-j.st.typical()); {
	case a == nil && waiting != nil && (waiting.Failure != nil || waiting.Expected.At.After(last)):
		at = due // its needs will not be met in time
	case a == nil && waiting == nil && !due.After(j.st.Through) && !j.deferredFor(due):
		at = due // no run for this due time is left
	case a != nil && a.State == run.StateStarted && !a.Started.After(last):
		at = by
	case a != nil && a.State == run.StateStarted:
		at = latest(a.Started, due)
	default:
		at = latest(last, due)
	}
	return at, by, due, true
}

// notDone returns the notice about a missed done_by.
func (j *shardJob) notDone(by, due, now time.Time) run.Notice {
	n := run.Notice{Due: due.UTC(), Since: j.st.Watch.Success, Until: by}
	a := j.runFor(due)
	if w := j.waitingFor(due); a == nil && w != nil {
		n.Run, n.Trigger, n.State, n.Reason, n.Failure = w.ID, w.Trigger, run.StateWaiting, run.ReasonNeeds, w.Failure
		if w.Failure == nil {
			n.Expected = latest(w.Expected.At, now).Add(j.st.typical()).UTC()
		}
	}
	if a == nil {
		return n
	}
	begins := latest(a.NotBefore, now)
	if a.State == run.StateStarted {
		begins = a.Started
	}
	n.Run, n.Trigger, n.Attempt, n.State = a.ID, a.Trigger, a.Attempt, a.State
	n.Expected = latest(begins.Add(j.st.typical()), now).UTC()
	return n
}

// runFor returns the unfinished run whose success would count for the due time.
func (j *shardJob) runFor(due time.Time) *Active {
	for i := range j.st.Active {
		if a := &j.st.Active[i]; a.Trigger != run.TriggerBackfill && !a.IsChild() && !a.Due.Before(due) {
			return a
		}
	}
	return nil
}

// waitingFor is like runFor, for runs that wait for their needs.
func (j *shardJob) waitingFor(due time.Time) *Waiting {
	return j.st.Links.firstWaiting(func(w *Waiting) bool { return !w.backfills() && !w.Due.Before(due) })
}

// deferredFor reports whether the due time, or a later one, waits for an
// earlier run.
func (j *shardJob) deferredFor(due time.Time) bool {
	for i := range j.st.Deferred {
		if !j.st.Deferred[i].Due.Before(due) {
			return true
		}
	}
	return false
}
