package slots

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
)

// A parent is a command that waits in `belfry run --follow` or the like, which the measurement of the CPUs sees. It does no
// work meanwhile, so it lends its slot to a requested run. With only the further slot, children would take turns
// in it, and a child that is a parent itself would keep it for ten minutes.

const (
	// maxLent leaves room within MaxSpare for the further slot, in case all lent slots have gone to more parents.
	maxLent = MaxSpare / 2
	// measureForChildAfter is how long a requested run waits for a slot before the worker looks for parents.
	measureForChildAfter = time.Second
)

// mayBeChild reports whether the next run of the job was requested.
func (s *share) mayBeChild() bool { return s.waiting[0].Record.Trigger.Manual() && !s.timer }

// mayHaveParents reports whether a measurement could show that the slots of q are taken by parents.
func (q *Pool) mayHaveParents(now held.Now) bool {
	childWaits := func(s *share) bool { return s.mayBeChild() && s.waiting[0].Waited(now) >= measureForChildAfter }
	return q.fair.running >= q.limits.slots && slices.ContainsFunc(q.fair.turns, childWaits)
}

// countSlots returns how many runs with a slot fit.
func (q *Pool) countSlots(fits func(*held.Run) bool) (n int) {
	for _, h := range q.taken {
		if h.TakesSlot() && fits(h) {
			n++
		}
	}
	return n
}

// parents returns how many runs of q are known to be parents. The measurement does not say which they are, so each
// run that has ended since counts as one less.
func (p *Pools) parents(q *Pool) int {
	if q != &p.runs || p.cpu.parents == 0 {
		return 0
	}
	ended := p.cpu.measuredRuns - q.countSlots(p.cpu.includes)
	return max(0, p.cpu.parents-max(ended, 0))
}

func hasLentSlot(h *held.Run) bool { return h.Slot.Lent }

// lend gives the slot of a parent to the requested job that came due last, and returns its run. Grant calls it if no other
// slot was free. It lends one at a time, because the announcement leads to the next step.
func (p *Pools) lend(g *grants) []*held.Run {
	q, now := g.q, g.turn.Now
	parents := p.parents(q)
	if parents == 0 || !q.limits.soft || q.fair.running < q.limits.slots || !p.cpu.idle(now) {
		return nil
	}
	unmeasured := q.fair.running - q.countSlots(p.cpu.includes) // these may not have taken their memory yet
	if q.countSlots(hasLentSlot) >= min(parents, maxLent) || p.spareLeft() == 0 || unmeasured >= p.cpu.commandsThatFit {
		return nil
	}
	child := q.newestJob(func(s *share) bool { return s.mayBeChild() && g.turn.allows(s.waiting[0]) })
	if child == nil {
		return nil
	}
	first := q.fair.isIdle(child.job)
	granted := q.fair.grant(1, now, func(h *held.Run) bool { return q.fair.find(h) == child && g.room.admit(h, first, now) })
	for _, h := range granted {
		h.Slot.Limit, h.Slot.Lent = noLimit, true
	}
	return granted
}
