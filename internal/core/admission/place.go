package admission

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// askingRuns describes the runs that have asked their needs, and may be about to take places.
type askingRuns struct {
	count    int
	hasTimer bool
}

// assignPlaces decides about the runs that no rule has held back or ended so far.
func (p *pass) assignPlaces(turns []*Run) {
	var asking askingRuns
	for _, r := range turns {
		if r.present() && r.keepsPlace() {
			p.takePlace(r)
		}
		if r.present() && p.keepsRolloutPlace(r) {
			p.rollout++
		}
		if r.dispatched() && r.rights.Keyed && p.now.Sub(r.Planned) > paceAhead {
			p.noteClogged(r)
		}
		if p.expectsAnswer(r) {
			asking.count++
			asking.hasTimer = asking.hasTimer || r.Origin == Timer
		}
	}
	for _, r := range turns {
		switch {
		case p.asksUrgently(r):
			r.host.promised++
		case r.decided, !r.Phase.InShard():
		case r.Phase == phase.Offered:
			r.decide(p.offer(r, asking))
		default:
			r.decide(p.turn(r))
		}
	}
}

// expectsAnswer reports whether r has asked its needs, and may be about to take a place. A job that is far
// behind does not answer about a new due time, and that must not hold up backfills and timers.
func (p *pass) expectsAnswer(r *Run) bool {
	overdue := !r.NeedsAsked.IsZero() && !p.now.Before(r.answerOverdue())
	return r.Phase == phase.Asking && !overdue
}

// asksUrgently reports whether r will go before the waiting runs if its needs are met. Without a place kept for it,
// a due time that is caught up after an outage would lose its turn to them, and with overlap: skip cost the next one.
func (p *pass) asksUrgently(r *Run) bool {
	waitIsLimited := !r.NeedsAsked.IsZero()
	return waitIsLimited && p.expectsAnswer(r) && p.rank(r) == rankUrgent
}

// answerOverdue returns from when no place is kept for a due time whose needs have not answered. That is
// at most half of the time to the next due time. A job that is due every 10 s, and whose need answers
// after 15 s, always has a run that is asking. Its backfills and timers would never get a turn.
func (r *Run) answerOverdue() time.Time {
	patience := time.Minute
	if !r.NextDue.IsZero() {
		patience = min(patience, r.NextDue.Sub(r.Due)/2)
	}
	return instant.Latest(r.NeedsAsked, r.Due).Add(patience)
}

// turn decides about a waiting run. It asks for a place, a worker and a permit in this order. A run
// without a worker takes neither a place nor a permit, so it holds up no other.
func (p *pass) turn(r *Run) Decision {
	from, queues := p.dispatchAt(r), !r.keepsPlace()
	early := p.now.Before(from)
	neverLate := r.Obstacle.NeverLate && !early // it does not wait for a place, which would make it late
	switch {
	case early && r.Retry:
		if p.retriesInOrder(r) {
			p.takePlace(r)
		}
		return waitUntil("", from)
	case p.wouldBlockTimers(r) && !r.Obstacle.NeverLate:
		return wait(run.ReasonNoSlot)
	case r.Backfill != nil && r.Backfill.Paused && !r.Active:
		return wait(run.ReasonBackfillPaused)
	case p.outOfOrder(r):
		return wait(run.ReasonOverlap)
	case queues && !p.hasPlace(r, 0) && !neverLate:
		return p.awaitPlace(r)
	case queues && !r.rights.Competes && !p.hasPlace(r, r.host.promised) && !neverLate:
		return wait(run.ReasonOverlap)
	}
	if !r.Active {
		p.Active++
		if r.Backfill != nil {
			r.Backfill.Free--
		}
	}
	// A run with a lock is not staged. For the last seconds of its jitter, it must not hold up a retry that has a worker.
	startsSoon := r.Due.Before(p.now) && !p.now.Before(p.stageAt(r.Planned))
	needsWorker := !early || startsSoon
	if neverLate && r.ahead(p.now) { // the due time before it is lost when this one comes
		return waitUntil(r.Obstacle.Reason, r.Due)
	}
	if r.Obstacle.Exists() && needsWorker {
		return wait(r.Obstacle.Reason)
	}
	if queues {
		p.takePlace(r)
	}
	if early {
		return waitUntil(run.ReasonJitter, from)
	}
	d := p.start(r)
	r.host.waiting = r.host.waiting || d.Do == Wait
	return d
}

// start asks the rules that span the hosts about a run that has a place and a worker.
func (p *pass) start(r *Run) Decision {
	if r.Child && !p.keepsRolloutPlace(r) {
		if p.rollout >= p.rolloutPlaces(r) {
			return wait(run.ReasonMaxParallel)
		}
		p.rollout++
	}
	d := p.pace(r)
	switch {
	case d.Do == Wait:
	case p.Def.Lock != "" && !r.Permit && !r.FansOut && !r.Takeover:
		return wait(run.Reason(run.Detailed(run.ReasonLock, p.Def.Lock)))
	case !d.Until.IsZero():
		p.NextTimer = d.Until.Add(p.Def.Timers.Interval())
	}
	return d
}

