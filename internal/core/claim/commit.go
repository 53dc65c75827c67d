package claim

import "github.com/belfry-cron/belfry/internal/core/run"

// Committed replaces Exited for an attempt whose action and `finished` event are in one transaction. It says
// that the commit was sent. The worker forgets the run even if the outcome of the commit is unknown, because
// its shard either reads `finished`, or sees that heartbeats no longer list the run.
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

// MayCommit says whether the transaction with the message and the `finished` event of run k may be committed.
// The shell asks after Written, and after each further step for as long as the answer is AskAgain.
//
// It may be committed if the worker has been in touch since it claimed the run, and has found no recall after
// Written. A shard that recalls the run later waits for the transaction. A check that takes longer than
// HeartbeatStale means Abort.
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

// awaitsStarting reports whether h must not start before its `starting` event is in the log, even if a
// heartbeat has announced it. That is so for a run that writes `finished` in its own transaction, which could
// otherwise come first.
func (h *held) awaitsStarting() bool { return !h.inLog && h.run.Kind().Transactional() }

// forgetCommitted handles the input Committed. It frees the run's slot and forgets the run without any event,
// because its transaction holds the `finished`.
func (s *State) forgetCommitted(k run.Key, now Now) {
	if h := s.find(k); h != nil && h.stage == running {
		s.queue(h.queue).turnover.add(now)
		h.noteEnd(now)
		s.forget(h)
	}
}
