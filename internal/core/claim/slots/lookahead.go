package slots

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
)

const (
	// lookaheadPerSlot bounds the runs that are announced without a slot.
	lookaheadPerSlot = 4
	// lookaheadFrom is the least number of commands a second that warrants it.
	lookaheadFrom = 200
	// lookaheadWait is how long such a run may wait for its slot. Then it is returned.
	lookaheadWait = 2 * time.Second
)

// lookahead returns how many runs of q may be announced without a slot. Usually that is 0.
//
// The lookahead is the one exception to the rule that a run is announced only when it has a slot. If the
// worker dies, every announced run counts as started, so the rule is worth keeping. But with very short
// commands the slots then mostly wait for Kafka, and each few runs cost a request: 1,000 commands due at one
// instant start about 45 % later, for 15 % more processor time.
//
// So the lookahead allows lookaheadPerSlot more runs for each slot if at least that many commands, and at
// least lookaheadFrom, have ended in the last second.
func (q *Pool) lookahead(now held.Now) int {
	lookahead := lookaheadPerSlot * q.limits.slots
	if q.turnover.lastSecond(now) < max(lookahead, lookaheadFrom) {
		return 0
	}
	return lookahead
}

// toAnnounce returns how many more runs a step may announce. free is the number of free slots, which is negative
// while announced runs wait for one. The lookahead is only filled up once half of it is used, so that the next
// announcements share a request.
func toAnnounce(free, lookahead int) int {
	if -free > lookahead/2 {
		return 0
	}
	return free + lookahead
}

// WithoutSlot returns the runs that the lookahead has announced, and for which no slot has come free within
// lookaheadWait. They must go back to their shards. That happens when a stream of short commands is followed
// by long ones.
func (q *Pool) WithoutSlot(now held.Now) (runs []*held.Run) {
	executing := q.slotUse().executing
	for i, h := range q.taken {
		lacksSlot := max(i, executing) >= h.Slot.Limit
		if lacksSlot && h.Stage == held.Ready && now.Mono-h.Start.SentAt >= lookaheadWait {
			runs = append(runs, h)
		}
	}
	return runs
}
