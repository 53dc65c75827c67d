package notice

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Succeeded handles the success of run a, which ev reports. It sends the notice succeeded, and resolves the incidents
// that the success ends. The state must have counted the success already. That clears the open incidents, so before is
// a copy of the Watch from before then.
func (j Job) Succeeded(a *jobstate.Active, ev *run.Event, before *jobstate.Watch, now time.Time) Result {
	s := j.sender(now)
	if j.State.Links != nil && !a.IsChild() && !health.Failing(j.State) {
		s.forgetWhoWasTold()
	}
	if !j.Watched() || a.IsChild() {
		return s.Result
	}
	success := health.AboutEnd(job.WhenSucceeded, a, ev)
	success.State = run.StateSucceeded
	ended := before.Open
	s.StateChanged = s.StateChanged || len(before.Overdue) > 0 // servers copy that from the state
	if j.State.Watches(a) {
		s.send(success)
	}
	if problemRemains := len(j.State.Watch.Open) > 0; problemRemains { // a repeats an earlier due time
		return s.Result
	}

	missedHosts := a.FanOut != nil && ev.Reason != "" && j.State.Watches(a)
	lasts := func(open jobstate.Incident) bool {
		if open.When == job.WhenStalled {
			return j.HasHungRun(a.ID, now)
		}
		return missedHosts && j.outlastsMissedHosts(open.When)
	}
	if slices.ContainsFunc(ended, lasts) {
		j.State.Watch.Open = slices.DeleteFunc(slices.Clone(ended), func(open jobstate.Incident) bool { return !lasts(open) })
		ended, s.StateChanged = slices.DeleteFunc(ended, lasts), true
	}
	success.Count = before.Failures
	if j.Pause() == health.PausedByFailures { // a run by hand does not end that, and its targets must not think so
		success.Reason = run.ReasonPaused
	}
	s.resolve(ended, success)
	if missedHosts && !a.Trigger.Manual() {
		s.sendMissedHosts(a, ev)
	}
	return s.Result
}

// sendMissedHosts sends the notice missed for a run with `each` that has succeeded, but has not run on all of its hosts.
// If all the missed hosts are drained, somebody chose that, so only the first such due time is reported.
func (s *sender) sendMissedHosts(a *jobstate.Active, ev *run.Event) {
	o, missed := health.AboutEnd(job.WhenMissed, a, ev), &a.FanOut.Results.Missed
	o.Key = health.KeyOf(a.Due)
	notDrained := func(host string) bool { return !s.Workers.Drained(host) }
	if missed.Count == 0 || missed.Count > len(missed.Names) || slices.ContainsFunc(missed.Names, notDrained) {
		s.send(o)
		return
	}
	o.Reason += " (drained)"
	o.Continues = true
	s.send(o)
}

// outlastsMissedHosts reports whether an incident of this kind stays open after a run with `each` has succeeded on only
// some of its hosts. It does if a host that is down can be the cause. The incident failing stays open while the job has
// a host on which it last failed.
func (j Job) outlastsMissedHosts(kind job.When) bool {
	if kind == job.WhenFailing {
		return j.State.Roster.Any(func(h jobstate.Host) bool { return h.Failed })
	}
	return kind != job.WhenSkipped && kind != job.WhenNotDone
}

// Failed sends the notices for run a, which has failed and will not be retried. The state must have counted the failure
// already.
func (j Job) Failed(a *jobstate.Active, ev *run.Event, now time.Time) Result {
	s := j.sender(now)
	if !j.Watched() {
		return s.Result
	}
	c := j.Failure(a, ev, j.State.Watch.Failures)
	if sentEarly := a.FanOut != nil && a.FanOut.Notified; sentEarly {
		// Another run may have resolved the incident since, or raised the count.
		c.Key += " ended"
		c.Continues = true
	}
	s.sendFailure(c)
	return s.Result
}

// sendFailure sends the notice failed, which is about one run, and then the notice failing, which is about failures in
// a row. While the job is muted, it also stores the cause for the notice at the end of the mute.
func (s *sender) sendFailure(failing health.Condition) {
	w := s.State.Watch
	if s.muted() {
		w.MutedFailure = &jobstate.MutedFailure{Run: failing.Run, Reason: failing.Reason, Outcome: failing.Outcome.WithoutOutput()}
	}
	s.StateChanged = s.StateChanged || s.muted() || w.Unmuted
	w.Unmuted = false
	failed := failing
	failed.When = job.WhenFailed
	s.send(failed)
	s.send(failing)
}

