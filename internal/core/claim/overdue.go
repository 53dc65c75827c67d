package claim

import (
	"slices"
	"time"
)

// overdueAfter is how late a run may start and still be on time. With a slow Kafka, some run is
// always a little late.
const overdueAfter = time.Second

// Overdue returns how many runs are late and have not started although slots are idle,
// and how long the first of them has waited here.
func (s *State) Overdue(now Now) (n int, longest time.Duration) {
	for _, q := range s.queues() {
		if q.slotted().executing >= q.slots {
			continue
		}
		for _, h := range slices.Concat(q.taken, q.pending()) {
			if waited := h.waited(now); h.unexecuted() && waited >= overdueAfter && !q.capped(h) {
				n++
				longest = max(longest, waited)
			}
		}
	}
	return n, longest
}
