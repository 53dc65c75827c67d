package slots

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Pool holds one kind of slots, and the runs that have or want one. There is one for each of the two Kafka
// queues, and one for each dedicated queue.
type Pool struct {
	name   run.Queue
	limits limits
	// longestLead is as in Config.
	longestLead time.Duration

	// taken holds the runs that were announced, in that order: those with a slot, and
	// those that have ended before their `starting` was in the log. fair holds the claimed
	// runs that are due and wait for a slot. near holds the others that are due soon or
	// unconfirmed, by due time. far holds those that are due later. A run whose last event
	// is being written is in none of them.
	taken []*held.Run
	fair  fairQueue
	near  []*held.Run
	far   far
	// settledTaken and settledNear say that these may still hold runs whose last event is
	// being written.
	settledTaken, settledNear bool
	// scanAt is when a step looks at all of fair and near again. scanSkipped says that the
	// latest step did not, full that it left no slot free.
	scanAt            time.Duration
	scanSkipped, full bool
	// bytes is the length of the records of all runs without a slot.
	bytes int

	// unconfirmed counts the runs that wait for their shard's confirmation.
	unconfirmed int

	turnover turnover
	short    shortEnd
	// keptFurther is the last job that has kept the further slot for longer than longTurn.
	keptFurther string

	// executed is when a command was last started.
	executed held.Mark
	// needed is when a job last needed a slot beyond the open ones, or waited in vain (stuck.go).
	needed held.Mark

	elsewhere elsewhere
}

// Name returns the name of the pool's queue.
func (q *Pool) Name() run.Queue { return q.name }

// Announced returns the runs that were announced, in that order. The caller may settle them while it iterates,
// and must not keep the slice.
func (q *Pool) Announced() []*held.Run { return q.taken }

// Adopt gives a slot to a command that is already running, whether or not one is free.
func (q *Pool) Adopt(h *held.Run) {
	h.Slot.HeapIndex, h.Slot.GrantedAt = -1, h.ClaimedAt
	q.taken = append(q.taken, h)
	q.fair.addRunning(h)
}

// Ended frees the slot of h, whose attempt has just ended.
func (q *Pool) Ended(h *held.Run, now held.Now) {
	q.turnover.add(now)
	if now.Mono-h.Slot.GrantedAt < OldAfter {
		q.short = shortEnd{job: h.Record.Job, end: held.Mark{At: now.Mono, Set: true}}
	}
	if h.Slot.Further && now.Mono-h.Slot.GrantedAt > longTurn {
		q.keptFurther = h.Record.Job
	}
	q.fair.remove(h)
}

// RestoreTurn gives the job of h back the place in line that it had before h got a slot. It is called when h
// is recalled after its announcement. The run never starts, so its job must not go to the back for it.
func (q *Pool) RestoreTurn(h *held.Run) { q.fair.restoreTurn(h) }

const (
	// leastUnconfirmed is how many runs of a queue may wait for confirmation at the
	// least; with many slots, twice as many as slots may.
	leastUnconfirmed = 100
)

// mostUnconfirmed returns how many runs of q may wait for their shards' confirmation. At that number polling
// pauses, and Decide returns further runs that may have been claimed before. Otherwise a consumer group that
// has lost its offsets would flood the shards with claims.
func (q *Pool) mostUnconfirmed() int { return max(2*q.limits.slots, leastUnconfirmed) }

// TooManyUnconfirmed reports whether mostUnconfirmed runs of q wait for a confirmation.
func (q *Pool) TooManyUnconfirmed() bool { return q.unconfirmed >= q.mostUnconfirmed() }

// Confirm ends the wait of h for a confirmation, if it waits for one. It is called when the confirmation
// arrives, and also when the run leaves the queue, to keep the count right.
func (q *Pool) Confirm(h *held.Run) {
	if h.Unconfirmed {
		h.Unconfirmed = false
		q.unconfirmed--
	}
}

// slotUse counts the runs of a queue that have a slot, by what they are doing.
type slotUse struct {
	// taken counts the runs that have a slot, executing those of them whose commands run.
	taken, executing int
	// announcing counts those that wait for Kafka before they may start.
	announcing int
}

// mostAnnouncing limits slotUse.announcing. A worker that announces 2,000 calls at once then starts them at once,
// and each step of another job's start waits for a processor behind all of them. With the limit, a worker
// that is short of processors gets Kafka's answers later, and so starts fewer.
const mostAnnouncing = 256

// mayAnnounce returns how many more runs a step may announce without exceeding mostAnnouncing. It returns 0
// until half of the open announcements are through, so that the next ones share a request.
func (t slotUse) mayAnnounce() int {
	if t.announcing > mostAnnouncing/2 {
		return 0
	}
	return mostAnnouncing - t.announcing
}

// slotUse counts the runs of q that have a slot, those of them whose commands run, and those that wait for
// Kafka. Steps and heartbeats call it to find out how many slots are free.
func (q *Pool) slotUse() slotUse {
	var t slotUse
	for _, h := range q.taken {
		if !h.TakesSlot() {
			continue
		}
		t.taken++
		switch {
		case h.Stage == held.Running:
			t.executing++
		case h.Start.Overflowed && !h.Start.InLog: // its partition may be offline, which must not hold up the runs of other shards
		case h.Stage == held.Starting || h.Start.Unchecked:
			t.announcing++
		}
	}
	return t
}
