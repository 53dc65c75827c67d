package admission

import (
	"iter"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// arrive applies the bounds and the overlap policy to a run that has just become ready. They are
// asked only then, so no edit ends a run that has begun to wait.
func (p *pass) arrive(r *Run) {
	switch {
	case r.ahead(p.now), r.rights.Last, r.Origin == Timer: // decided when it is due, or when it was offered
	case r.Child && r.rights.Keyed: // the requeue of a timer, which was accepted with its parent
	case p.replaces(r) && p.Active < job.MaxUnfinished:
		p.replace(r)
	default:
		if reason := p.whyRefused(r); reason != "" {
			r.decide(skip(reason))
		}
	}
	if r.Child && r.present() {
		if p.Active >= job.MaxUnfinished {
			r.decide(skip(run.ReasonQueueFull))
			return
		}
		p.Active, r.Active = p.Active+1, true
	}
	r.Phase, r.justArrived = phase.Waiting, true
}

// rivals yields the runs that were on the host of r before it, and count against it.
func (p *pass) rivals(r *Run) iter.Seq[*Run] {
	return func(yield func(*Run) bool) {
		for _, o := range r.host.runs {
			earlier := !o.Phase.Arriving() && o.present() && !o.ahead(p.now)
			alike := o.rights.Competes == r.rights.Competes && !o.rights.Last
			// A run that waits for a pause or a blackout is not in the way of one that need not.
			waitsAlone := o.decision.Do == Wait && r.decision.Do != Wait
			if earlier && alike && !waitsAlone && !yield(o) {
				return
			}
		}
	}
}

// whyRefused returns why r is skipped instead of waiting, or "". Runs that an outage or their needs
// release together do not skip each other: only one that was ready before r was due counts.
func (p *pass) whyRefused(r *Run) run.Reason {
	var overlapping, unfinished, queued int
	obstructed := slices.ContainsFunc(r.host.runs, (*Run).obstructedDueTime)
	for o := range p.rivals(r) {
		if p.superseded(o) {
			continue
		}
		inWay := !r.rights.Expires || o.Ready.Before(r.Due)
		if inWay && !p.leftByOutage(o, r, obstructed) {
			overlapping++
		}
		if inWay || !p.releasedLate(r) {
			unfinished++
		}
		if inWay || !r.NeedsMet || r.Child { // runs with needs have their room already
			queued++
		}
	}
	switch {
	case unfinished >= p.maxUnfinished(r.Child), p.queueFull(r, queued):
		return run.ReasonQueueFull
	case r.rights.Competes && p.Def.Overlap == job.OverlapSkip && overlapping >= p.places(r.Child):
		return run.ReasonOverlap
	}
	return ""
}

// leftByOutage reports whether o may be unfinished only because of an outage, so that r waits for it.
// obstructed says that a due time on their host has an obstacle. The due times that wait behind that one have it too.
func (p *pass) leftByOutage(o, r *Run, obstructed bool) bool {
	// A due time that has come during a hold only gets its children afterwards, when the interrupted run continues too.
	fansOutAfterHold := r.Child && o.Child && r.Due.Before(p.Released)
	ranAtDueTime := o.Phase == phase.Running && !o.Started.After(r.Due)
	if fansOutAfterHold && !ranAtDueTime {
		return true
	}
	if o.Phase == phase.Running {
		mayHaveEnded := o.Doubtful && r.Origin == CaughtUp
		// When Kafka comes back, a worker may start the run from before the outage before the shard has caught up.
		startedAfterOutage := r.DueInOutage && o.expires() && o.Started.After(r.Due)
		return mayHaveEnded || startedAfterOutage
	}
	bothDueTimes := r.expires() && o.expires()
	bothKept := r.Obstacle.Deliberate && bothDueTimes
	keptOnPurpose := o.Obstacle.OfJob() || bothKept
	if keptOnPurpose && !o.Planned.After(p.now) {
		return true
	}
	delayedByBelfry := !r.Stranded.IsZero()
	if o.Retry {
		backoffEnded := o.Planned.Add(-o.LockWait)
		couldHaveEnded := backoffEnded.Before(r.Due) && (r.DueInOutage || o.obstructedRetry())
		delayedByOutage := r.expires() && couldHaveEnded
		return delayedByBelfry || delayedByOutage
	}
	// A stall of a few seconds is no outage to the shard, but it decides the due times of that span in one step.
	arrivedTogether := o.justArrived && r.expires()
	delayed := obstructed || r.DueInOutage || arrivedTogether
	mayStillRun := o.dispatched() || p.Def.CatchUp.Policy == job.CatchUpAll
	catchesUp := o.expires() && delayed && mayStillRun
	return delayedByBelfry || catchesUp
}

// releasedLate reports whether needs have moved the start of r.
func (p *pass) releasedLate(r *Run) bool { return r.NeedsMet && r.Planned.After(r.Due) }

// queueFull reports whether the job's state has no room for r behind so many rivals.
func (p *pass) queueFull(r *Run, rivals int) bool {
	waiting := rivals - min(p.places(false), p.maxUnfinished(false))
	switch {
	case r.Child:
		takesRoomOfOthers := rivals > 0 && r.rights.Competes && p.Active >= sharedRoom
		return rivals >= MaxQueued || takesRoomOfOthers
	case r.Origin == Requested && p.Def.Overlap == job.OverlapAllow: // max_parallel only slows such runs down
		return len(r.host.runs) > job.MaxUnfinished
	case r.NeedsMet: // the next due time must be able to ask its needs
		return waiting >= MaxQueued-1
	}
	return waiting >= MaxQueued || p.Active >= job.MaxUnfinished
}

// replaces reports whether r ends the runs before it. With each, its children do.
func (p *pass) replaces(r *Run) bool {
	return p.Def.Overlap == job.OverlapReplace && r.rights.Competes && p.places(r.Child) == 1
}

// replace cancels the rivals of r. An older due time never replaces a newer one.
func (p *pass) replace(r *Run) {
	newer := func(o *Run) bool {
		return o.rights.Expires && o.present() && o.Due.After(r.Due) && !o.ahead(p.now) && !o.Orphaned
	}
	if r.rights.Expires && slices.ContainsFunc(r.host.runs, newer) {
		r.decide(skip(run.ReasonReplaced))
		return
	}
	for o := range p.rivals(r) {
		nothingCouldStart := r.Obstacle.OfJob() && !o.Obstacle.OfJob() // see replaceAfterHold
		if !nothingCouldStart && !o.Orphaned {
			o.decide(Decision{Do: Cancel, Reason: run.ReasonReplaced})
		}
	}
}

// replaceAfterHold is called for each run that has arrived earlier. If a hold kept r from starting then, replace
// has left the run in progress alone. r cancels that one now, as it would if it arrived after an outage.
func (p *pass) replaceAfterHold(r *Run) {
	waitedForHold := r.Ready.Before(p.Released) && !r.Obstacle.OfJob()
	if !waitedForHold || !p.replaces(r) || r.keepsPlace() || r.ahead(p.now) {
		return
	}
	for o := range p.rivals(r) {
		older := o.Ready.Before(r.Ready) || o.Due.Before(r.Due)
		if o.keepsPlace() && older && !o.Orphaned {
			o.decide(Decision{Do: Cancel, Reason: run.ReasonReplaced})
		}
	}
}
