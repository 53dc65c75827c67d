package slots

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
)

// Turn describes the step in which slots are given out.
type Turn struct {
	Now held.Now
	// Lead is how long before its due time a run gets its slot.
	Lead time.Duration
	// Scans is what Pool.Scans has returned in this step.
	Scans bool
	// Safe reports whether a run may be announced as far as its shard is concerned.
	Safe func(*held.Run) bool
}

// Grant gives the free slots of q to waiting runs, in the order of the fair queue, and returns these runs. The
// caller must announce them before it calls Grant again. Grant skips a job whose next run may not be announced
// yet, would take a reserved slot, or lacks CPU or memory.
func (p *Pools) Grant(q *Pool, t Turn) []*held.Run {
	now, inUse := t.Now, q.slotUse()
	free := min(q.toAnnounce(q.slots-inUse.taken, now), inUse.mayAnnounce())
	if t.Scans || free > 0 {
		q.promote(t.Lead, now)
	}
	kept, room := reserve{q: q, now: now}, admission{pools: p}
	granted := q.fair.grant(free, now, func(h *held.Run) bool {
		s := q.fair.find(h)
		mayStart := t.allows(h) && !q.capped(h) && !kept.withholds(s) && room.admits(h, now)
		if mayStart {
			kept.granted(s)
		}
		return mayStart
	})
	for _, h := range granted {
		q.bytes -= h.Size
		h.Slot.GrantedAt = now.Mono
		q.taken = append(q.taken, h)
		q.turnover.granted(q.slots, now)
	}
	q.full = len(granted) >= free || kept.withheld
	return granted
}

// allows reports whether the waiting run h could use a slot now. It must be due within the lead, confirmed if
// that is needed, within its deadline, and safe.
func (t *Turn) allows(h *held.Run) bool {
	return !h.Unconfirmed && h.Due(t.Now) <= t.Lead && !h.Expired(t.Now) && t.Safe(h)
}

// Execute returns the announced runs of q whose commands are to start now: those that are due and safe, as far
// as there are slots for them.
func (q *Pool) Execute(now held.Now, safe func(*held.Run) bool) (runs []*held.Run) {
	free := q.slots - q.slotUse().executing
	for _, h := range q.taken {
		if len(runs) >= free {
			break
		}
		if safe(h) && h.Due(now) <= 0 {
			runs = append(runs, h)
			q.executed.Note(now.Mono)
		}
	}
	return runs
}
