package held

import (
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Stage is how far a run has come with this worker.
type Stage uint8

// The stages in their order. A run takes a slot from Starting through Running.
const (
	Claiming Stage = iota // in a claim transaction that has not ended
	Waiting               // claimed; waits for its due time or for a slot
	Starting              // `starting` was sent
	Ready                 // `starting` is in the log
	Running               // handed to the executor
	Ended                 // the command has ended, but `starting` is not in the log
	Settling              // its last event is on its way to the log
)

// Run is one dispatch that the worker holds, from its claim or adoption until it is forgotten.
type Run struct {
	Record run.Run
	// Queue names the pool of slots that it uses.
	Queue run.Queue
	Stage Stage
	// Number is the number of its claim, Size the length of its record in bytes.
	Number int64
	Size   int
	// Next is the same run under another fence.
	Next *Run

	// PolledAt is when the run was polled and wallAt the wall clock at that time.
	// hold is how long it may wait from then on. ClaimedAt is when its claim was
	// committed.
	PolledAt, ClaimedAt time.Duration
	wallAt              time.Time
	hold                time.Duration

	// Unconfirmed says that the run waits for its shard to confirm it.
	Unconfirmed bool
	// Stale says that the worker was silent for so long that a shard may have
	// placed the run again.
	Stale bool

	// KillState and KillReason are the outcome to report once the command that was
	// killed has ended.
	KillState  run.State
	KillReason string
	// Outcome keeps how the command ended until it may be reported.
	Outcome run.Outcome

	Slot  Slot
	Start Start
}

// Slot is a run's place in its pool. Only package slots changes it.
type Slot struct {
	// DueAt is when the run is due by the monotonic clock if the wall clock is right.
	// HeapIndex is its index among the runs that are not due soon, or -1.
	DueAt     time.Duration
	HeapIndex int32
	// Counted says that the run waits in the fair queue or has a slot.
	Counted bool
	// NoRoom says that the run was due and had a slot, but there was too little room or
	// too much pressure.
	NoRoom bool
	// SpareCPU says that it has started although the CPUs were all taken, because they were stuck.
	SpareCPU bool
	// Further says that it has got the one slot beyond old runs that are not stuck, and Lent that of a parent.
	Further, Lent bool
	// Limit is set with the slot. The command may start while fewer than that many others run in its pool.
	Limit int
	// GrantedAt is when the run got its slot.
	GrantedAt time.Duration
	// ServedBefore is when its job had last got a slot before this run did.
	ServedBefore time.Time
}

// Start is how far the announcement of a run's start has come. Only package contact changes it.
type Start struct {
	// Announced says that `starting` was sent at least once, so that the shard may count
	// the run as started. SentAt is when it was sent last, RetryAt when to send it again if
	// Retry is set.
	Announced, Retry bool
	SentAt, RetryAt  time.Duration
	// InLog says that its `starting` is in the log. Listed is the number of the
	// first heartbeat that announces the run instead; Overflowed says that a heartbeat had no
	// room for it.
	InLog, Overflowed bool
	Listed            int64

	// Unchecked says that the worker has written something about the run, and has yet to see that the run is
	// still its own. WrittenAt is when that record was acknowledged, and ProvedBy is the number
	// of the first heartbeat that does not precede it in the log.
	Unchecked bool
	WrittenAt time.Duration
	ProvedBy  int64
}

// Polled returns a run in the stage Claiming, whose record has size bytes.
func Polled(r *run.Run, size int, queue run.Queue, now Now) *Run {
	return &Run{Record: *r, Queue: queue, Stage: Claiming, Size: size, PolledAt: now.Mono, wallAt: now.Wall, hold: longestHold(r)}
}

// Adopted returns a run whose command an earlier process of this worker has announced and started.
func Adopted(r *run.Run, queue run.Queue, now Now) *Run {
	return &Run{Record: *r, Queue: queue, Stage: Running, PolledAt: now.Mono, ClaimedAt: now.Mono, wallAt: now.Wall, Start: Start{InLog: true}}
}

// Due returns how long it is until the run's planned start, which is negative once that has passed. A run is
// Due when the wall clock says so, but at the latest when the worker has held it for as long as its scheduler
// staged it ahead. So a clock that is behind cannot delay it for long.
func (h *Run) Due(now Now) time.Duration {
	return min(h.Record.NotBefore.Sub(now.Wall), h.hold-(now.Mono-h.PolledAt))
}

// longestHold returns how far ahead of its start r was staged, by its scheduler's clock, or the longest
// duration if that is unknown. Polled stores it as the longest that the worker waits before it takes the run
// for due.
func longestHold(r *run.Run) time.Duration {
	if r.StagedAt.IsZero() {
		return math.MaxInt64
	}
	return max(0, r.NotBefore.Sub(r.StagedAt))
}

// Waited returns for how long the run has been both claimed and due, which is the delay that this worker is
// responsible for. It is negative before the run is due.
func (h *Run) Waited(now Now) time.Duration {
	return min(-h.Due(now), now.Mono-h.ClaimedAt)
}

// UntilDeadline returns how much longer the run may start, or false if it has no start deadline. A jump of the
// wall clock must not drop a run. So the deadline has passed only if the wall clock says so, and would also
// say so had it not jumped since the poll. It has also passed once the run was held for all the time that its
// scheduler gave it.
func (h *Run) UntilDeadline(now Now) (time.Duration, bool) {
	if h.Record.Deadline.IsZero() {
		return 0, false
	}
	heldFor := now.Mono - h.PolledAt
	steady := h.wallAt.Add(heldFor)
	left := max(h.Record.Deadline.Sub(now.Wall), h.Record.Deadline.Sub(steady))
	if !h.Record.StagedAt.IsZero() {
		// A wall clock that was behind when the run was polled would extend the deadline by as much.
		left = min(left, h.Record.Deadline.Sub(h.Record.StagedAt)-heldFor)
	}
	return left, true
}

// Expired reports whether the run's start deadline has passed. Such a run is not announced any more, and is
// dropped unless its command has started.
func (h *Run) Expired(now Now) bool {
	left, bound := h.UntilDeadline(now)
	return bound && left < 0
}

// Unexecuted reports whether the run's claim is committed and its command has not been handed to an executor.
// Only such a run can be returned or dropped.
func (h *Run) Unexecuted() bool {
	return h.Stage == Waiting || h.Stage == Starting || h.Stage == Ready
}

// TakesSlot reports whether the run counts against the slots, which it does from its announcement until its
// command ends. That includes runs that the lookahead has announced early.
func (h *Run) TakesSlot() bool {
	return h.Stage == Starting || h.Stage == Ready || h.Stage == Running
}

// MayResend reports whether the run still needs its `starting` event in the log, so that a failed one is to be
// sent again. That is so even after its command has ended, because `finished` must come after `starting`.
func (h *Run) MayResend() bool {
	announced := h.TakesSlot() || h.Stage == Ended
	return announced && !h.Start.InLog
}