// offer decides whether a backfill or a timer makes its next run. Until then that can be paused or
// cancelled, so the answer is Start only if the run could start. If other runs fill the host, one
// timer queues among them, so that they take turns.
func (p *pass) offer(r *Run, asking askingRuns) Decision {
	freeBeside := func(more int) bool {
		rolloutFull := r.Child && p.rollout+more >= p.rolloutPlaces(r)
		return p.hasPlace(r, more) && !rolloutFull
	}
	free := freeBeside(asking.count)
	fired := func(o *Run) bool {
		firstAttempt := o.Origin == Timer && !o.Retry
		hasTurn := firstAttempt || p.retriesInOrder(o)
		return o.present() && hasTurn
	}
	switch {
	case r.Obstacle.Exists():
		return wait(r.Obstacle.Reason)
	case p.Active >= p.roomForOffers(r):
		return wait(run.ReasonQueueFull)
	case r.rights.Last && !free, r.rights.Last && r.host.waiting:
		return wait(run.ReasonOverlap)
	case !free && freeBeside(0): // a timer that fired now could take the place of a run that came first
		return wait(run.ReasonOverlap)
	case !free && asking.hasTimer, !free && slices.ContainsFunc(r.host.runs, fired):
		return wait(run.ReasonOverlap)
	}
	return p.pace(r)
}

// roomForOffers returns the number of unfinished runs from which no run like r is made.
func (p *pass) roomForOffers(r *Run) int {
	switch {
	case r.Child && r.rights.Keyed:
		return sharedRoom / 2
	case r.Child:
		return sharedRoom
	case r.rights.Keyed:
		return MaxFired
	}
	return unlimited
}

// dispatchAt returns from when r may be dispatched. A staged retry of a timer would take a place during its backoff.
func (p *pass) dispatchAt(r *Run) time.Time {
	switch {
	case r.Takeover, r.Permit:
		return time.Time{}
	case r.Retry && r.rights.Keyed:
		return r.Planned
	}
	return p.DispatchAt(r.Planned)
}

// outOfOrder reports whether r, whose needs are met, must let other runs begin first. With overlap: queue it
// waits for earlier due times, but not for blocked ones: a failure does not stop the queue of other jobs either.
func (p *pass) outOfOrder(r *Run) bool {
	b := r.Backfill
	switch {
	case r.Active:
		return false
	case b != nil && b.Free <= 0, p.Active >= job.MaxUnfinished:
		return true
	case p.Def.Overlap != job.OverlapQueue:
		return false
	case b != nil && !b.Next.IsZero() && !r.Due.Before(b.Next):
		return true
	}
	return slices.ContainsFunc(r.host.unmet, func(o *Run) bool {
		return o.Due.Before(r.Due) && o.Backfill == b && o.dueOnRequest() == r.dueOnRequest()
	})
}

// hasPlace reports whether the host of r has a place for it and for more runs. The runs that compete
// have max_unfinished for themselves, so that no other run costs a due time.
func (p *pass) hasPlace(r *Run, more int) bool {
	unfinished := r.host.others
	if r.rights.Competes {
		unfinished = r.host.competing
	}
	belowMaxUnfinished := r.rights.Last || unfinished+more < p.maxUnfinished(r.Child)
	return belowMaxUnfinished && r.host.taken+more < p.places(r.Child)
}

func (p *pass) takePlace(r *Run) {
	r.host.taken++
	switch {
	case r.ahead(p.now):
		r.host.staged++
	case r.rights.Competes:
		r.host.competing++
	case !r.rights.Last:
		r.host.others++
	}
}

// awaitPlace returns the Wait of a run without a place. If only staged runs are in its way, they are recalled.
func (p *pass) awaitPlace(r *Run) Decision {
	h := r.host
	dueAndObstructed := r.expires() && r.Obstacle.Exists() && !r.ahead(p.now)
	drained := r.Obstacle.LacksWorker && r.Obstacle.Deliberate
	switch {
	case dueAndObstructed && slices.ContainsFunc(h.runs, (*Run).obstructedRetry):
		return wait(r.Obstacle.Reason) // the retry keeps its place, but catch_up must decide about r as in any outage
	case dueAndObstructed && drained && slices.ContainsFunc(h.runs, (*Run).obstructedDueTime):
		return wait(r.Obstacle.Reason) // the run in its way is about to be taken back from the drained worker
	case dueAndObstructed && r.Reason.IsObstacle():
		return wait(r.Obstacle.Reason) // a worker for retries is back first, so the outage of r goes on
	case r.Child:
		return wait(run.ReasonHostBusy)
	case r.ahead(p.now):
		return waitUntil(run.ReasonOverlap, r.Due)
	case p.replaces(r) && slices.ContainsFunc(h.runs, func(o *Run) bool { return o.decision.Do == Cancel }):
		return wait(run.ReasonReplaced)
	case p.hasPlace(r, -h.staged):
		h.taken++ // no later run gets the place
		for _, o := range h.runs {
			if o.dispatched() && o.ahead(p.now) {
				o.decide(wait(run.ReasonOverlap))
			}
		}
	}
	return wait(run.ReasonOverlap)
}

// keepsRolloutPlace reports whether r counts for max_parallel among the hosts without asking. A retry whose
// host is down does so only if its result decides whether the others start.
func (p *pass) keepsRolloutPlace(r *Run) bool {
	switch {
	case r.Host == "", !r.keepsPlace(), r.Reason == run.ReasonMaxParallel:
		return false
	case r.Reason.IsObstacle():
		return p.Def.StopOnFailure
	}
	return true
}

// rolloutPlaces returns on how many hosts the job may be in progress. If it has lost each during a
// rollout, max_parallel has gone with that, so the strictest limit applies.
func (p *pass) rolloutPlaces(r *Run) int {
	if p.Def.Each == "" && r.Reason == run.ReasonMaxParallel {
		return 1
	}
	return cmp.Or(p.Def.MaxParallel, unlimited)
}
