package shard

import (
	"cmp"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Some notices have no event as their cause, but the passing of time. The state
// of the job determines when they are due.

// nextNoticeAt returns when the next of these notices is due, or zero.
func (j *shardJob) nextNoticeAt() time.Time {
	if !j.watched() || j.st.Watch == nil {
		return time.Time{}
	}
	next := j.noSuccess().Until
	sooner := func(at time.Time, ok bool) {
		if ok && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	for i := range j.st.Deferred {
		if d := &j.st.Deferred[i]; dueTimeIsStart(d) {
			sooner(j.lateAt(d.AsActive()))
		}
	}
	for i := range j.st.Active {
		a := &j.st.Active[i]
		sooner(j.lateAt(a))
		sooner(j.longAt(a))
		sooner(failureNoticeAt(a))
	}
	for _, a := range j.st.HeldUp {
		sooner(j.lateAt(a))
	}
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
		if d := &j.st.Deferred[i]; dueTimeIsStart(d) {
			a := d.AsActive()
			s.notifyLate(j, a, nil, now)
			d.Late = a.Late
		}
	}
	for i := range j.st.Active {
		a := &j.st.Active[i]
		s.notifyLate(j, a, nil, now)
		if reached(failureNoticeAt(a)) {
			s.notifyFailedEarly(j, a, now)
		}
		if reached(j.longAt(a)) {
			a.Long = true
			s.write(j)
			n := noticeOf(a, &run.Event{State: a.State()})
			limit, _ := j.longest()
			part := j.st.WatchedPart(a, (*jobstate.Active).Running)
			n.Host, n.Since, n.Until = part.Host, part.Started.UTC(), part.Started.Add(limit).UTC()
			s.notify(j, job.WhenLong, string(a.ID)+" "+strconv.FormatInt(a.Fence, 10), n, now)
		}
	}
	for w, a := range j.st.HeldUp {
		s.notifyLate(j, a, w.Failure, now)
		w.Late = a.Late
	}
	if n := j.noSuccess(); reached(n.Until, !n.Until.IsZero()) {
		j.st.Watch.NoSuccess = n.Until
		s.write(j)
		s.notify(j, job.WhenNoSuccess, keyOf(n.Until), n, now)
	}
	if at, by, due, ok := j.notDoneAt(); reached(at, ok) {
		j.st.Watch.NotDone = by
		s.write(j)
		if !due.Equal(j.st.Holds.Skip) {
			s.notify(j, job.WhenNotDone, keyOf(by), j.notDone(by, due, now), now)
		}
	}
}

// notifyLate writes the notices for which a is late. failure is what holds it up, or nil.
func (s *Shard) notifyLate(j *shardJob, a *jobstate.Active, failure *run.Failure, now time.Time) {
	for at, ok := j.lateAt(a); ok && !now.Before(at); at, ok = j.lateAt(a) {
		after, _ := j.lateAfter(a.Late)
		a.Late = after
		part := j.st.WatchedPart(a, j.canBeLate)
		n := noticeOf(a, &run.Event{State: part.State(), Reason: string(part.Reason)})
		if n.Reason == run.ReasonNoWorker {
			n.Reason = member.WhyNoWorker(s.workers.TakingRuns(a.Cluster))
		}
		n.Host, n.Since, n.Failure = part.Host, part.PlannedStart().UTC(), failure
		s.notifyLateAfter(j, after, string(a.ID), n, now)
	}
}

// notifyLateAfter writes a notice for the rules with that late_after.
func (s *Shard) notifyLateAfter(j *shardJob, after time.Duration, key string, n run.Notice, now time.Time) {
	n.Until = n.Since.Add(after)
	s.notifyIf(j, job.WhenLate, key+" "+after.String(), n, now, func(rule int) bool {
		return cmp.Or(j.def.Notify[rule].LateAfter, job.DefaultLateAfter) == after
	})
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
func (j *shardJob) lateAt(a *jobstate.Active) (time.Time, bool) {
	if after, ok := j.lateAfter(a.Late); ok {
		if part := j.st.WatchedPart(a, j.canBeLate); part != nil {
			return part.PlannedStart().Add(after), true
		}
	}
	return time.Time{}, false
}

// canBeLate reports whether the notice "late" is for a run like a.
func (j *shardJob) canBeLate(a *jobstate.Active) bool {
	awaitsFirstStart := a.Attempt <= 1 && !a.HasStarted()
	paused := j.paused() && j.st.OriginOf(a).Rights().Pause != admission.Start
	askedFor := paused || a.Trigger == run.TriggerBackfill || a.Reason.Info().Lateness == run.NeverLate
	return awaitsFirstStart && !askedFor
}

// dueTimeIsStart reports whether d should have started at its due time: the schedule or a timer has made it.
func dueTimeIsStart(d *jobstate.Deferred) bool {
	return !d.Trigger.Manual() || admission.OriginOf(d.Trigger, d.Override.Timer(), nil) == admission.Timer
}

// longAt returns when a counts as unusually long.
func (j *shardJob) longAt(a *jobstate.Active) (time.Time, bool) {
	if !a.Long && a.Trigger != run.TriggerBackfill && j.def.NotifiesOn(job.WhenLong) {
		if part := j.st.WatchedPart(a, (*jobstate.Active).Running); part != nil {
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
	return j.st.LongAfter()
}

// noSuccess returns the next notice that the job, or one of its hosts, has been without a success for too
// long. It is due at its Until, which is zero if there is none.
func (j *shardJob) noSuccess() (n run.Notice) {
	w := j.st.Watch
	if j.def.ExpectSuccessWithin == 0 || j.paused() || !j.def.NotifiesOn(job.WhenNoSuccess) {
		return n
	}
	consider := func(host string, success time.Time) {
		at := instant.Latest(success, w.Since).Add(j.def.ExpectSuccessWithin).UTC()
		if at.After(w.NoSuccess) && (n.Until.IsZero() || at.Before(n.Until)) {
			n.Host, n.Since, n.Until = host, success, at
		}
	}
	consider("", w.Success)
	for i := 0; j.st.Roster != nil && i < len(j.st.Roster.Hosts); i++ {
		if h := &j.st.Roster.Hosts[i]; h.Removed.IsZero() && !h.LastSuccess.IsZero() {
			consider(h.Name, h.LastSuccess)
		}
	}
	return n
}

// notDoneAt returns the time from which it is certain that the job will not be
// done by its next done_by, by. due is the due time of the run that should have
// succeeded.
func (j *shardJob) notDoneAt() (at, by, due time.Time, ok bool) {
	if j.def.DoneBy == "" || j.paused() || !j.def.NotifiesOn(job.WhenNotDone) {
		return at, by, due, false
	}
	w := j.st.Watch
	by, due, ok = j.deadline(instant.Latest(instant.Latest(w.NotDone, w.Since), w.SuccessDue))
	if !ok {
		return at, by, due, false
	}
	a, waiting := j.runFor(due), j.waitingFor(due)
	switch last := by.Add(-j.st.MedianDuration()); {
	case a == nil && waiting != nil && (waiting.Failure != nil || waiting.Expected.At.After(last)):
		at = due // its needs will not be met in time
	case a == nil && waiting == nil && !due.After(j.st.Through) && !j.deferredFor(due):
		at = due // no run for this due time is left
	case a != nil && a.Phase == phase.Running && !a.Started.After(last):
		at = by
	case a != nil && a.Phase == phase.Running:
		at = instant.Latest(a.Started, due)
	default:
		at = instant.Latest(last, due)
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
			n.Expected = instant.Latest(w.Expected.At, now).Add(j.st.MedianDuration()).UTC()
		}
	}
	if a == nil {
		return n
	}
	begins := instant.Latest(a.NotBefore, now)
	if a.Phase == phase.Running {
		begins = a.Started
	}
	n.Run, n.Trigger, n.Attempt, n.State = a.ID, a.Trigger, a.Attempt, a.State()
	n.Expected = instant.Latest(begins.Add(j.st.MedianDuration()), now).UTC()
	return n
}

// runFor returns the unfinished run whose success would count for the due time.
func (j *shardJob) runFor(due time.Time) *jobstate.Active {
	for i := range j.st.Active {
		if a := &j.st.Active[i]; a.Trigger != run.TriggerBackfill && !a.IsChild() && !a.Due.Before(due) {
			return a
		}
	}
	return nil
}

// waitingFor is like runFor, for runs that wait for their needs.
func (j *shardJob) waitingFor(due time.Time) *jobstate.Waiting {
	return j.st.Links.FirstWaiting(func(w *jobstate.Waiting) bool { return !w.MadeByBackfill() && !w.Due.Before(due) })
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
