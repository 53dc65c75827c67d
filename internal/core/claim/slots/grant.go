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

// Grant gives the free or spare slots of q to waiting runs, in the order of the fair queue, and returns these
// runs. The caller must announce them before it calls Grant again. Grant skips a job whose next run may not be
// announced yet, has reached its limit, or lacks CPU or memory.
func (p *Pools) Grant(q *Pool, t Turn) []*held.Run {
	now, inUse := t.Now, q.slotUse()
	g := grants{q: q, turn: t, room: admission{pools: p}, lookahead: q.lookahead(now)}
	if t.Scans || q.fair.waiting <= manyWaiting { // most of a burst may have to be passed over
		g.spare = p.spareOf(q, now)
	}
	mayGetSpare := g.lookahead > 0 && q.limits.soft && hasStuckRun(q, now)
	if mayGetSpare { // runs in spare slots could keep one that is announced ahead from ever starting
		g.lookahead = 0
	}
	free := toAnnounce(q.limits.slots-inUse.taken, g.lookahead)
	if g.spare.slots > 0 {
		free = g.spare.slots
		q.admitAnnounced()
	}
	free = min(free, inUse.mayAnnounce())
	if t.Scans || free > 0 {
		q.promote(t.Lead, now)
	}
	if g.spare.allOld {
		g.further = q.furtherFor(&t, &g.spare)
	}
	granted := q.fair.grant(free, now, g.offer)
	if len(granted) == 0 && inUse.mayAnnounce() > 0 {
		granted = p.lend(&g)
	}
	for _, h := range granted {
		q.bytes -= h.Size
		h.Slot.GrantedAt, h.Slot.Further = now.Mono, g.spare.onlyFurther && !h.Slot.Lent
		q.taken = append(q.taken, h)
		q.turnover.granted(q.limits.slots, now)
	}
	q.full = len(granted) >= free || g.withheld
	return granted
}

// admitAnnounced gives spare slots to the runs that were announced ahead before q was stuck, if their jobs have no others.
func (q *Pool) admitAnnounced() {
	for _, h := range q.taken {
		if q.fair.ofJob[h.Record.Job] == 1 {
			h.Slot.Limit = noLimit
		}
	}
}

// grants is one call of Grant.
type grants struct {
	q    *Pool
	turn Turn
	room admission
	// If there are spare slots, only those are given out, and further is the job that may have one in any case.
	// Otherwise lookahead more runs may be announced than there are slots.
	spare     spare
	further   *share
	lookahead int
	// withheld says that a job has reached its limit.
	withheld bool
}

// offer is called for the next run of each job whose turn it is. If h can have the slot, it notes in h what
// kind of slot that is, and returns true.
func (g *grants) offer(h *held.Run) bool {
	if !g.turn.allows(h) {
		return false
	}
	q, now := g.q, g.turn.Now
	first := q.fair.isIdle(h.Record.Job)
	limit := limitFor(q, h.Record.Job, now)
	switch {
	case g.spare.slots > 0 && first && g.getsSpare(q.fair.find(h)):
		limit = noLimit
	case g.spare.slots > 0, q.fair.running >= limit+g.lookahead:
		g.withheld = true
		return false
	case q.fair.running < limit:
		limit = q.limits.slots // the slot is its own, even if a later run starts before it
	}
	admitted := g.room.admit(h, first, now)
	if !admitted {
		return false
	}
	h.Slot.Limit = limit
	if q.fair.running >= q.limits.open {
		q.needed.Note(now.Mono)
	}
	return true
}

// getsSpare reports whether a job without a run in progress may have a spare slot.
func (g *grants) getsSpare(job *share) bool {
	if job == g.further {
		return true
	}
	return !g.spare.onlyFurther && !g.spare.cameWithStuck(job, g.turn.Now)
}

// allows reports whether the waiting run h could use a slot now. It must be due within the lead, confirmed if
// that is needed, within its deadline, and safe.
func (t *Turn) allows(h *held.Run) bool {
	return !h.Unconfirmed && h.Due(t.Now) <= t.Lead && !h.Expired(t.Now) && t.Safe(h)
}

// Execute returns the announced runs of q whose commands are to start now: those that are due and safe, as far
// as there are slots for them.
func (q *Pool) Execute(now held.Now, safe func(*held.Run) bool) (runs []*held.Run) {
	executing := q.slotUse().executing
	for _, h := range q.taken {
		if executing+len(runs) < h.Slot.Limit && safe(h) && h.Due(now) <= 0 {
			runs = append(runs, h)
			q.executed.Note(now.Mono)
		}
	}
	return runs
}
