package claim

import "github.com/belfry-cron/belfry/internal/core/run"

// Claim says what to do with the runs of one poll, in one transaction. Claimed and
// Unclaimed name it by its queue and number.
type Claim struct {
	Queue  run.Queue
	Number int64
	// Verdicts has one for each polled run, in their order.
	Verdicts []Verdict
}

// Verdict is the event that the transaction writes about a polled run: claimed,
// returned or dropped. It has no Event if the worker holds the run or has started it.
type Verdict struct {
	Event   run.EventType
	Reason  string
	Confirm bool  // with claimed: asks the shard whether the run still counts
	Number  int64 // with claimed: the number of the claim in the worker's incarnation
}

// Claims returns how many runs are to be claimed.
func (c *Claim) Claims() int {
	n := 0
	for _, v := range c.Verdicts {
		if v.Event == run.EventClaimed {
			n++
		}
	}
	return n
}

// open is the claim of a queue whose end is not known yet. A queue has one at a
// time.
type open struct {
	number int64
	// keys are the runs that it claims, and returned those that it returns.
	keys, returned []run.Key
}

// supersede forgets the runs of a claim whose end was not reported before the next
// Decide: they are polled again, or are not ours. A later report about that claim is
// ignored.
func (s *State) supersede(q *queue, now Now) {
	s.forgetOpen(q, now)
	q.open = open{number: q.open.number + 1}
}

// forgetOpen forgets the runs of the open claim, which has failed.
func (s *State) forgetOpen(q *queue, now Now) {
	for _, k := range q.open.keys {
		if h := s.find(k); h != nil && h.stage == claiming {
			s.failed.add(k, h.polledAt, now)
			s.forget(h)
		}
	}
	for _, k := range q.open.returned {
		s.failed.add(k, returnedInClaim, now)
	}
	q.open.keys, q.open.returned = nil, nil
}

// committed takes over the runs of a committed claim.
func (s *State) committed(in Claimed, now Now, out *effects) {
	q := s.queue(in.Queue)
	if q.open.number != in.Number {
		return
	}
	q.failed = mark{}
	q.claimerAlive.note(now.Mono)
	for _, k := range q.open.keys {
		delete(s.failed.polledAt, k)
		s.claimed(k, now, out)
	}
	q.open.keys, q.open.returned = nil, nil
	q.scanAt = now.Mono
}

// uncommitted forgets the runs of a claim that was not committed.
func (s *State) uncommitted(in Unclaimed, now Now) {
	q := s.queue(in.Queue)
	if q.open.number != in.Number {
		return
	}
	q.failed.note(now.Mono)
	s.forgetOpen(q, now)
}

// claimed takes over one run, or settles it at once if it must not start here.
func (s *State) claimed(k run.Key, now Now, out *effects) {
	h := s.find(k)
	if h == nil || h.stage != claiming {
		return
	}
	h.stage, h.claimedAt = waiting, now.Mono
	s.lastClaim.note(now.Mono)
	reason, asked := s.recalls.reasonFor(k)
	switch {
	case asked:
		s.drop(h, reason, out)
	case h.stale, s.controlAge(now) > HeartbeatStale:
		s.returnRun(h, run.ReasonOutOfTouch, out)
	case !s.takesRuns():
		s.returnRun(h, run.ReasonDraining, out)
	}
}

// claims reports whether the worker is able to claim from q: see noteClaimerAlive.
func (q *queue) claims(now Now) bool {
	return !q.claimerAlive.set || now.Mono-q.claimerAlive.at <= ClaimStuck
}

// noteClaimerAlive notes that the claimer asks for runs. That counts as being able to
// claim while the worker has a fresh heartbeat and no claim has failed lately.
func (s *State) noteClaimerAlive(q *queue, now Now) {
	if s.mayClaim(now) && (!q.failed.set || now.Mono-q.failed.at > ClaimStuck/2) {
		q.claimerAlive.note(now.Mono)
	}
}
