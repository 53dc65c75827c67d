package claim

import (
	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/run"
)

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
	h := s.runs.find(k)
	if h == nil || h.Stage != held.Running || h.KillState != "" {
		return Abort
	}
	_, recalled := s.recalls.ReasonFor(k)
	switch {
	case recalled, s.starts.MustAbort(h, now):
		return Abort
	case !h.Start.Unchecked:
		return Commit
	}
	return AskAgain
}
