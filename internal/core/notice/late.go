package notice

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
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
	for w, a := range j.State.HeldUp {
		if !offer(a, w.Failure, &w.Late) {
			return
		}
	}
}

// canBeLate reports whether the notice "late" is for a run like a.
func (j Job) canBeLate(a *jobstate.Active) bool {
	awaitsFirstStart := a.Attempt <= 1 && !a.HasStarted()
	paused := j.Pause() != NotPaused && j.State.OriginOf(a).Rights().Pause != admission.Start
	askedFor := paused || !j.State.Watches(a) || a.Reason.Info().Lateness == run.NeverLate
	return awaitsFirstStart && !askedFor
}

// lateFrom returns when a should have started. If it has waited for its needs and then for an earlier run,
// its planned start is the end of both waits, but the second one counts.
func (j Job) lateFrom(a *jobstate.Active) time.Time {
	if takesTurns := a.IsChild() && j.Def.MaxParallel > 0; takesTurns {
		// Its worker may restart while it waits for its turn. The wait before that was on purpose.
		return instant.Latest(a.PlannedStart(), a.Stranded)
	}
	waitedForNeeds := len(j.Def.Needs) > 0 && !a.Ready.IsZero() && !a.IsChild() && !a.Trigger.Manual()
	if !waitedForNeeds {
		return a.PlannedStart()
	}
	ready := instant.Latest(a.Ready, a.Due).Add(j.Def.Jitter)
	return instant.Earliest(a.PlannedStart(), instant.Latest(ready, a.HeldUntil))
}

// dueTimeIsStart reports whether d should have started at its due time: the schedule or a timer has made it.
func dueTimeIsStart(d *jobstate.Deferred) bool {
	return !d.Trigger.Manual() || admission.OriginOf(d.Trigger, d.Override.Timer(), nil) == admission.Timer
}

// nextLateAfter returns the shortest late_after of a rule that is longer than the given one, or zero.
func (j Job) nextLateAfter(than time.Duration) (next time.Duration) {
	for i := range j.Def.Notify {
		rule := &j.Def.Notify[i]
		after := lateAfter(rule)
		shortest := after > than && (next == 0 || after < next)
		if shortest && slices.Contains(rule.When, job.WhenLate) {
			next = after
		}
	}
	return next
}

// delayOf returns how late a is now, in whole seconds.
func (j Job) delayOf(a *jobstate.Active, now time.Time) time.Duration {
	part := j.State.WatchedPart(a, j.canBeLate)
	if part == nil {
		return 0
	}
	return max(0, now.Sub(j.lateFrom(part))).Truncate(time.Second)
}

// nextLateAt returns when w will next be reported as late, or zero.
func (j Job) nextLateAt(w waiter) time.Time {
	after := j.nextLateAfter(*w.reported)
	if after == 0 {
		return time.Time{}
	}
	return j.lateFrom(w.part).Add(after)
}

// sendLate sends a notice for each late_after that w has newly exceeded.
func (s *sender) sendLate(w waiter) {
	for s.reached(s.nextLateAt(w)) {
		*w.reported, s.StateChanged = s.nextLateAfter(*w.reported), true
		s.sendOncePerRun(s.late(w, *w.reported), w.run)
	}
}

// late returns the occasion that w is late for the rules with that late_after.
func (j Job) late(w waiter, after time.Duration) occasion {
	o := aboutRun(job.WhenLate, w.run, w.part.State())
	o.Reason = string(w.part.Reason)
	if o.Reason == run.ReasonNoWorker {
		o.Reason = member.WhyNoWorker(j.Workers.TakingRuns(w.run.Cluster))
	}
	o.Host, o.Failure = w.part.Host, w.failure
	o.Since = j.lateFrom(w.part).UTC()
	o.Until = o.Since.Add(after)
	o.key += " " + after.String()
	return o
}

// TimersWait follows when due timers cannot even fire. It sends one notice for each late_after, until no timer is
// due any more. firstKey is the key of the first of them.
func (j Job) TimersWait(reason run.Reason, firstKey string, now time.Time) Result {
	s := j.sender(now)
	timers := j.State.Timers
	if !j.watched() || timers == nil || timers.Next.IsZero() {
		return s.Result
	}
	after := j.nextLateAfter(timers.Late)
	if after == 0 || !s.reached(timers.Next.Add(after)) {
		return s.Result
	}
	behindRunning := reason == run.ReasonOverlap && j.allRunningSince(now.Add(-after))
	noRunIsLate := reason.LacksWorker() || reason == run.ReasonQueueFull || behindRunning
	if !noRunIsLate {
		return s.Result // the run before them is reported
	}
	j.State.Timers = new(*timers)
	j.State.Timers.Late, s.StateChanged = after, true
	o := lateTimers(timers.Next, reason, after)
	o.TimerKey = firstKey
	s.send(o)
	return s.Result
}

// allRunningSince reports whether j has runs, and all have been running since then. The timers that queue
// up during a blackout are long overdue, but are not reported while they follow each other quickly.
func (j Job) allRunningSince(at time.Time) bool {
	for i := range j.State.Active {
		a := &j.State.Active[i]
		runsSince := a.Running() && !a.Started.After(at)
		if a.FanOut == nil && !runsSince {
			return false
		}
	}
	return len(j.State.Active) > 0
}

func lateTimers(due time.Time, reason run.Reason, after time.Duration) occasion {
	n := run.Notice{When: job.WhenLate, Due: due, State: run.StateWaiting, Reason: string(reason), Since: due, Until: due.Add(after)}
	return occasion{Notice: n, key: "timers " + keyOf(due) + " " + after.String()}
}

// lateConditions returns the runs and timers that are late, once for each late_after that they have exceeded.
func (j Job) lateConditions() (all []condition) {
	add := func(reported time.Duration, late func(after time.Duration) occasion) {
		for after := j.nextLateAfter(0); after != 0 && after <= reported; after = j.nextLateAfter(after) {
			o := late(after)
			all = append(all, condition{occasion: o, began: o.Until})
		}
	}
	for w := range j.waiters {
		add(*w.reported, func(after time.Duration) occasion { return j.late(w, after) })
	}
	if timers := j.State.Timers; timers != nil && j.Pause() == NotPaused {
		add(timers.Late, func(after time.Duration) occasion { return lateTimers(timers.Next, timers.Waits, after) })
	}
	return all
}
