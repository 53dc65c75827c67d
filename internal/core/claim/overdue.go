package claim

import (
	"slices"
	"time"
)

// overdueAfter is how late a run may start and still be on time. With a slow Kafka, some run is
// always a little late.
const overdueAfter = time.Second

// stuckAfter is how long a queue may start no command although runs have slots, before these count as idle.
const stuckAfter = 5 * time.Second

// Overdue returns how many runs are late and have not started although slots are idle,
// and how long the first of them has waited here.
func (s *State) Overdue(now Now) (n int, longest time.Duration) {
	for _, q := range s.queues() {
		if q.allSlotsInUse(now) {
			continue
		}
		kept := reserve{q: q, now: now}
		for _, h := range slices.Concat(q.taken, q.pending()) {
			if waited := h.waited(now); h.unexecuted() && waited >= overdueAfter && !q.capped(h) && !kept.keptFrom(h) {
				n++
				longest = max(longest, waited)
			}
		}
	}
	return n, longest
}

// allSlotsInUse reports whether all slots of q are in use. With a backlog of short commands, some slots always
// belong to runs that wait for Kafka to acknowledge their start. They are in use as long as commands start.
func (q *queue) allSlotsInUse(now Now) bool {
	slots := q.slotUse()
	startsCommands := q.executed.set && now.Mono-q.executed.at < stuckAfter
	if startsCommands {
		return slots.taken >= q.slots || slots.mayAnnounce() == 0
	}
	return slots.executing >= q.slots
}
