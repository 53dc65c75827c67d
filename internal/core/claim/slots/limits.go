package slots

import (
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
)

// Each pool has two limits. Any run gets a slot below the lower one. Between the two, only a job that has no run
// in progress in the pool gets one, so jobs that hang cannot stop the others.
//
//	                      lower limit                upper limit
//	a default number      the number                 MaxSpare more, while the slots are stuck
//	a number that is set  the number less a reserve  the number
//
// Slots exist to protect the machine, and a command that hangs does not use it. So slots are stuck if all
// are taken, most have been held for StuckAfter, and the worker's commands leave its CPUs mostly idle (cpu.go).
const (
	// StuckAfter is how long a run holds its slot before it may count as stuck.
	StuckAfter = 10 * time.Second
	// MaxSpare bounds the runs beyond the slots and beyond the CPUs, in all pools together. Commands that hang
	// still take memory and file descriptors.
	MaxSpare = 64
	// DefaultReserve is the percentage of a number of slots that is reserved if the user has set that number.
	DefaultReserve = 25
)

// newLimits returns the limits of a pool with so many slots. percent is the reserve that the user has set, or nil.
// Unless it is 0, at least one slot is reserved, but never all.
func newLimits(slots int, soft bool, percent *int) limits {
	reserve := DefaultReserve
	if soft {
		reserve = 0
	}
	if percent != nil {
		reserve = *percent
	}
	l := limits{slots: slots, open: slots, soft: soft}
	if reserve > 0 && slots > 1 {
		l.open -= min(max(slots*reserve/100, 1), slots-1)
	}
	return l
}

// limits are the numbers of a pool.
type limits struct {
	// slots is the number of slots. open of them are for any run, and the others are reserved.
	slots, open int
	// soft says that there are spare slots beyond them.
	soft bool
}

// most returns more than half of the slots.
func (l limits) most() int { return l.slots/2 + 1 }

// A run is short if it ends within StuckAfter. For lendFor after that, its job borrows reserved slots.
const lendFor = 2 * time.Second

// shortEnd is the latest end of a short run in a pool.
type shortEnd struct {
	job string
	end held.Mark
}

// limitFor returns how many slots of q may be taken once a further run of the job has one, unless that is a
// spare slot.
//
// Slots that come free all the time need no reserve, and a backlog of short runs would lose a quarter of its
// throughput to it. So such a job borrows all but the last, which stays free in case that job begins to hang.
// Jobs with no more runs do so too, or they could not get their share.
func limitFor(q *Pool, job string, now held.Now) int {
	lends := q.short.end.Set && now.Mono-q.short.end.At <= lendFor
	switch {
	case q.fair.isIdle(job):
		return q.limits.slots
	case lends && q.fair.ofJob[job] <= q.fair.ofJob[q.short.job]:
		return max(q.limits.open, q.limits.slots-1)
	}
	return q.limits.open
}

// noLimit is the held.Slot.Limit of a run with a spare slot.
const noLimit = math.MaxInt

// isOld reports whether the command of h has held its slot for StuckAfter.
func isOld(h *held.Run, now held.Now) bool {
	return h.Stage == held.Running && now.Mono-h.Slot.GrantedAt >= StuckAfter
}

// oldRunsFill reports whether old runs hold at least n slots of q.
func oldRunsFill(q *Pool, n int, now held.Now) bool {
	if n == 0 || q.fair.running < n {
		return false
	}
	old := 0
	for _, h := range q.taken {
		if isOld(h, now) {
			old++
		}
	}
	return old >= n
}

// idleFor reports whether the CPUs would allow a spare slot in q. Calls do not use them.
func (p *Pools) idleFor(q *Pool, now held.Now) bool { return q == &p.calls || p.cpu.idle(now) }

// mostHang reports whether q has spare slots once all of its own are taken. It does not wait until each run hangs:
// with seven of eight, all other jobs would have to share the last slot.
func (p *Pools) mostHang(q *Pool, now held.Now) bool {
	if !q.limits.soft || !p.idleFor(q, now) {
		return false
	}
	enough := q.limits.most()
	if q != &p.calls { // on a large machine, commands may compute although the CPUs are mostly idle
		enough = min(enough+p.cpu.computing, q.limits.slots)
	}
	return oldRunsFill(q, enough, now)
}

// hasSpare reports whether q is stuck and may grow beyond its slots. A run that ends in a spare slot does not
// change that, or a healthy job would start only once in each StuckAfter.
//
// Heavy runs may take much memory without computing. So they only get spare slots if one job has all of theirs.
func (p *Pools) hasSpare(q *Pool, now held.Now) bool {
	stuck := q.fair.running >= q.limits.slots && p.mostHang(q, now)
	if !stuck {
		return false
	}
	return q != &p.heavy || q.fair.mostOfOneJob() >= q.limits.slots
}

// spareSlots returns how many spare slots q may give out now, if it has any.
//
// The next commands may all compute. So no more of them start than q has slots, until they have ended or a
// measurement of the CPUs has included them.
func (p *Pools) spareSlots(q *Pool) int {
	unmeasured := 0
	for _, h := range q.taken {
		if h.TakesSlot() && q != &p.calls && !p.cpu.includes(h) {
			unmeasured++
		}
	}
	return max(0, min(p.spareLeft(), q.limits.slots-unmeasured))
}

// spareLeft returns how much of MaxSpare is unused.
func (p *Pools) spareLeft() int {
	left := MaxSpare
	for _, q := range p.All() {
		beyondCPUs := 0
		for _, h := range q.taken {
			if h.TakesSlot() && h.Slot.SpareCPU {
				beyondCPUs++
			}
		}
		left -= max(beyondCPUs, q.fair.running-q.limits.slots)
	}
	return max(0, left)
}

// reportSpare returns the field Spare of member.Slots. Shards keep backfills back from a worker without free
// slots, and this tells them that a job's first run would start.
func (p *Pools) reportSpare(q *Pool, unused int, now held.Now) int {
	switch {
	case p.hasSpare(q, now):
		return p.spareLeft()
	case unused > 0 && p.cpu.idle(now) && !p.underPressure:
		return min(unused, p.spareLeft())
	}
	return 0
}
