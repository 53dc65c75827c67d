package claim

import (
	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/claim/slots"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Limit returns how many runs the claimer of a queue may poll now. 0 means none until something changes. Only
// that claimer may call it, before each poll, because the call also counts as a sign that the claimer works.
// Without such signs, heartbeats stop listing its partitions.
func (s *State) Limit(name run.Queue, now Now) int {
	q := s.claimers.of(name)
	// A claimer whose transactions all fail keeps asking too.
	failedLately := q.failed.Set && now.Mono-q.failed.At <= ClaimStuck/2
	if s.link.MayClaim(now) && !failedLately {
		q.claimerAlive.Note(now.Mono)
	}
	return s.limit(name, now)
}

// CanPoll reports whether Limit would return more than 0, but does not count as a sign that the claimer works.
// The loop uses it to decide when to wake a claimer that waits.
func (s *State) CanPoll(name run.Queue, now Now) bool { return s.limit(name, now) > 0 }

// limit computes the answer of Limit and CanPoll. It is 0 for a queue without slots, and while the worker is
// draining or out of touch, or holds too many bytes or unconfirmed runs. Otherwise it is as many runs as the
// worker may still hold, up to pollMost, whether or not slots are free. A queue is in the order of dispatch, so
// the run that deserves the next slot may be its last.
func (s *State) limit(name run.Queue, now Now) int {
	if !s.takesRuns() || !s.link.MayClaim(now) {
		return 0
	}
	return min(pollMost, s.pools.MayHold(name, s.cfg.Ahead, s.cfg.AheadBytes, now))
}

// Decide chooses for each polled run whether the worker claims, returns or drops it. The claimer calls it
// after each poll, and commits the resulting events in one transaction with the polled offsets.
//
// The runs to claim are held from now on, and heartbeats list them, but they cannot start yet. The shell must
// report the end of the transaction with Claimed or Unclaimed, before the next Decide for this queue.
func (s *State) Decide(name run.Queue, polled []Polled, now Now) Claim {
	q := s.claimers.of(name)
	// If the outcome of the previous claim was never reported, it counts as failed, and a later report is ignored.
	s.forgetOpen(q, now)
	q.open = open{number: q.open.number + 1}
	s.repeats.Expire(now)
	s.pools.Named(name).Prune(now)
	c := Claim{Queue: name, Number: q.open.number, Verdicts: make([]Verdict, 0, len(polled))}
	for i := range polled {
		p := &polled[i]
		target := s.pools.For(&p.Run, name)
		h := held.Polled(&p.Run, p.Size, target.Name(), now)
		h.Stale = s.link.Silent(now)
		verdict := s.decide(target, p, now)
		c.Verdicts = append(c.Verdicts, verdict)
		if verdict.Event == run.EventClaimed {
			h.Unconfirmed = verdict.Confirm
			s.runs.add(h) // before the commit, so that no heartbeat after it can lack the run
			target.Insert(h, now)
			c.Verdicts[i].Number = h.Number
			c.Claims++
			q.open.keys = append(q.open.keys, h.Record.Key())
		}
		if verdict.Event == run.EventReturned {
			q.open.returned = append(q.open.returned, p.Run.Key())
		}
	}
	return c
}

// decide returns the verdict on one polled run, for Decide. A duplicate gets no event, and a recalled run is
// dropped. A run is returned if this worker is the wrong host for it, or lacks its executor, its labels or the
// capacity. Any other run is claimed, with a request for confirmation if it is old or its recall may have been
// missed.
func (s *State) decide(q *slots.Pool, p *Polled, now Now) Verdict {
	if s.runs.find(p.Run.Key()) != nil || s.repeats.Started(p.Run.Key()) {
		return Verdict{}
	}
	if reason, asked := s.recalls.ReasonFor(p.Run.Key()); asked {
		return Verdict{Event: run.EventDropped, Reason: reason}
	}
	if p.Run.Host != "" && p.Run.Host != s.cfg.Name { // the partition has a new owner
		return Verdict{Event: run.EventReturned, Reason: run.ReasonNoLabel}
	}
	if _, offered := s.cfg.Executors[p.Run.Kind()]; !offered {
		return Verdict{Event: run.EventReturned, Reason: run.ReasonNoIsolation}
	}
	if s.unhealthy.has(&p.Run) {
		return Verdict{Event: run.EventReturned, Reason: run.ReasonUnhealthy}
	}
	if len(p.Run.RunsOn) > 0 && len(p.Run.MissingLabels(s.cfg.Labels)) > 0 { // placed before a rebalance
		return Verdict{Event: run.EventReturned, Reason: run.ReasonNoLabel}
	}
	if !s.pools.Fits(&p.Run) && p.Run.Hops < run.MaxHops {
		return Verdict{Event: run.EventReturned, Reason: run.ReasonNoRoom}
	}
	if p.Doubted && q.TooManyUnconfirmed() {
		return Verdict{Event: run.EventReturned, Reason: run.ReasonUnconfirmed}
	}
	old := p.Doubted || p.Stale || p.late() || p.aged(now)
	mayMissRecall := s.recalls.Forgets(now) || s.repeats.MayBeReplaced(p.Run.Key())
	return Verdict{Event: run.EventClaimed, Confirm: old || mayMissRecall}
}
