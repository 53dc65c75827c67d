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

// Verb is what becomes of a run.
type Verb uint8

// The verbs.
const (
	Start  Verb = iota // dispatch it
	Wait               // keep it off the queues, and recall it if it is dispatched
	Skip               // end it without a start
	Cancel             // end it even if it has started
)

// Decision is the answer about one run.
type Decision struct {
	Run *Run
	Do  Verb
	// Reason is one of those of package run, or that of a calendar or a blackout. A Wait without one
	// is for the run's own time.
	Reason run.Reason
	// Until is when a Wait ends by itself, or before when a Start must not happen. It may be zero.
	Until time.Time
	// Expires is when a waiting run is skipped, or zero.
	Expires time.Time
}

func skip(reason run.Reason) Decision { return Decision{Do: Skip, Reason: reason} }

func wait(reason run.Reason) Decision { return Decision{Do: Wait, Reason: reason} }

func waitUntil(reason run.Reason, until time.Time) Decision {
	return Decision{Do: Wait, Reason: reason, Until: until}
}

// pass is one call of Decide. It changes its copy of the job as runs are admitted.
type pass struct {
	Job
	now time.Time
	// rollout counts the runs that take a place of max_parallel among the hosts.
	rollout int
	// runsClogged means that the first attempt of a timer waits for a slot, and retriesClogged that a retry
	// does. Retries have slots of their own, so neither holds up the other.
	runsClogged, retriesClogged bool
}

// host has the runs that the overlap policy keeps apart.
type host struct {
	runs []*Run
	// unmet has those whose needs may still be met.
	unmet []*Run
	// newest is the latest due time that has come and has a run here.
	newest time.Time
	// taken counts the places. Of these, staged are taken ahead of their due times.
	taken, staged int
	// promised counts the places that are kept for due times whose needs have yet to answer.
	promised int
	// competing and others count the runs with a place for max_unfinished.
	competing, others int
	// waiting means that a run has a place and cannot start.
	waiting bool
}

// Decide returns a decision for each run that is not dispatched, and for each other one that must
// be recalled or cancelled, in the order of their turns. It uses runs as its memory, so they serve
// for one call. The caller asks again after a run has ended, because its place may be free.
func Decide(j Job, runs []Run, now time.Time) []Decision {
	p := pass{Job: j, now: now}
	turns := p.line(runs)
	for _, r := range turns {
		if d := p.ownRules(r); d.Do != Start {
			r.decide(d)
		}
		if r.freesRoom() {
			p.Active--
		}
	}
	for _, r := range turns {
		switch {
		case !r.present():
		case r.Phase.Arriving():
			p.arrive(r)
		default:
			p.replaceAfterHold(r)
		}
	}
	p.assignPlaces(turns)
	var all []Decision
	for _, r := range turns {
		if r.decided {
			r.decision.Run = r
			if r.decision.Do == Wait {
				r.decision.Expires = p.expiry(r, r.decision.Reason)
			}
			all = append(all, r.decision)
		}
	}
	return all
}

// line gives each run its rights and its host, and returns the runs in the order of their turns.
func (p *pass) line(runs []Run) []*Run {
	turns, hosts := make([]*Run, len(runs)), map[string]*host{}
	for i := range runs {
		r := &runs[i]
		if hosts[r.Host] == nil {
			hosts[r.Host] = &host{newest: p.LastRan}
		}
		turns[i], r.rights, r.host = r, r.Origin.Rights(), hosts[r.Host]
		r.host.runs = append(r.host.runs, r)
		hasCommand := r.Phase == phase.Running || r.Takeover // one that has outlived its worker only needs to be adopted
		if p.Obstacle.Exists() && !hasCommand {
			r.Obstacle = p.Obstacle
		}
		if r.Phase == phase.Asking || r.Phase == phase.AwaitsNeeds {
			r.host.unmet = append(r.host.unmet, r)
		}
		if r.rights.Expires && r.present() && !r.Due.After(p.now) {
			r.host.newest = instant.Latest(r.host.newest, r.Due)
		}
	}
	slices.SortStableFunc(turns, p.compare)
	return turns
}

// compare orders runs by their turns. A host that has starved goes first, unless stop_on_failure
// makes the first name a canary.
func (p *pass) compare(a, b *Run) int {
	if c := cmp.Or(cmp.Compare(p.rank(a), p.rank(b)), p.queuedSince(a).Compare(p.queuedSince(b))); c != 0 {
		return c
	}
	if c := cmp.Or(a.Starved, p.now).Compare(cmp.Or(b.Starved, p.now)); c != 0 && !p.Def.StopOnFailure {
		return c
	}
	return cmp.Compare(a.Host, b.Host)
}

// queuedSince returns the time that gives r its position among the waiting runs.
func (p *pass) queuedSince(r *Run) time.Time {
	switch {
	case p.retriesInOrder(r):
		return r.Due
	case r.Retry:
		return r.Planned
	case r.rights.Calendar, r.dueOnRequest():
		return r.Due
	}
	return r.Ready
}

// The ranks of waiting runs. The lowest goes first.
const (
	rankPlaced = iota
	rankUrgent // with overlap: skip, a due time that waits would cost the next one
	rankNormal
	rankBackfill
)

// Each backfill has a rank of its own. These follow.
const (
	rankAhead = rankBackfill + run.MaxBackfills
	rankOffer = rankAhead + 1
)

func (p *pass) rank(r *Run) int {
	switch {
	case r.Phase == phase.Offered:
		return rankOffer
	case r.ahead(p.now):
		return rankAhead
	case r.Phase == phase.Admitted, r.Phase == phase.Undecided, r.keepsPlace(), p.retriesInOrder(r):
		return rankPlaced
	case r.Backfill != nil:
		return rankBackfill + r.Backfill.Index
	case r.rights.Competes && p.Def.Overlap == job.OverlapSkip:
		return rankUrgent
	}
	return rankNormal
}
