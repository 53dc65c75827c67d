package claim

import (
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// stage is how far a run has come with this worker.
type stage uint8

// The stages in their order. A run takes a slot from starting through running.
const (
	claiming stage = iota // in a claim transaction that has not ended
	waiting               // claimed; waits for its due time or for a slot
	starting              // `starting` was sent
	ready                 // `starting` is in the log
	running               // handed to the executor
	ended                 // the command has ended, but `starting` is not in the log
	settling              // its last event is on its way to the log
)

// held is one dispatch that the worker holds, from Decide or Adopt until it is forgotten. The package's
// documentation shows its stages.
type held struct {
	run   run.Run
	queue run.Queue
	stage stage
	// number is the number of its claim, size the length of its record in bytes.
	number int64
	size   int
	// next is the same run under another fence.
	next *held
	// share is set while the run waits in the fair queue or has a slot.
	share *share
	// grantedAt is when the run got its slot.
	grantedAt time.Duration
	// servedBefore is when its job had last got a slot before this run did.
	servedBefore time.Time

	// at is when the run is due by the monotonic clock if the wall clock is right.
	// heapIndex is its index in far, or -1.
	at        time.Duration
	heapIndex int32

	// polledAt is when the run was polled and wallAt the wall clock at that time.
	// hold is how long it may wait from then on. claimedAt is when its claim was
	// committed.
	polledAt, claimedAt time.Duration
	wallAt              time.Time
	hold                time.Duration

	// announced says that `starting` was sent at least once, so that the shard may count
	// the run as started. sentAt is when it was sent last, retryAt when to send it again if
	// retry is set.
	announced       bool
	sentAt, retryAt time.Duration
	retry           bool
	// inLog says that its `starting` is in the log. listed is the number of the
	// first heartbeat that announces the run instead; overflowed says that a heartbeat had no
	// room for it. outcome keeps how the command ended until it may be reported.
	outcome           run.Outcome
	inLog, overflowed bool
	listed            int64

	// unchecked says that the worker has written something about the run, and has yet to see that the run is
	// still its own (check.go). writtenAt is when that record was acknowledged, and provedBy is the number
	// of the first heartbeat that does not precede it in the log.
	unchecked bool
	writtenAt time.Duration
	provedBy  int64

	// noRoom says that the run was due and had a slot, but there was too little room or
	// too much pressure.
	noRoom bool

	// unconfirmed says that the run waits for its shard to confirm it.
	unconfirmed bool

	// stale says that the worker was silent for so long that a shard may have
	// placed the run again.
	stale bool

	// killState and killReason are the outcome to report once the command that was
	// killed has ended.
	killState  run.State
	killReason string
}

// due returns how long it is until the run's planned start, which is negative once that has passed. A run is
// due when the wall clock says so, but at the latest when the worker has held it for as long as its scheduler
// staged it ahead. So a clock that is behind cannot delay it for long.
func (h *held) due(now Now) time.Duration {
	return min(h.run.NotBefore.Sub(now.Wall), h.hold-(now.Mono-h.polledAt))
}

// longestHold returns how far ahead of its start r was staged, by its scheduler's clock, or the longest
// duration if that is unknown. Decide stores it as the longest that the worker waits before it takes the run
// for due.
func longestHold(r *run.Run) time.Duration {
	if r.StagedAt.IsZero() {
		return math.MaxInt64
	}
	return max(0, r.NotBefore.Sub(r.StagedAt))
}

// waited returns for how long the run has been both claimed and due, which is the delay that this worker is
// responsible for. It is negative before the run is due.
func (h *held) waited(now Now) time.Duration {
	return min(-h.due(now), now.Mono-h.claimedAt)
}

// slotWait returns how long a due run waits for a slot before it may be returned for another worker. That is
// NoSlotWait, or three times as long as its claim took, because on a slow Kafka the way to another worker
// takes about that long.
func (h *held) slotWait() time.Duration { return max(NoSlotWait, 3*(h.claimedAt-h.polledAt)) }

// untilDeadline returns how much longer the run may start, or false if it has no start deadline. A jump of the
// wall clock must not drop a run. So the deadline has passed only if the wall clock says so, and would also
// say so had it not jumped since the poll. It has also passed once the run was held for all the time that its
// scheduler gave it.
func (h *held) untilDeadline(now Now) (time.Duration, bool) {
	if h.run.Deadline.IsZero() {
		return 0, false
	}
	heldFor := now.Mono - h.polledAt
	steady := h.wallAt.Add(heldFor)
	left := max(h.run.Deadline.Sub(now.Wall), h.run.Deadline.Sub(steady))
	if !h.run.StagedAt.IsZero() {
		// A wall clock that was behind when the run was polled would extend the deadline by as much.
		left = min(left, h.run.Deadline.Sub(h.run.StagedAt)-heldFor)
	}
	return left, true
}

// expired reports whether the run's start deadline has passed. Such a run is not announced any more, and is
// dropped unless its command has started.
func (h *held) expired(now Now) bool {
	left, bound := h.untilDeadline(now)
	return bound && left < 0
}

// unexecuted reports whether the run's claim is committed and its command has not been handed to an executor.
// Only such a run can be returned or dropped.
func (h *held) unexecuted() bool {
	return h.stage == waiting || h.stage == starting || h.stage == ready
}

// takesSlot reports whether the run counts against the slots, which it does from its announcement until its
// command ends. That includes runs that the lookahead has announced early.
func (h *held) takesSlot() bool {
	return h.stage == starting || h.stage == ready || h.stage == running
}

// mayResend reports whether the run still needs its `starting` event in the log, so that a failed one is to be
// sent again. That is so even after its command has ended, because `finished` must come after `starting`.
func (h *held) mayResend() bool { return !h.inLog && (h.takesSlot() || h.stage == ended) }

// The dedicated queues exist only within a worker. They hold the runs that have slots of their
// own, whichever queue these were polled from: those of class heavy, and calls.
const (
	QueueHeavy run.Queue = "heavy"
	QueueCalls run.Queue = "calls"
)

// queue holds one pool of slots, and the runs that have or want one. There is one for each of the two Kafka
// queues, and one for each dedicated queue.
type queue struct {
	name  run.Queue
	slots int
	// reserved is how many of them are kept for jobs that have none (reserve.go).
	reserved int

	// taken holds the runs that were announced, in that order: those with a slot, and
	// those that have ended before their `starting` was in the log. fair holds the claimed
	// runs that are due and wait for a slot. near holds the others that are due soon or
	// unconfirmed, by due time. far holds those that are due later. A run whose last event
	// is being written is in none of them.
	taken []*held
	fair  fairQueue
	near  []*held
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

	// acks decides when to send `starting`.
	acks acks

	// open is the claim in progress. claimerAlive is when the worker was last able to
	// claim; failed is when a claim failed, if none has succeeded since.
	open                 open
	claimerAlive, failed mark
	// executed is when a command was last started.
	executed mark

	// others is the number of slots that other workers had free at othersAt.
	others      int
	othersKnown bool
	othersAt    time.Duration

	// reported holds how many free slots our own recent heartbeats reported.
	reported []report
}

// report is the number of free slots in one heartbeat.
type report struct {
	at   time.Duration
	free int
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
func (q *queue) slotUse() slotUse {
	var t slotUse
	for _, h := range q.taken {
		if !h.takesSlot() {
			continue
		}
		t.taken++
		switch {
		case h.stage == running:
			t.executing++
		case h.overflowed && !h.inLog: // its partition may be offline, which must not hold up the runs of other shards
		case h.stage == starting || h.unchecked:
			t.announcing++
		}
	}
	return t
}

// dueWithin returns how many runs of q have no slot yet and will want one within d. Heartbeats use it to leave
// those slots out of the free ones.
func (q *queue) dueWithin(d time.Duration, now Now) int {
	n := q.fair.waiting + q.far.dueWithin(0, d, now)
	for _, h := range q.near {
		if (h.stage == waiting || h.stage == claiming) && !h.unconfirmed && h.due(now) <= d {
			n++
		}
	}
	return n
}
