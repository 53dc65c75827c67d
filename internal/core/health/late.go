package health

import (
	"iter"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// A waiter is a run that should have started, or should do so soon.
type waiter struct {
	run *jobstate.Active
	// part is the run itself, or the child that has waited longest.
	part *jobstate.Active
	// failure is the failed dependency that holds it up, or nil.
	failure *run.Failure
	// reported is the late_after of its last notice, wherever the state has the run.
	reported *time.Duration
}

// waiters yields the runs that a rule can report as late.
func (j Job) waiters(yield func(waiter) bool) {
	if !j.Def.NotifiesOn(job.WhenLate) {
		return
	}
	offer := func(a *jobstate.Active, failure *run.Failure, reported *time.Duration) (more bool) {
		part := j.State.WatchedPart(a, j.canBeLate)
		return part == nil || yield(waiter{run: a, part: part, failure: failure, reported: reported})
	}
	for i := range j.State.Deferred {
		if d := &j.State.Deferred[i]; dueTimeIsStart(d) && !offer(d.AsActive(), nil, &d.Late) {
			return
		}
	}
	for i := range j.State.Active {
		if a := &j.State.Active[i]; !offer(a, nil, &a.Late) {
			return
		}
	}
	for w, a := range j.State.Delayed {
		if !offer(a, w.Failure, &w.Late) {
			return
		}
	}
}

// canBeLate reports whether the notice "late" is for a run like a.
func (j Job) canBeLate(a *jobstate.Active) bool {
	awaitsFirstStart := a.Attempt <= 1 && !a.HasStarted()
	paused := j.Pause() != NotPaused && j.State.OriginOf(a).Rights().Pause != admission.Start
	askedFor := paused || j.State.Obstacle().NeverLate || !j.State.Watches(a) || a.Reason.Info().Lateness == run.NeverLate
	return awaitsFirstStart && !askedFor
}

// lateFrom is plannedFrom, or the end of a hold after that.
func (j Job) lateFrom(a *jobstate.Active) time.Time {
	return instant.Latest(j.plannedFrom(a), j.State.Released)
}

// plannedFrom returns when a should have started. If it has waited for its needs and then for an earlier run,
// its planned start is the end of both waits, but the second one counts.
func (j Job) plannedFrom(a *jobstate.Active) time.Time {
	if takesTurns := a.IsChild() && j.Def.MaxParallel > 0; takesTurns {
		// Its worker may restart while it waits for its turn. The wait before that was on purpose.
		return instant.Latest(a.PlannedStart(), a.Stranded)
	}
	waitedForNeeds := len(j.Def.Needs) > 0 && !a.Ready.IsZero() && !a.IsChild() && !a.Trigger.Manual()
	if !waitedForNeeds {
		return a.PlannedStart()
	}
	ready := instant.Latest(a.Ready, a.Due).Add(j.Def.Jitter)
	return instant.Earliest(a.PlannedStart(), instant.Latest(ready, a.BlackoutEnd))
}

// dueTimeIsStart reports whether d should have started at its due time: the schedule or a timer has made it.
func dueTimeIsStart(d *jobstate.Deferred) bool {
	return !d.Trigger.Manual() || admission.OriginOf(d.Trigger, d.Override.Timer(), nil) == admission.Timer
}

// nextLateAfter returns the shortest late_after of a rule that is longer than the given one, or zero.
func (j Job) nextLateAfter(than time.Duration) (next time.Duration) {
	for i := range j.Def.Notify {
		rule := &j.Def.Notify[i]
		after := rule.LateLimit()
		shortest := after > than && (next == 0 || after < next)
		if shortest && slices.Contains(rule.When, job.WhenLate) {
			next = after
		}
	}
	return next
}

// nextLateAt returns when a run or a timer next exceeds a late_after, or zero.
func (j Job) nextLateAt(now time.Time) (next time.Time) {
	consider := func(from time.Time, reported time.Duration) {
		// On its next host, a run can exceed a limit again of which a muted target has not been told.
		exceeded := min(reported, now.Sub(from))
		if after := j.nextLateAfter(exceeded); after != 0 {
			next = instant.Sooner(next, from.Add(after))
		}
	}
	for w := range j.waiters {
		consider(j.lateFrom(w.part), *w.reported)
	}
	if from := j.timersLateFrom(); !from.IsZero() {
		consider(from, now.Sub(from))
	}
	return next
}

// checkLate adds the runs and timers that are late, once for each late_after that they have exceeded.
func (c *check) checkLate() {
	var firedLate time.Duration
	for w := range c.waiters {
		for after := range c.exceededSince(c.lateFrom(w.part)) {
			c.add(c.late(w, after))
			*w.reported = max(*w.reported, after)
			if c.State.ByTimer(w.run) {
				firedLate = max(firedLate, after)
			}
		}
	}
	for after := range c.exceededSince(c.timersLateFrom()) {
		if after > firedLate { // otherwise the run of the timer before them is reported
			c.addLateTimers(after)
		}
	}
}

// exceededSince yields each late_after that has passed since an instant, which may be zero.
func (c *check) exceededSince(from time.Time) iter.Seq[time.Duration] {
	return func(yield func(time.Duration) bool) {
		for after := c.nextLateAfter(0); after != 0 && !from.IsZero(); after = c.nextLateAfter(after) {
			if !c.reached(from.Add(after)) || !yield(after) {
				return
			}
		}
	}
}

// late returns the condition that w is late for the rules with that late_after.
func (j Job) late(w waiter, after time.Duration) Condition {
	c := AboutRun(job.WhenLate, w.run, w.part.State())
	c.Reason = string(w.part.Reason)
	if c.Reason == run.ReasonNoWorker {
		c.Reason = member.WhyNoWorker(j.Workers.TakingRuns(w.run.Cluster))
	}
	c.Host, c.Failure = w.part.Host, w.failure
	c.Since = j.lateFrom(w.part).UTC()
	c.Until = c.Since.Add(after)
	c.Key += " " + after.String()
	c.Began, c.New, c.Partial = c.Until, after > *w.reported, true
	return c
}

// WaitingTimer is a timer that is due, and the reason why it has not fired.
type WaitingTimer struct {
	Key    string
	Due    time.Time
	Reason run.Reason
}

// DelayTimersUntil records the end of a pause or a blackout. Timers that were late before it can become late again.
func (j Job) DelayTimersUntil(end time.Time) (stateChanged bool) {
	timers := j.State.Timers
	if timers == nil || !j.Watched() || timers.ResumesAt.Equal(end) {
		return false
	}
	j.State.Timers = new(*timers)
	j.State.Timers.ResumesAt, j.State.Timers.Late = end.UTC(), 0
	return true
}

// timersLateFrom returns when the first waiting timer should have fired, or zero.
func (j Job) timersLateFrom() time.Time {
	if j.Timer == nil || j.Pause() != NotPaused || j.State.Obstacle().NeverLate {
		return time.Time{}
	}
	return instant.Latest(instant.Latest(j.Timer.Due, j.State.Timers.ResumesAt), j.State.Released).UTC()
}

// addLateTimers adds one condition for the whole backlog. It is new again only after no timer has been due.
func (c *check) addLateTimers(after time.Duration) {
	from, isNew := c.timersLateFrom(), after > c.State.Timers.Late
	if isNew {
		c.State.Timers = new(*c.State.Timers)
		c.State.Timers.Late = after
	}
	n := run.Notice{
		When: job.WhenLate, Due: c.Timer.Due.UTC(), TimerKey: c.Timer.Key, State: run.StateWaiting, Reason: string(c.Timer.Reason),
		Since: from, Until: from.Add(after),
	}
	c.add(Condition{Notice: n, Key: "timers " + KeyOf(from) + " " + after.String(), Began: n.Until, New: isNew, Partial: true})
}
