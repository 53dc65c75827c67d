package health

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// stalled: a command has taken far too long, or two due times have passed without a result, and more time than the job needs.
func (w *world) stalled(f *facts) verdict {
	if f.pauses.at(w.now) && !f.mayPauseItself() {
		return mustNot
	}
	least, most := w.longestSuccess(f)
	// docs/reference/states.md: "No job becomes stalled in the first minute after its scheduler starts".
	// docs/runbooks/ClockJumped.md: "After a correction, the time until long, stalled or no_success can begin again".
	watched := w.now.Sub(latest(w.tookOver, f.corrected)) > time.Minute && !f.pauses.at(w.now)
	certain := watched && (w.hangs(f, most, f.corrected) || w.blocksDueTime(f, most) || w.startsNothing(f, most))
	return verdictOf(certain || w.makesNoProgress(f), w.hangs(f, least, time.Time{}) || w.mayBeBehind(f, least))
}

// ran returns how long a command has been running since an instant, without the time in which its machine was suspended.
//
// docs/reference/states.md: "Outages, holds, suspends and jumps of the clock do not count".
func (w *world) ran(c *command, since time.Time) time.Duration {
	from, to := latest(c.started, since), cmp.Or(c.ended, w.now)
	return to.Sub(from) - w.suspends.within(from, to)
}

// longestSuccess returns bounds for the longest success of "about five weeks or ten runs". They are zero if there is none.
//
// docs/reference/states.md: "Belfry looks at about the last five weeks or the last ten runs".
func (w *world) longestSuccess(f *facts) (least, most time.Duration) {
	const week = 7 * 24 * time.Hour
	last, newer := f.lastEnd((*command).succeeded), 0
	for _, c := range slices.Backward(f.commands) {
		if !c.succeeded() {
			continue
		}
		took := w.ran(c, time.Time{})
		recorded := c.started.After(f.corrected) && f.endedOnAllHosts(c)
		if recorded && last.Sub(c.ended) < 5*week {
			// docs/reference/limits.md: "a duration, also that of the longest success that a job remembers | 366 days".
			beyondRecord := max(0, c.ended.Sub(c.started)-job.MaxDuration)
			least = max(least, took-beyondRecord-time.Second)
		}
		if f.def.Each != "" { // the run lasts from its first host to its last
			took = c.ended.Sub(c.doesWorkUntil())
		}
		if last.Sub(c.ended) < 8*week || newer < 12 {
			most = max(most, took+time.Second)
		}
		newer++
	}
	return least, most
}

// usualAttempt returns the usual time of a command whose longest success is given.
func (f *facts) usualAttempt(took time.Duration) time.Duration {
	return cmp.Or(f.def.ExpectedDuration, took+max(took/2, 30*time.Second))
}

// hangs reports whether a command has taken far too long since an instant, or keeps its host from the next due time.
func (w *world) hangs(f *facts, took time.Duration, since time.Time) bool {
	limit := time.Duration(math.MaxInt64)
	if expected := f.def.ExpectedDuration; expected > 0 {
		limit = max(2*expected, expected+time.Minute)
	} else if f.def.Timeout == 0 && f.any(func(c *command) bool { return c.succeeded() && c.started.After(since) }) {
		limit = max(5*took, took+time.Hour)
	}
	return f.any(func(c *command) bool {
		if !c.ended.IsZero() {
			return false
		}
		// docs/reference/states.md: "With each, this applies to every host".
		blocksHost := c.Host != "" && f.def.Overlap != job.OverlapAllow && !f.nextDue(c.Due).After(w.now)
		return w.ran(c, since) >= limit || blocksHost && w.ran(c, since) >= max(time.Minute, f.usualAttempt(took))
	})
}

func (c *command) hasResult() bool { return c.succeeded() || c.failed() }

// blocksDueTime reports whether a scheduled run has been running or retrying for too long, and the next one is due.
func (w *world) blocksDueTime(f *facts, took time.Duration) bool {
	if f.def.Each != "" {
		return false
	}
	result, patience := f.lastEnd((*command).hasResult), f.patience(took)
	if len(f.def.Needs) > 0 {
		patience += 2 * (f.peers[0].longest() + w.period)
	}
	return f.any(func(c *command) bool {
		retries := c.state == run.StateFailed && f.def.Overlap != job.OverlapReplace && f.asked.Before(c.started)
		if c.Trigger.Manual() || c.Attempt > 1 || !c.doesWorkUntil().After(result) || !c.ended.IsZero() && !retries {
			return false
		}
		// docs/reference/states.md: "A wait for a drain, a hold, a blackout or a paused dependency is no stall".
		stopped := latest(f.corrected, w.drains.lastEnd(w.now), w.outages.lastEnd(w.now))
		owed := func(due time.Time) bool { return f.owes(due, w.now) && due.After(stopped) }
		return w.now.Sub(latest(c.started, stopped)) > patience && slices.ContainsFunc(f.duesAfter(c.Due), owed)
	})
}

