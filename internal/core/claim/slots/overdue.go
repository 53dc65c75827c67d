package slots

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
)

// overdueAfter is how late a run may start and still be on time. With a slow Kafka, some run is
// always a little late.
const overdueAfter = time.Second

// stalledAfter is how long a queue may start no command although runs have slots, before these count as idle.
const stalledAfter = 5 * time.Second

// Overdue returns how many runs are at least overdueAfter late although slots are idle, and the longest that
// one of them has waited here. The shell asks with each heartbeat, for /readyz and a metric. Runs that wait
// because the slots are in use or reserved do not count, so any other result than 0 points to a fault.
func (p *Pools) Overdue(now held.Now) (n int, longest time.Duration) {
	for _, q := range p.All() {
		if q.slotsInUse(q.limits.slots, now) {
			continue
		}
		onlyReservedFree := q.slotsInUse(q.limits.open, now)
		for _, h := range slices.Concat(q.taken, q.Pending()) {
			atLimit := onlyReservedFree && !q.fair.isIdle(h.Record.Job)
			if waited := h.Waited(now); h.Unexecuted() && waited >= overdueAfter && !atLimit {
				n++
				longest = max(longest, waited)
			}
		}
	}
	return n, longest
}

// slotsInUse reports whether n slots of q are in use, so that Overdue does not count late runs. With a backlog
// of short commands, some slots always belong to runs that wait for Kafka to acknowledge their start. Those
// count as in use for as long as commands keep starting.
func (q *Pool) slotsInUse(n int, now held.Now) bool {
	slots := q.slotUse()
	startsCommands := q.executed.Set && now.Mono-q.executed.At < stalledAfter
	if startsCommands {
		return slots.taken >= n || slots.mayAnnounce() == 0
	}
	return slots.executing >= n
}