// Began sends the notice about a condition that an event has just started, such as a pause after failures.
func (j Job) Began(c health.Condition, now time.Time) Result {
	s := j.sender(now)
	if j.Watched() {
		c.New = true
		s.send(c)
	}
	return s.Result
}

// Printed sends the notice output for an attempt that has ended, if it has printed anything.
func (j Job) Printed(a *jobstate.Active, outcome *run.Outcome, now time.Time) Result {
	s := j.sender(now)
	if j.Watched() && outcome.OutputBytes > 0 && j.State.Watches(a) {
		o := health.AboutRun(job.WhenOutput, a, outcome.State)
		o.Outcome, o.Host, o.Key = outcome.WithoutPrintedError(), a.Host, a.Key().String()
		o.New = true
		s.send(o)
	}
	return s.Result
}

// Skipped sends the notice missed or skipped for the due times that ev has skipped, unless the skip was intended. The
// state must have counted them already.
func (j Job) Skipped(ev *run.Event, now time.Time) Result {
	s := j.sender(now)
	if !j.Watched() || ev.Trigger.Manual() {
		return s.Result
	}
	switch c := j.AboutSkip(ev); {
	case run.Reason(ev.Reason).Is(run.ReasonUpstreamSkipped, run.ReasonNeedsFull):
		// One pause or outage of a dependency loses many due times. The first one is enough.
		c.When, c.Continues = job.WhenMissed, true
		if run.LostToNeeds(ev.Reason, ev.Need) {
			s.send(c)
		}
	case c.When == job.WhenMissed && j.State.Obstacle().Deliberate: // so does a long hold
		c.Continues = true
		s.send(c)
	case c.When == job.WhenMissed:
		s.sendMissed(c)
	case c.When == job.WhenSkipped:
		s.send(c)
	}
	return s.Result
}

// sendUnknownWork tells the targets, once, of the runs and due times whose results are unknown because Kafka has
// deleted their events.
func (s *sender) sendUnknownWork() {
	w := s.State.Watch
	if w.Unknown == nil {
		return
	}
	for _, c := range s.AboutUnknownWork(w.Unknown, MaxSkippedAtOnce) {
		s.send(c)
	}
	w.Unknown, s.StateChanged = nil, true
}

// MaxSkippedAtOnce is the most missed due times that one event covers. A longer outage takes several events.
const MaxSkippedAtOnce = run.MaxMissedCount

// sendMissed sends the notice about missed due times.
//
// A run that was staged before an outage only counts as missed once its worker counts as gone, and a later due time may
// have succeeded by then. The notice must not leave an incident open in that case. It is left out if the outage was
// already reported, and otherwise resolved at once.
func (s *sender) sendMissed(o health.Condition) {
	w := s.State.Watch
	caughtUp := missedInOutage(&o.Notice) && o.Count == 1 && w.SuccessDue.After(o.Due) && len(w.Open) == 0
	if caughtUp && s.ReportedMissed.After(o.Due) {
		return
	}
	o.Continues = o.Count >= MaxSkippedAtOnce // a clock that jumps by years would send hundreds
	s.send(o)
	if caughtUp {
		success := run.Notice{Due: w.SuccessDue, State: run.StateSucceeded, Count: w.Failures}
		s.resolve(w.Open, health.Condition{Notice: success, Key: "after " + health.KeyOf(o.Due)})
		w.Open = nil
	}
}

// ReportsOutage reports whether n tells a target of due times that were missed in an outage. See Job.ReportedMissed.
func ReportsOutage(n *run.Notice) bool {
	return n.When == job.WhenMissed && missedInOutage(n) && len(n.To) > 0
}

// missedInOutage reports whether the due times of n were missed because nothing could start them in time, as when no
// scheduler or no worker was running.
func missedInOutage(n *run.Notice) bool {
	reason := run.Reason(n.Reason)
	return reason.Is(run.ReasonMissed, run.ReasonStartDeadline) || reason.IsObstacle()
}