// startsNothing reports whether two due times have had their time, and no command has started for them. A lock
// or an earlier command may be in their way.
func (w *world) startsNothing(f *facts, took time.Duration) bool {
	ended := f.lastEnd((*command).hasResult)
	dues := f.duesAfter(latest(f.lastStart(), ended, f.asked, f.corrected, f.pauses.lastEnd(w.now), w.outages.lastEnd(w.now), w.drains.lastEnd(w.now)))
	givenUpAfter := f.def.StartDeadline
	if givenUpAfter > 0 { // the deadline counts from the end of the jitter
		givenUpAfter += f.def.Jitter
	}
	return len(f.def.Needs) == 0 && len(dues) > 1 && w.now.Sub(dues[1]) > givenUpAfter+f.patience(took)
}

// patience returns the job's usual time from a due time to its result.
func (f *facts) patience(took time.Duration) time.Duration {
	waited := f.longestWait()
	for _, c := range f.commands {
		if c.succeeded() { // a state records no longer duration, so the rest counts as a wait
			// docs/reference/limits.md: "a duration, also that of the longest success that a job remembers | 366 days".
			waited = max(waited, c.ended.Sub(c.Due)-job.MaxDuration)
		}
	}
	// This adds the seconds for which the clock was ahead, not the size of its jump.
	// docs/reference/states.md: "if a run lasts while a clock is ahead, that time can count as a wait".
	for _, ahead := range f.passedEarly {
		waited += ahead.To.Sub(ahead.From) - admission.Grace
	}
	return max(time.Minute, f.def.Jitter+3*waited/2+f.usualAttempt(took))
}

// makesNoProgress reports whether several due times have passed without a result, for whatever reason.
func (w *world) makesNoProgress(f *facts) bool {
	quiet, patience := latest(f.lastEnd((*command).hasResult), w.outages.lastEnd(w.now), w.drains.lastEnd(w.now), w.tookOver), time.Duration(0)
	for _, j := range append([]*facts{f}, f.peers...) {
		quiet = latest(quiet, j.asked, j.pauses.lastEnd(w.now))
		patience += j.longest()
		if j != f { // its dependency may have made progress
			quiet = latest(quiet, j.lastStart().Add(time.Minute))
		}
		// docs/reference/states.md: "A wait for a drain, a hold, a blackout or a paused dependency is no stall".
		if j != f && j.mayPauseItself() {
			return false
		}
	}
	// The run after a dropped one gets its time too, and a run that has only just started.
	dues := f.duesAfter(quiet)
	if len(dues) < 2 {
		return false
	}
	if first := f.firstOf(dues[0]); first != nil && first.ended.IsZero() {
		return w.now.After(first.started.Add(patience))
	}
	return len(dues) > 2 && w.now.After(latest(dues[2], dues[1].Add(f.def.StartDeadline)).Add(patience+w.period))
}

// mayBeBehind reports whether two due times may be owed for longer than the job needs.
func (w *world) mayBeBehind(f *facts, took time.Duration) bool {
	onTime := func(c *command) bool { return c.Due.Before(c.ended.Add(time.Minute)) }
	result := f.lastEnd(func(c *command) bool { return c.own() && c.hasResult() && onTime(c) && f.endedOnAllHosts(c) })
	owed := slices.DeleteFunc(slices.Clone(f.duesAfter(result)), func(due time.Time) bool { return !f.mayOwe(due) })
	if len(owed) < 2 || f.pauses.at(w.now) {
		return false
	}
	if w.drains.covers(owed[0], w.now) && len(f.peers) == 0 && !f.any(func(c *command) bool { return c.ended.IsZero() }) && f.def.Retries == 0 {
		return false
	}
	// docs/reference/states.md: "A job's first long run or wait can be a stall, because it is not usual yet".
	hasShownItsTime := f.any(func(c *command) bool { return c.succeeded() && !c.Trigger.Manual() })
	mayLoseDueTimes := !f.healthy || f.sometimes > 0 || len(w.outages) > 0
	if timeIsKnown := f.def.ExpectedDuration > 0 || hasShownItsTime; timeIsKnown && !mayLoseDueTimes {
		return false
	}
	excusedUntil := w.now
	if idle := !f.any(func(c *command) bool { return c.ended.IsZero() }); idle { // a later suspension has delayed nothing
		excusedUntil = instant.Earliest(w.suspends.endOf(owed[len(owed)-1]), w.now)
	}
	awake := w.now.Sub(owed[0]) - w.suspends.within(owed[0], excusedUntil)
	// docs/reference/states.md: "A clock that is ahead can also mark a job as stalled too early, which lasts until the job's next result".
	beganEarly := slices.ContainsFunc(f.passedEarly, func(r run.Range) bool { return r.To.After(owed[1]) }) && f.corrected.After(owed[1])
	hadItsTime := awake >= f.usualAttempt(took) || beganEarly
	return w.now.Sub(owed[0]) >= time.Minute && hadItsTime
}

// endedOnAllHosts reports whether the due time of c has had its result everywhere.
func (f *facts) endedOnAllHosts(c *command) bool {
	return f.def.Each == "" || f.any(func(other *command) bool { return other.Due.Equal(c.Due) && other.Host != c.Host && other.hasResult() })
}
