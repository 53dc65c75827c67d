package claim

import (
	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Claim is the answer of Decide: what one transaction writes about the runs of one poll. Claimed and Unclaimed
// refer to it by its queue and number.
type Claim struct {
	Queue  run.Queue
	Number int64
	// Verdicts has one for each polled run, in their order.
	Verdicts []Verdict
	// Claims counts the runs that are claimed, as opposed to returned, dropped or ignored. The shell looks up
	// the end of the control topic if there are any.
	Claims int
}

// Verdict is the event that the transaction writes about a polled run: claimed,
// returned or dropped. It has no Event if the worker holds the run or has started it.
type Verdict struct {
	Event   run.EventType
	Reason  string
	Confirm bool  // with claimed: asks the shard whether the run still counts
	Number  int64 // with claimed: the number of the claim in the worker's incarnation
}

// claimer is what the state knows of the shell's claimer of one Kafka queue.
type claimer struct {
	// open is the claim in progress. claimerAlive is when the worker was last able to
	// claim; failed is when a claim failed, if none has succeeded since.
	open                 open
	claimerAlive, failed held.Mark
}

// claimers has the claimer of each Kafka queue.
type claimers struct{ runs, retries claimer }

func (c *claimers) of(name run.Queue) *claimer {
	if name == run.QueueRetries {
		return &c.retries
	}
	return &c.runs
}

// open is the claim transaction of a queue whose outcome is not known yet. A queue has one at a time.
type open struct {
	number int64
	// keys are the runs that it claims, and returned those that it returns.
	keys, returned []run.Key
}

// forgetOpen forgets the runs of the open claim of q, when that has failed or is superseded. It keeps their
// keys in s.repeats, because Kafka may have committed the transaction all the same.
func (s *State) forgetOpen(q *claimer, now Now) {
	for _, k := range q.open.keys {
		if h := s.runs.find(k); h != nil && h.Stage == held.Claiming {
			s.repeats.ClaimFailed(k, h.PolledAt, now)
			s.runs.forget(h)
		}
	}
	for _, k := range q.open.returned {
		s.repeats.ReturnFailed(k, now)
	}
	q.open.keys, q.open.returned = nil, nil
}

// committed handles the input Claimed: the runs of that claim are now this worker's, and wait for their time
// and a slot. It ignores a claim that has been superseded.
func (s *State) committed(in Claimed, now Now, out *effects) {
	q := s.claimers.of(in.Queue)
	if q.open.number != in.Number {
		return
	}
	q.failed = held.Mark{}
	q.claimerAlive.Note(now.Mono)
	for _, k := range q.open.keys {
		s.repeats.Claimed(k)
		s.claimed(k, now, out)
	}
	q.open.keys, q.open.returned = nil, nil
	s.pools.Named(in.Queue).ScanSoon(now)
}

// uncommitted handles the input Unclaimed: it forgets the runs of that claim, and notes the failure for
// Limit. It ignores a claim that has been superseded.
func (s *State) uncommitted(in Unclaimed, now Now) {
	q := s.claimers.of(in.Queue)
	if q.open.number != in.Number {
		return
	}
	q.failed.Note(now.Mono)
	s.forgetOpen(q, now)
}

// claimed moves one run of a committed claim to the stage waiting. Things may have changed during the
// transaction, so it drops the run at once if that was recalled, and returns it if the worker was out of touch
// or is draining.
func (s *State) claimed(k run.Key, now Now, out *effects) {
	h := s.runs.find(k)
	if h == nil || h.Stage != held.Claiming {
		return
	}
	h.Stage, h.ClaimedAt = held.Waiting, now.Mono
	s.link.Claimed(now)
	reason, asked := s.recalls.ReasonFor(k)
	switch {
	case asked:
		s.runs.drop(h, reason, out)
	case h.Stale, s.link.ControlStale(now):
		s.runs.returnRun(h, run.ReasonOutOfTouch, out)
	case !s.takesRuns():
		s.runs.returnRun(h, run.ReasonDraining, out)
	}
}

// works reports whether the claimer of q has shown within ClaimStuck that it can claim, or has yet to show it
// for the first time. Heartbeats list the queue's partitions only while that is so, or schedulers would keep
// placing runs there.
func (q *claimer) works(now Now) bool {
	return !q.claimerAlive.Set || now.Mono-q.claimerAlive.At <= ClaimStuck
}
