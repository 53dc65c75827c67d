package notice

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Succeeded is called when run a succeeds with the event ev. before is the Watch from before the state has counted it.
func (j Job) Succeeded(a *jobstate.Active, ev *run.Event, before *jobstate.Watch, now time.Time) Result {
	s := j.sender(now)
	if !j.Watched() || a.IsChild() {
		return s.Result
	}
	success := health.AboutEnd(job.WhenSucceeded, a, ev)
	success.State = run.StateSucceeded
	ended := before.Open
	s.StateChanged = len(before.Overdue) > 0 // servers copy that from the state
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

// sendMissedHosts follows a success on only some hosts. A drain is on purpose, so its first due time is enough.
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

// outlastsMissedHosts reports whether an incident stays open after a success that has missed hosts. Those do
// that a host causes when it is down.
func (j Job) outlastsMissedHosts(kind job.When) bool {
	if kind == job.WhenFailing {
		return j.State.Roster.Any(func(h jobstate.Host) bool { return h.Failed })
	}
	return kind != job.WhenSkipped && kind != job.WhenNotDone
}

// Failed follows a run that was given up, and that the state has counted as a failure of the job.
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

// sendFailure sends the event failed, and then the condition failing.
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

// Began follows an event that starts the condition c.
func (j Job) Began(c health.Condition, now time.Time) Result {
	s := j.sender(now)
	if j.Watched() {
		c.New = true
		s.send(c)
	}
	return s.Result
}

// Printed follows the end of an attempt, and sends its output if it has any.
func (j Job) Printed(a *jobstate.Active, outcome *run.Outcome, now time.Time) Result {
	s := j.sender(now)
	if j.Watched() && outcome.OutputBytes > 0 && j.State.Watches(a) {
		o := health.AboutRun(job.WhenOutput, a, outcome.State)
		o.Outcome, o.Host, o.Key = outcome, a.Host, a.Key().String()
		o.New = true
		s.send(o)
	}
	return s.Result
}

// Skipped follows due times that did not run. The state has counted them.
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

// sendUnknownWork tells the targets once of what was given up because its events have expired.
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

// MaxSkippedAtOnce is how many missed due times one event has at most. Further events follow.
const MaxSkippedAtOnce = run.MaxMissedCount

// sendMissed sends the notice about missed due times. A run that was staged before an outage is found
// missed only when its worker is found gone, and the job may have caught up by then. Such a notice must
// not leave an incident open. It is left out if the outage has had one, and else resolved at once.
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

func missedInOutage(n *run.Notice) bool {
	reason := run.Reason(n.Reason)
	return reason.Is(run.ReasonMissed, run.ReasonStartDeadline) || reason.IsObstacle()
}
