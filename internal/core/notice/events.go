package notice

import (
	"slices"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Succeeded follows the success of a, whose end is ev. before is the Watch from before the state has counted it.
func (j Job) Succeeded(a *jobstate.Active, ev *run.Event, before *jobstate.Watch, now time.Time) Result {
	s := j.sender(now)
	if !j.watched() || a.IsChild() {
		return s.Result
	}
	success := aboutEnd(job.WhenSucceeded, a, ev)
	success.State = run.StateSucceeded
	ended := before.Open
	if !j.State.Watches(a) {
		if madeUpForFailure := len(j.State.Watch.Open) == 0; !madeUpForFailure {
			return s.Result
		}
	} else {
		s.send(success)
	}

	missedHosts := a.FanOut != nil && ev.Reason != "" && j.State.Watches(a)
	if missedHosts {
		lasts := func(open jobstate.Incident) bool { return j.outlastsMissedHosts(open.When) }
		j.State.Watch.Open = slices.DeleteFunc(slices.Clone(ended), func(open jobstate.Incident) bool { return !lasts(open) })
		ended = slices.DeleteFunc(ended, lasts)
	}
	success.Count = before.Failures
	if j.Pause() == PausedByFailures { // a run by hand does not end that, and its targets must not think so
		success.Reason = run.ReasonPaused
	}
	s.resolve(ended, success)
	if missedHosts && !a.Trigger.Manual() {
		s.sendMissedHosts(a, ev)
	}
	return s.Result
}

// sendMissedHosts follows a success on only some hosts. A drain is on purpose, so its first due time is enough.
func (s *sender) sendMissedHosts(a *jobstate.Active, ev *run.Event) {
	o, missed := aboutEnd(job.WhenMissed, a, ev), &a.FanOut.Results.Missed
	o.key = keyOf(a.Due)
	notDrained := func(host string) bool { return !s.Workers.Drained(host) }
	if missed.Count == 0 || missed.Count > len(missed.Names) || slices.ContainsFunc(missed.Names, notDrained) {
		s.send(o)
		return
	}
	o.Reason += " (drained)"
	s.sendIf(o, func(rule int) bool { return s.isFirstFor(o.When, s.Def.Notify[rule].To) })
}

// outlastsMissedHosts reports whether an incident stays open after a success that has missed hosts. Those do
// that a host causes when it is down or hangs.
func (j Job) outlastsMissedHosts(kind job.When) bool {
	if kind == job.WhenFailing {
		return j.State.Roster.Any(func(h jobstate.Host) bool { return h.Failed })
	}
	return kind != job.WhenSkipped && kind != job.WhenNotDone
}

// Failed follows a run that was given up, and that the state has counted as a failure of the job.
func (j Job) Failed(a *jobstate.Active, ev *run.Event, now time.Time) Result {
	s := j.sender(now)
	if !j.watched() {
		return s.Result
	}
	failures := j.State.Watch.Failures
	if sentEarly := a.FanOut != nil && a.FanOut.Notified; !sentEarly {
		s.sendFailure(a, ev, failures)
		return s.Result
	}
	// Another run may have resolved the incident since, or raised the count.
	for _, when := range []job.When{job.WhenFailed, job.WhenFailing} {
		o := j.failure(when, a, ev, failures)
		o.key += " ended"
		s.sendIf(o, func(rule int) bool { return s.isFirstFor(when, j.Def.Notify[rule].To) })
	}
	return s.Result
}

// sendFailure sends the notices about a run that is the last of so many failures in a row.
func (s *sender) sendFailure(a *jobstate.Active, ev *run.Event, failures int) {
	if s.mutedAt(s.now) {
		s.State.Watch.MutedFailure = &jobstate.MutedFailure{Run: a.ID, Reason: ev.Reason, Outcome: ev.Outcome.WithoutOutput()}
		s.StateChanged = true
	}
	s.send(s.failure(job.WhenFailed, a, ev, failures))

	o := s.failure(job.WhenFailing, a, ev, failures)
	failedOnNewHost := a.FanOut != nil && a.FanOut.NewFailure
	s.sendIf(o, func(rule int) bool {
		return failures == s.Def.Notify[rule].FailuresInARow() || failedOnNewHost || s.owes(rule, o.When)
	})
	s.sendToUntold(o)
}

func (j Job) failure(when job.When, a *jobstate.Active, ev *run.Event, failures int) occasion {
	o := aboutEnd(when, a, ev)
	o.Count, o.HoldsUp = failures, j.heldUpByFailure()
	return o
}

// heldUpByFailure returns the dependants that wait if a run of j fails.
func (j Job) heldUpByFailure() (names []string) {
	links := j.State.Links
	if links == nil {
		return nil
	}
	for i := range links.Dependants {
		if d := &links.Dependants[i]; d.Need.Result() == job.OnSuccess && d.Job != j.State.Job {
			names = append(names, d.Job)
		}
	}
	slices.Sort(names)
	return names
}

// TargetsOfNextFailure returns the targets that will be told if a run of j fails. Its dependants send their own
// notices to all others.
func (j Job) TargetsOfNextFailure(trigger run.Trigger, now time.Time) []string {
	if !j.watched() || trigger == run.TriggerBackfill || j.mutedAt(now) {
		return nil
	}
	targets := j.targetsOf(&occasion{likeFailures: j.State.Watch.Failures + 1})
	return targets[:min(len(targets), jobstate.MaxTold)]
}

// PausedByFailures follows the pause of pause_after_failures. outcome is that of the last failure,
// and was the pause that it replaces.
func (j Job) PausedByFailures(outcome *run.Outcome, was Pause, now time.Time) Result {
	s := j.sender(now)
	s.adjustCounts(j.Def, was)
	o := j.paused()
	o.Outcome = outcome // it may be the only notice that a target gets
	o.To = j.targetsOf(&o)
	s.raise(o)
	return s.Result
}

// Printed follows the end of an attempt, and sends its output if it has any.
func (j Job) Printed(a *jobstate.Active, outcome *run.Outcome, now time.Time) Result {
	s := j.sender(now)
	if j.watched() && outcome.OutputBytes > 0 && j.State.Watches(a) {
		o := aboutRun(job.WhenOutput, a, outcome.State)
		o.Outcome, o.Host, o.key = outcome, a.Host, a.Key().String()
		s.send(o)
	}
	return s.Result
}

// Unknown follows when the host of a has become silent. It is sent once for the job, and for each permit of a lock.
func (j Job) Unknown(a *jobstate.Active, now time.Time) Result {
	s := j.sender(now)
	if !j.watched() || !j.State.Watches(a) {
		return s.Result
	}
	o := j.unknown(a)
	o.To = j.targetsOf(&o)
	if a.Permit != nil || s.isFirstFor(o.When, o.To) {
		s.raise(o)
	}
	return s.Result
}

// Skipped follows due times that did not run. The state has counted them.
func (j Job) Skipped(ev *run.Event, now time.Time) Result {
	s := j.sender(now)
	if !j.watched() || ev.Trigger.Manual() {
		return s.Result
	}
	o := occasion{key: keyOf(ev.Due), Notice: run.Notice{
		When: jobstate.OccasionOfSkip(ev.Reason), Run: ev.Run, Due: ev.Due, Trigger: ev.Trigger, State: ev.State, Reason: ev.Reason, Count: max(ev.Count, 1),
	}}
	if ev.Need != nil {
		o.Failure = ev.Need.Failure
	}
	switch {
	case run.Reason(ev.Reason).Is(run.ReasonUpstreamSkipped, run.ReasonNeedsFull):
		// One pause or outage of a dependency loses many due times. The first one is enough.
		o.When = job.WhenMissed
		if run.LostToNeeds(ev.Reason, ev.Need) {
			s.sendIf(o, func(rule int) bool { return s.isFirstFor(o.When, j.Def.Notify[rule].To) })
		}
	case o.When == job.WhenMissed:
		s.sendMissed(o)
	case o.When == job.WhenSkipped:
		s.sendSkips(o)
	}
	return s.Result
}

// sendSkips sends the notices about due times that were skipped because of earlier runs.
func (s *sender) sendSkips(o occasion) {
	w := s.State.Watch
	before := w.Skips - o.Count
	o.Count, o.Since = w.Skips, w.SkipsFrom
	o.key = keyOf(w.SkipsFrom) + " " + strconv.Itoa(w.Skips)
	s.sendIf(o, func(rule int) bool { return before < skipsInARow(&s.Def.Notify[rule]) || s.owes(rule, o.When) })

	o.key = keyOf(w.SkipsFrom)
	s.sendToUntold(o)
}

// sendMissed sends the notice about missed due times. A run that was staged before an outage is found
// missed only when its worker is found gone, and the job may have caught up by then. Such a notice must
// not leave an incident open. It is left out if the outage has had one, and else resolved at once.
func (s *sender) sendMissed(o occasion) {
	w := s.State.Watch
	caughtUp := missedInOutage(&o.Notice) && o.Count == 1 && w.SuccessDue.After(o.Due) && len(w.Open) == 0
	if caughtUp && s.ReportedMissed.After(o.Due) {
		return
	}
	s.send(o)
	if caughtUp {
		success := run.Notice{Due: w.SuccessDue, State: run.StateSucceeded, Count: w.Failures}
		s.resolve(w.Open, occasion{Notice: success, key: "after " + keyOf(o.Due)})
		w.Open = nil
	}
}

// ReportsOutage reports whether n tells a target of due times that were missed in an outage. See Job.ReportedMissed.
func ReportsOutage(n *run.Notice) bool {
	return n.When == job.WhenMissed && missedInOutage(n) && len(n.To) > 0
}

func missedInOutage(n *run.Notice) bool {
	reason := run.Reason(n.Reason)
	return reason.Is(run.ReasonMissed, run.ReasonStartDeadline) || reason.LacksWorker()
}
