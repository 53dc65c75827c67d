package admission

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// paceAhead is how long before its start timers.rate lets a run be dispatched. It is longer than
// the time between two decisions, so that the workers start the runs evenly.
const paceAhead = 500 * time.Millisecond

// pace applies timers.rate. With each, it counts the attempts on all hosts.
func (p *pass) pace(r *Run) Decision {
	if !r.rights.Keyed || r.FansOut || r.Takeover || p.Def.Timers.Interval() == 0 {
		return Decision{}
	}
	if p.clogged(r) { // further runs would pile up behind it, and then start together
		return wait(run.ReasonRate)
	}
	if from := p.NextTimer.Add(-paceAhead); p.now.Before(from) {
		return waitUntil(run.ReasonRate, from)
	}
	start := instant.Latest(p.now, p.NextTimer)
	if !r.Retry && p.PauseOrBlackout(r.Origin, start).Do == Wait { // a blackout begins until then
		return waitUntil(run.ReasonRate, start)
	}
	return Decision{Until: start}
}

func (p *pass) noteClogged(r *Run) {
	if r.Retry {
		p.retriesClogged = true
	} else {
		p.runsClogged = true
	}
}

// clogged reports whether the run of a timer already waits for the kind of slot that r needs.
func (p *pass) clogged(r *Run) bool {
	if r.Retry {
		return p.retriesClogged
	}
	return p.runsClogged
}

// retriesInOrder reports whether r is the retry of a timer that later runs must not overtake, even during
// its backoff. That is what overlap: queue with a single place asks for.
func (p *pass) retriesInOrder(r *Run) bool {
	return r.Retry && r.rights.Keyed && p.KeepsTimersInOrder()
}

// KeepsTimersInOrder reports whether the job is a queue with one place, on each of its hosts if it has each.
func (j *Job) KeepsTimersInOrder() bool {
	return j.Def.Overlap == job.OverlapQueue && j.places(j.Def.Each != "") == 1
}

// wouldBlockTimers reports whether r is the retry of a timer that would keep a place or a permit from
// other keys while it waits for a slot.
func (p *pass) wouldBlockTimers(r *Run) bool {
	scarce := p.places(r.Child) != unlimited || p.Def.Lock != ""
	return scarce && r.NoSlot && !r.keepsPlace() && !p.retriesInOrder(r)
}
