package claim

import "github.com/belfry-cron/belfry/internal/core/run"

// Committed says that the commit of the transaction was sent that holds the action of a
// running attempt and its `finished` event. It replaces Exited. The worker forgets the run even
// if the outcome of the commit is unknown: its shard either reads `finished`, or sees that
// heartbeats do not list the run.
type Committed struct{ Key run.Key }

func (Committed) input() {}

// Written says that Kafka has acknowledged the `finished` event in such a transaction. MayCommit follows.
type Written struct{ Key run.Key }

func (Written) input() {}

// Permission is the answer of MayCommit.
type Permission uint8

// The answers. After AskAgain, the shell asks again after the next step.
const (
	Abort Permission = iota
	AskAgain
	Commit
)

// MayCommit says whether the transaction may be committed. It may if the worker has been in touch since it claimed
// the run, and has found no recall after Written. A shard that recalls the run later waits for the transaction.
func (s *State) MayCommit(k run.Key, now Now) Permission {
	h := s.find(k)
	if h == nil || h.stage != running || h.killState != "" {
		return Abort
	}
	_, recalled := s.recalls.reasonFor(k)
	outOfTouch := h.stale || s.heartbeatAge(now) > HeartbeatStale
	switch {
	case recalled, outOfTouch:
		return Abort
	case !h.unchecked:
		return Commit
	case now.Mono-h.writtenAt > HeartbeatStale:
		return Abort
	}
	return AskAgain
}

// awaitsStarting reports whether h must not start before events have its `starting`, whatever
// heartbeats have announced. Its transaction would write `finished` before it.
func (h *held) awaitsStarting() bool { return !h.inLog && h.run.Kind().Transactional() }

// forgetCommitted leaves a run whose commit was sent to its shard.
func (s *State) forgetCommitted(k run.Key, now Now) {
	if h := s.find(k); h != nil && h.stage == running {
		s.queue(h.queue).turnover.add(now)
		h.noteEnd(now)
		s.forget(h)
	}
}
