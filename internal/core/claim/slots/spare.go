package slots

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Slots protect the machine and whatever the jobs use, such as a database. A command that hangs looks like one that
// waits for a query, so only its job's past can tell them apart. A run that is stuck by that measure no longer counts
// for the slots, and a job without a run in progress may start in its place.
//
// Runs that are not stuck yet may still wait for one that has no slot, as a parent in a container does, which lends no slot. So there is one
// further slot while all runs are old. A first run that hangs would keep that for ten minutes, so short jobs get a second one after a minute.

const (
	// MaxSpare bounds the runs beyond the slots and beyond the CPUs, in all pools together. Commands that hang
	// still take memory and file descriptors.
	MaxSpare = 64
	// together is how close two due times are at most if they belong to one burst. A command that requests many runs
	// takes a moment for that.
	together = time.Second - time.Millisecond
	// BurstWaits is how long a job waits its turn behind the stuck runs of its own burst.
	BurstWaits = 10 * time.Minute
	// shortJob is the longest time until its runs are stuck for which a job counts as short.
	shortJob = time.Minute
	// longTurn is how long a run may keep the further slot before its job lets others go first.
	longTurn = time.Second
)

// isStuck reports whether the command of h has held its slot for far longer than its job's runs take.
func isStuck(h *held.Run, now held.Now) bool {
	return isOld(h, now) && now.Mono-h.Slot.GrantedAt >= h.Record.StuckLimit()
}

// isLongFirstRun reports whether the job of h has no past, and h has held its slot for longer than a short job may.
func isLongFirstRun(h *held.Run, now held.Now) bool {
	return h.Record.StuckAfter == 0 && isOld(h, now) && now.Mono-h.Slot.GrantedAt >= shortJob
}

func hasStuckRun(q *Pool, now held.Now) bool {
	return slices.ContainsFunc(q.taken, func(h *held.Run) bool { return isStuck(h, now) })
}

// idleFor reports whether the CPUs would allow a spare slot in q. Calls do not use them.
func (p *Pools) idleFor(q *Pool, now held.Now) bool { return q == &p.calls || p.cpu.idle(now) }

// spare is what a pool may give out beyond its slots.
type spare struct {
	slots int
	// stuckDues has the due times of the stuck runs in the pool's own slots, in order.
	stuckDues []time.Time
	// allOld says that no run has started lately. onlyFurther says that the one slot is not that of a stuck run.
	allOld, onlyFurther bool
	// onlyShort says that a first run has the further slot, and that the one slot is for short jobs.
	onlyShort bool
}

// spareOf returns the spare slots that q has now. It has none until all of its own are taken.
//
// Heavy runs may take much memory without computing. So they only get spare slots if one job has all of theirs.
func (p *Pools) spareOf(q *Pool, now held.Now) (s spare) {
	slots, running := q.limits.slots, q.fair.running
	if !q.limits.soft || running < max(slots, 1) || !p.idleFor(q, now) {
		return spare{}
	}
	if q == &p.heavy && q.fair.mostOfOneJob() < slots {
		return spare{}
	}
	young, stuck, firstRunBeyond := running, 0, false
	parents, children := p.parents(q), 0
	for i, h := range q.taken {
		if h.Slot.Lent && h.TakesSlot() && children < parents { // it runs in the slot of its parent
			children++
			young--
			continue
		}
		if isOld(h, now) {
			young--
		}
		if !isStuck(h, now) {
			if i >= slots && isLongFirstRun(h, now) {
				firstRunBeyond = true
			}
			continue
		}
		stuck++
		if i < slots {
			s.stuckDues = append(s.stuckDues, h.Record.NotBefore)
		}
	}
	s.slots, s.allOld = slots+stuck+children-running, young == 0
	s.onlyShort = s.slots == -1 && firstRunBeyond
	hasFurther := s.slots == 0 || s.onlyShort
	if hasFurther && s.allOld {
		s.slots, s.onlyFurther = 1, true
	}
	if q != &p.calls { // the young commands may not have taken their memory yet
		s.slots = min(s.slots, p.cpu.commandsThatFit-young)
	}
	if s.slots <= 0 {
		return spare{}
	}
	s.slots = min(s.slots, p.spareLeft())
	slices.SortFunc(s.stuckDues, time.Time.Compare)
	return s
}

// cameWithStuck reports whether a job came due together with a stuck run. It then probably uses the same database, and
// is part of the burst that the slots are there to spread out.
func (s *spare) cameWithStuck(job *share, now held.Now) bool {
	due := job.newest().Record.NotBefore
	i, _ := slices.BinarySearchFunc(s.stuckDues, due.Add(-together), time.Time.Compare)
	sameBurst := i < len(s.stuckDues) && !s.stuckDues[i].After(due.Add(together))
	return sameBurst && job.waiting[0].Waited(now) < BurstWaits
}

// furtherFor returns the job that may have the further slot of q, or nil. That is the one that came due last, because
// a child is newer than its parent. It must be newer than all runs with a slot.
//
// A job that is due each second is always the newest. If it has just kept the slot for long, another one goes first,
// unless that came due with the runs in the slots and may be one more parent.
func (q *Pool) furtherFor(t *Turn, spare *spare) *share {
	servesShortJobs := q.short.end.Set && t.Now.Mono-q.short.end.At < shortJob
	mayStart := func(s *share) bool {
		if !q.fair.isIdle(s.job) || !t.allows(s.waiting[0]) {
			return false
		}
		if s.newest().Record.StuckLimit() <= shortJob { // older runs may be from before its first success
			return true
		}
		// A job of the burst becomes the newest with its next due time, and would stop the short jobs if it hung too.
		yields := servesShortJobs && q.waitsItsTurn(s, s.waiting[0], t.Now)
		return !spare.onlyShort && !yields
	}
	last := q.newestJob(mayStart)
	if last == nil {
		return nil
	}
	if spare.onlyFurther && last.job == q.keptFurther {
		filled := q.lastDueInSlots().Add(together)
		cameLater := func(s *share) bool { return s != last && mayStart(s) && s.newest().Record.NotBefore.After(filled) }
		last = cmp.Or(q.newestJob(cameLater), last)
	}
	if q.waitsItsTurn(last, last.newest(), t.Now) {
		return nil
	}
	return last
}

// waitsItsTurn reports whether the run next of a job has the same planned start as one with a slot, and the job has not waited too long.
func (q *Pool) waitsItsTurn(job *share, next *held.Run, now held.Now) bool {
	cameTogether := slices.ContainsFunc(q.taken, func(h *held.Run) bool {
		return h.TakesSlot() && h.Record.NotBefore.Equal(next.Record.NotBefore)
	})
	return cameTogether && job.waiting[0].Waited(now) < BurstWaits
}

// newestJob returns the waiting job that came due last among those that fit, or nil.
func (q *Pool) newestJob(fits func(*share) bool) (last *share) {
	for _, s := range q.fair.turns {
		isNewer := last == nil || compareDue(s.newest(), last.newest()) > 0
		if isNewer && fits(s) {
			last = s
		}
	}
	return last
}

// lastDueInSlots returns the latest planned start of the runs that have a slot.
func (q *Pool) lastDueInSlots() (last time.Time) {
	for _, h := range q.taken {
		if h.TakesSlot() {
			last = instant.Latest(last, h.Record.NotBefore)
		}
	}
	return last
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
	switch s := p.spareOf(q, now); {
	case s.slots > 0:
		return s.slots
	case unused > 0 && p.cpu.idle(now) && !p.underPressure:
		return min(unused, p.spareLeft())
	}
	return 0
}
