package notice

import (
	"fmt"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// NextAt returns when Advance next has something to send, or zero.
func (j Job) NextAt(now time.Time) (next time.Time) {
	if !j.watched() {
		return next
	}
	consider := func(at time.Time) {
		if !at.IsZero() && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	for w := range j.waiters {
		consider(j.nextLateAt(w))
	}
	for i := range j.State.Active {
		a := &j.State.Active[i]
		consider(j.earlyFailureAt(a))
		consider(j.nextLongAt(a))
	}
	consider(j.nextNoSuccess().Until)
	consider(j.nextNotDone().certainAt)
	for i := range j.State.Watch.Held {
		consider(j.heldUntil(&j.State.Watch.Held[i], now))
	}
	return next
}

// Advance sends the notices whose cause is that time has passed.
func (j Job) Advance(now time.Time) Result {
	s := j.sender(now)
	if !j.watched() {
		return s.Result
	}
	for w := range j.waiters {
		s.sendLate(w)
	}
	for i := range j.State.Active {
		a := &j.State.Active[i]
		if s.reached(j.earlyFailureAt(a)) {
			s.sendEarlyFailure(a)
		}
		if s.reached(j.nextLongAt(a)) {
			long, _ := j.long(a)
			a.Long, s.StateChanged = true, true
			s.sendOncePerRun(long, a)
		}
	}
	if o := j.nextNoSuccess(); s.reached(o.Until) {
		j.State.Watch.NoSuccess, s.StateChanged = o.Until, true
		o.key = keyOf(o.Until)
		s.send(o)
	}
	if d := j.nextNotDone(); s.reached(d.certainAt) {
		j.State.Watch.NotDone, s.StateChanged = d.by, true
		if !j.skips(d) {
			s.send(j.notDone(d, now))
		}
	}
	s.sendHeld()
	return s.Result
}

func (s *sender) reached(at time.Time) bool { return !at.IsZero() && !s.now.Before(at) }

// failureWait is how long the notice of a failure waits for the other hosts, which may hang or be down for days.
const failureWait = 5 * time.Minute

// earlyFailureAt returns when that time is over for a, or zero.
func (j Job) earlyFailureAt(a *jobstate.Active) time.Time {
	f := a.FanOut
	waitsForHosts := f != nil && !f.FailedAt.IsZero() && !f.Notified && f.Left > 0
	if !waitsForHosts || a.Cancel != "" || !j.State.Watches(a) {
		return time.Time{}
	}
	return f.FailedAt.Add(failureWait)
}

// sendEarlyFailure sends the notices that the parent a would get at its end.
func (s *sender) sendEarlyFailure(a *jobstate.Active) {
	f := *a.FanOut
	end := run.Event{
		State:   run.StateDead,
		Reason:  run.Detailed(run.ReasonHostsFailed, fmt.Sprintf("%s; not yet ended on %d more", &f.Results, f.Left)),
		Outcome: &run.Outcome{State: run.StateFailed, ExitCode: run.NoExitCode, Status: f.Status(), StderrLine: f.Cause},
	}
	s.sendFailure(a, &end, s.State.Watch.Failures+1)
	f.Notified = true
	a.FanOut, s.StateChanged = &f, true
}

// nextLongAt returns when a will be reported as long, or zero.
func (j Job) nextLongAt(a *jobstate.Active) time.Time {
	if a.Long {
		return time.Time{}
	}
	_, limit := j.longLimit(a)
	return limit
}

// longLimit returns the running part of a and when it counts as long. The time is zero if it cannot.
func (j Job) longLimit(a *jobstate.Active) (part *jobstate.Active, limit time.Time) {
	if !j.State.Watches(a) || !j.Def.NotifiesOn(job.WhenLong) {
		return nil, limit
	}
	part = j.State.WatchedPart(a, (*jobstate.Active).Running)
	if part == nil {
		return nil, limit
	}
	if j.Def.ExpectedDuration > 0 {
		return part, part.Started.Add(j.Def.ExpectedDuration)
	}
	if usual, known := j.State.LongAfter(); known {
		return part, part.Started.Add(usual)
	}
	return nil, limit
}

// long returns the occasion that a takes long, which arises at its Until.
func (j Job) long(a *jobstate.Active) (o occasion, ok bool) {
	part, limit := j.longLimit(a)
	if limit.IsZero() {
		return o, false
	}
	o = aboutRun(job.WhenLong, a, a.State())
	o.Host, o.Since, o.Until = part.Host, part.Started.UTC(), limit.UTC()
	o.key += " " + strconv.FormatInt(a.Fence, 10)
	return o, true
}

// successDeadlines yields for the job, and for each host that has not succeeded at its last run, when it will
// have been without a success for too long. That is the notice's Until.
func (j Job) successDeadlines(yield func(run.Notice) bool) {
	within := j.Def.ExpectSuccessWithin
	if within == 0 || j.Pause() == PausedOnRequest || !j.Def.NotifiesOn(job.WhenNoSuccess) {
		return
	}
	w := j.State.Watch
	deadline := func(host string, success time.Time) run.Notice {
		until := instant.Latest(success, w.Since).Add(within).UTC()
		return run.Notice{When: job.WhenNoSuccess, Host: host, Since: success, Until: until}
	}
	if !yield(deadline("", w.Success)) || j.State.Roster == nil {
		return
	}
	for i := range j.State.Roster.Hosts {
		h := &j.State.Roster.Hosts[i]
		behind := h.Removed.IsZero() && !h.LastSuccess.IsZero()
		if behind && !yield(deadline(h.Name, h.LastSuccess)) {
			return
		}
	}
}

// nextNoSuccess returns the first of those deadlines that has had no notice. Its Until is zero if there is none.
func (j Job) nextNoSuccess() (next occasion) {
	for n := range j.successDeadlines {
		sooner := next.Until.IsZero() || n.Until.Before(next.Until)
		if sooner && n.Until.After(j.State.Watch.NoSuccess) {
			next.Notice = n
		}
	}
	return next
}

func (j Job) noSuccessConditions() (all []condition) {
	for n := range j.successDeadlines {
		if !n.Until.After(j.State.Watch.NoSuccess) {
			all = append(all, condition{occasion: occasion{Notice: n, key: keyOf(n.Until)}, began: n.Until})
		}
	}
	return all
}
